using System.Text;
using System.Text.Json;

namespace Chronik.Hosting;

/// <summary>Converts values to bytes: strings as UTF-8, byte[] unchanged, all other types as JSON.</summary>
internal static class RecordFormat
{
    public static byte[] Write(object value) => value switch
    {
        string text => Encoding.UTF8.GetBytes(text),
        byte[] bytes => bytes,
        _ => JsonSerializer.SerializeToUtf8Bytes(value, value.GetType(), JsonSerializerOptions.Web),
    };

    /// <exception cref="JsonException">The value is not JSON of this type.</exception>
    public static T? Read<T>(ReadOnlySpan<byte> value)
        where T : class
    {
        if (typeof(T) == typeof(string)) return (T)(object)Encoding.UTF8.GetString(value);
        return typeof(T) == typeof(byte[]) ? (T)(object)value.ToArray() : JsonSerializer.Deserialize<T>(value, JsonSerializerOptions.Web);
    }
}
