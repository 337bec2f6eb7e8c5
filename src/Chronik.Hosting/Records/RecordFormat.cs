using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;

namespace Chronik.Hosting;

/// <summary>An option in the setup of an actor system, which is complete before the first actor starts.</summary>
internal sealed class FormatSetup<T>(T value) : Setup
{
    public T Value => value;
}

/// <summary>
/// Converts keys and values to bytes with the application's serializer for their type. Without one: strings as UTF-8, byte[] unchanged, all
/// other types as JSON.
/// </summary>
internal sealed class RecordFormat(ActorSystem system)
{
    private readonly ConcurrentDictionary<Type, object?> _setups = new(); // Akka.NET searches its list each time.

    private JsonSerializerOptions Json => Find<JsonSerializerOptions>() ?? JsonSerializerOptions.Web;

    public byte[]? Write<T>(T? value) => value switch
    {
        null => null,
        _ when Find<IRecordSerializer<T>>() is { } own => own.Serialize(value),
        string text => Encoding.UTF8.GetBytes(text),
        byte[] bytes => bytes,
        _ => JsonSerializer.SerializeToUtf8Bytes(value, JsonTypeOf<T>(value), Json),
    };

    /// <exception cref="Exception">The bytes are not of this type.</exception>
    public T? Read<T>(byte[]? bytes)
    {
        if (bytes is null) return default;
        if (Find<IRecordSerializer<T>>() is { } own) return own.Deserialize(bytes);
        if (typeof(T) == typeof(string)) return (T)(object)Encoding.UTF8.GetString(bytes);
        return typeof(T) == typeof(byte[]) ? (T)(object)bytes : JsonSerializer.Deserialize<T>(bytes, Json);
    }

    // Only the base type writes the discriminator that a reader needs. Applications without own options keep their format.
    private Type JsonTypeOf<T>(object value) =>
        Find<JsonSerializerOptions>()?.GetTypeInfo(typeof(T)).PolymorphismOptions is null ? value.GetType() : typeof(T);

    private T? Find<T>()
        where T : class =>
        (T?)_setups.GetOrAdd(typeof(T), static (_, setup) => setup.Get<FormatSetup<T>>().GetOrElse(null!)?.Value, system.Settings.Setup);
}
