using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Chronik.Hosting;

namespace Chronik.Client;

/// <summary>Converts values that have no serializer: strings as UTF-8, byte[] unchanged, all other types as JSON. Thread-safe.</summary>
internal sealed class ValueFormat
{
    private const int SchemaIdEnd = 5; // The serializers of a schema registry begin with a zero and the schema's id.

    private readonly JsonContracts _contracts;
    private readonly ValueComparer _comparer;
    private readonly ConcurrentDictionary<Type, JsonValueReader> _readers = new();
    private readonly ConcurrentDictionary<(nint Declared, nint Actual, bool IsKey), JsonValueWriter> _writers = new();

    /// <param name="json">Null for the web's defaults.</param>
    public ValueFormat(JsonSerializerOptions? json)
    {
        _contracts = new(json ?? new(JsonSerializerDefaults.Web));
        _comparer = new(_contracts);
    }

    /// <summary>The type that chooses a value's serializer. <c>object</c> says nothing, so then the value's own type counts.</summary>
    public static Type DeclaredTypeOf<T>([DisallowNull] T value) => typeof(T) == typeof(object) ? value.GetType() : typeof(T);

    /// <summary>Whether a reader should try again after this exception of a deserializer. Otherwise the bytes are wrong.</summary>
    public static bool MayBeTemporary(Exception failure) =>
        failure is not (FormatException or JsonException or InvalidDataException or RejectRecordException);

    /// <exception cref="JsonException">The value would not arrive whole.</exception>
    /// <exception cref="ArgumentException">The value is a string that UTF-8 cannot encode.</exception>
    public byte[] Write<T>([DisallowNull] T value, bool isKey = false)
    {
        if (value is string text) return isKey ? RecordText.BytesOf(text) : RecordText.Strict.GetBytes(text);
        if (value is byte[] bytes) return bytes;
        object boxed = value;
        (nint, nint, bool) key = (typeof(T).TypeHandle.Value, boxed.GetType().TypeHandle.Value, isKey); // Hashed faster than types.
        if (!_writers.TryGetValue(key, out JsonValueWriter? writer))
            _writers[key] = writer = new(_contracts, _comparer, typeof(T), boxed.GetType(), isKey);
        return writer.Write(boxed);
    }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    /// <exception cref="JsonException">The bytes are not of this type.</exception>
    /// <exception cref="FormatException">A string is wanted, and the bytes are not UTF-8.</exception>
    public T? Read<T>(byte[] bytes, bool isKey = false)
    {
        if (typeof(T) == typeof(byte[])) return (T)(object)bytes;
        if (typeof(T) == typeof(string))
        {
            if (isKey) return (T)(object)RecordText.Of(bytes);
            if (!Utf8.IsValid(bytes)) throw new FormatException("The value is not UTF-8. Read it as byte[], or with a serializer.");
            return (T)(object)Encoding.UTF8.GetString(bytes);
        }

        try
        {
            return ReaderOf(typeof(T)).Read<T>(JsonOf(bytes));
        }
        catch (Exception e) when (e is not (SiblingException or RejectRecordException) && e.GetType() != typeof(JsonException)
            && !IsOutage(e))
        {
            // The same bytes would fail again, for example in the type's constructor. A queue must not wait for that to change.
            // A dead letter should also not name an internal type of System.Text.Json.
            throw new JsonException(e.Message, e);
        }
    }

    /// <summary>
    /// Reads bytes only if <see cref="Write"/> gives exactly them, with or without a tag. So a reader recognizes the JSON of a sender that
    /// did not use the serializer of a base type, and never takes that serializer's own JSON for it.
    /// </summary>
    public bool TryReadExact<T>(byte[] bytes, out T? value)
    {
        try
        {
            value = Read<T>(bytes);
            return value is not null && (Write(value, isKey: true).SequenceEqual(bytes) || Write(value).SequenceEqual(bytes));
        }
        catch (JsonException)
        {
            value = default;
            return false;
        }
    }

    /// <summary>Null if values of the type can be read without a serializer.</summary>
    public string? WhyUnusable(Type type) => IsRaw(type) ? null : JsonTypes.WhyUnusable(_contracts, type);

    /// <inheritdoc cref="JsonValueReader.DerivedName"/>
    public string? DerivedNameOf(Type type) =>
        IsRaw(type) || JsonTypes.Find(_contracts.Json, type) is null ? null : ReaderOf(type).DerivedName;

    /// <summary>A converter may call a service, such as a vault.</summary>
    public static bool IsOutage(Exception failure) =>
        failure is OutOfMemoryException or IOException or HttpRequestException or TimeoutException or OperationCanceledException;

    private static bool IsRaw(Type type) => type == typeof(string) || type == typeof(byte[]);

    private static ReadOnlySpan<byte> JsonOf(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [0xEF, 0xBB, 0xBF, .. ReadOnlySpan<byte> afterByteOrderMark] => afterByteOrderMark,
        [0, _, _, _, _, (byte)'{' or (byte)'[', ..] => bytes[SchemaIdEnd..],
        [0, _, _, _, _, ..] => throw new JsonException(
            "The value begins like that of a schema registry's serializer, and no JSON follows. Register a serializer for its format."),
        _ => bytes,
    };

    private JsonValueReader ReaderOf(Type type) =>
        _readers.GetOrAdd(type, static (wanted, contracts) => new(contracts, wanted), _contracts);
}
