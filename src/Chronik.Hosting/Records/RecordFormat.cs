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
internal sealed class RecordFormat
{
    private readonly ConcurrentDictionary<Type, object?> _serializers = new();
    private readonly ActorSystemSetup? _setup;
    private readonly IServiceProvider? _services;
    private readonly JsonSerializerOptions? _customJson;

    public RecordFormat(ActorSystem system)
    {
        _setup = system.Settings.Setup;
        _customJson = Find<JsonSerializerOptions>();
    }

    public RecordFormat(IServiceProvider services, JsonSerializerOptions? json)
    {
        _services = services;
        _customJson = json;
    }

    private JsonSerializerOptions Json => _customJson ?? JsonSerializerOptions.Web;

    public ValueTask<byte[]?> WriteAsync<T>(T? value, in RecordContext context)
    {
        if (value is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.SerializeAsync(value, context)!;
        if (serializer is IRecordSerializer<T> plain) return new(plain.Serialize(value));
        if (value is string text) return new(Encoding.UTF8.GetBytes(text));
        return new(value as byte[] ?? JsonSerializer.SerializeToUtf8Bytes(value, JsonTypeOf<T>(value), Json));
    }

    /// <exception cref="Exception">The bytes are not of this type, or the serializer has failed.</exception>
    public ValueTask<T?> ReadAsync<T>(byte[]? bytes, in RecordContext context)
    {
        if (bytes is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.DeserializeAsync(bytes, context)!;
        if (serializer is IRecordSerializer<T> plain) return new(plain.Deserialize(bytes));
        if (typeof(T) == typeof(string)) return new((T)(object)Encoding.UTF8.GetString(bytes));
        return new(typeof(T) == typeof(byte[]) ? (T)(object)bytes : JsonSerializer.Deserialize<T>(bytes, Json));
    }

    /// <summary>
    /// The type as which a value is serialized: normally its runtime type. If the application has set JSON options and <c>T</c> is
    /// polymorphic, it is <c>T</c>, because only the base type writes the type discriminator that a reader needs.
    /// </summary>
    private Type JsonTypeOf<T>(object value) =>
        _customJson?.GetTypeInfo(typeof(T)).PolymorphismOptions is null ? value.GetType() : typeof(T);

    private object? SerializerOf<T>() => _serializers.GetOrAdd(
        typeof(T), static (_, format) => format.Find<IAsyncRecordSerializer<T>>() ?? (object?)format.Find<IRecordSerializer<T>>(), this);

    /// <summary>Looks in the actor system's setup or, without an actor system, in the application's services.</summary>
    private T? Find<T>()
        where T : class => _setup is null
            ? (T?)_services!.GetService(typeof(T))
            : _setup.Get<FormatSetup<T>>().GetOrElse(null!)?.Value;
}
