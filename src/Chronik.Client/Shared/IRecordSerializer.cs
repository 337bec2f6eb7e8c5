namespace Chronik.Hosting;

/// <summary>Converts keys or values to bytes and back. Must be thread-safe. Never gets a null key or value.</summary>
/// <typeparam name="T">The type of the keys or values. Derived types without a serializer use this one, too.</typeparam>
public interface IRecordSerializer<T>
{
    /// <summary>Returns the bytes to write. An exception becomes the producer's answer for this record.</summary>
    /// <param name="value">A key or a value.</param>
    byte[] Serialize(T value);

    /// <summary>Returns the key or value. Throw FormatException for wrong bytes. Readers try again after other exceptions.</summary>
    /// <param name="bytes">The bytes of a key or a value.</param>
    T Deserialize(ReadOnlySpan<byte> bytes);
}
