namespace Chronik.Hosting;

/// <summary>
/// An <see cref="IRecordSerializer{T}"/> that sees topic and headers, and may await, for example a schema registry. Must be thread-safe.
/// Never gets a null key or value. If a type has both kinds of serializer, this one is used.
/// </summary>
/// <typeparam name="T">The type of the keys or values.</typeparam>
public interface IAsyncRecordSerializer<T>
{
    /// <summary>Returns the bytes to write. An exception becomes the producer's answer for this record.</summary>
    /// <param name="value">A key or a value.</param>
    /// <param name="context">Where the bytes go.</param>
    ValueTask<byte[]> SerializeAsync(T value, RecordContext context);

    /// <summary>Returns the key or value. Throw FormatException for wrong bytes. Readers try again after other exceptions.</summary>
    /// <param name="bytes">The bytes of a key or a value.</param>
    /// <param name="context">Where the bytes come from.</param>
    ValueTask<T> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context);
}

/// <summary>The record for which an <see cref="IAsyncRecordSerializer{T}"/> is called.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="IsKey">True for the key, false for the value.</param>
/// <param name="Headers">The record's headers. Changes become part of the record.</param>
public readonly record struct RecordContext(string Topic, bool IsKey, IList<RecordHeader> Headers);
