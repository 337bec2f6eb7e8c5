using System.Collections.Concurrent;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>An option in the setup of an actor system, which is complete before the first actor starts.</summary>
internal sealed class FormatSetup<T>(T value) : Setup
{
    public T Value => value;
}

/// <summary>
/// Converts keys and values to bytes with the application's serializer for their type. Without one, uses the
/// <see cref="ValueFormat"/>.
/// </summary>
internal sealed class RecordFormat
{
    private readonly ConcurrentDictionary<Type, object?> _serializers = new();
    private readonly ActorSystemSetup? _setup;
    private readonly IServiceProvider? _services;
    private readonly ValueFormat _values;

    public RecordFormat(ActorSystem system)
    {
        _setup = system.Settings.Setup;
        _values = new(Find<JsonSerializerOptions>());
    }

    public RecordFormat(IServiceProvider services, JsonSerializerOptions? json)
    {
        _services = services;
        _values = new(json);
    }

    public ValueTask<byte[]?> WriteAsync<T>(T? value, in RecordContext context)
    {
        if (value is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.SerializeAsync(value, context)!;
        return new(_values.Write(value, serializer as IRecordSerializer<T>));
    }

    /// <exception cref="Exception">The bytes are not of this type, or the serializer has failed.</exception>
    public ValueTask<T?> ReadAsync<T>(byte[]? bytes, in RecordContext context)
    {
        if (bytes is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.DeserializeAsync(bytes, context)!;
        return new(_values.Read(bytes, serializer as IRecordSerializer<T>));
    }

    private object? SerializerOf<T>() => _serializers.GetOrAdd(
        typeof(T), static (_, format) => format.Find<IAsyncRecordSerializer<T>>() ?? (object?)format.Find<IRecordSerializer<T>>(), this);

    /// <summary>Looks in the actor system's setup or, without an actor system, in the application's services.</summary>
    private T? Find<T>()
        where T : class => _setup is null
            ? (T?)_services!.GetService(typeof(T))
            : _setup.Get<FormatSetup<T>>().GetOrElse(null!)?.Value;
}
