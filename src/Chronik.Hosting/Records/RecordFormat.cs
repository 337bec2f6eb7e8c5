using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using Chronik.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting;

/// <summary>An option in the setup of an actor system, which is complete before the first actor starts.</summary>
internal sealed class FormatSetup<T>(T value) : Setup
{
    public T Value => value;
}

/// <summary>
/// Converts keys and values to bytes with the application's serializer for their type, or for a base of it. Without one, uses the
/// <see cref="ValueFormat"/>.
/// </summary>
internal sealed class RecordFormat
{
    // All actors of a system share one, so that each warning appears once.
    private static readonly ConditionalWeakTable<ActorSystem, ValueFormat> ValuesOfSystems = [];

    private readonly ConcurrentDictionary<Type, object?> _serializers = new();
    private readonly ActorSystemSetup? _setup;
    private readonly IServiceProvider? _services;
    private readonly ValueFormat _values;

    public RecordFormat(ActorSystem system)
    {
        _setup = system.Settings.Setup;
        JsonSerializerOptions? json = Find<JsonSerializerOptions>();
        _values = ValuesOfSystems.GetValue(system, own => new(json) { Warn = problem => own.Log.Escaping().Warning("{0}", problem) });
    }

    public RecordFormat(IServiceProvider services, JsonSerializerOptions? json)
    {
        _services = services;
        ILogger? log = services.GetService<ILoggerFactory>()?.CreateLogger(QueueWorker.LogCategory).Escaping();
        _values = new(json) { Warn = problem => log?.Warn(problem) };
    }

    private BaseSerializers<IAsyncRecordSerializer<object>> BaseSerializers => field ??= new(CreateUntyped);

    public ValueTask<byte[]?> WriteAsync<T>(T? value, in RecordContext context)
    {
        if (value is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.SerializeAsync(value, context)!;
        if (serializer is IRecordSerializer<T> own) return new(own.Serialize(value));
        if (BaseSerializers.Of(ValueFormat.DeclaredTypeOf(value)) is { } inherited) return inherited.SerializeAsync(value, context)!;
        return new(_values.Write(value));
    }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    /// <exception cref="Exception">The bytes are not of this type, or the serializer has failed.</exception>
    public ValueTask<T?> ReadAsync<T>(byte[]? bytes, in RecordContext context)
    {
        if (bytes is null) return default;
        object? serializer = SerializerOf<T>();
        if (serializer is IAsyncRecordSerializer<T> asyncSerializer) return asyncSerializer.DeserializeAsync(bytes, context)!;
        if (serializer is IRecordSerializer<T> own) return new(own.Deserialize(bytes));
        return BaseSerializers.Of(typeof(T)) is { } inherited ? ReadAsync<T>(inherited, bytes, context) : new(_values.Read<T>(bytes));
    }

    /// <summary>Warns of members that may be lost, if the type is read as JSON.</summary>
    public void WarnOfLosses<T>()
    {
        if (SerializerOf<T>() is null && BaseSerializers.Of(typeof(T)) is null) _values.WarnOfLossesOnce(typeof(T));
    }

    /// <summary>The serializer of exactly this type, of either kind.</summary>
    public object? SerializerOf<T>() => _serializers.GetOrAdd(
        typeof(T), static (_, format) => format.Find<IAsyncRecordSerializer<T>>() ?? (object?)format.Find<IRecordSerializer<T>>(), this);

    private async ValueTask<T?> ReadAsync<T>(IAsyncRecordSerializer<object> inherited, byte[] bytes, RecordContext context)
    {
        try
        {
            return SiblingException.ThrowUnless<T>(await inherited.DeserializeAsync(bytes, context).ConfigureAwait(false));
        }
        catch (Exception e) when (e is not SiblingException && _values.TryReadExact(bytes, out T? plain))
        {
            return plain;
        }
    }

    private object? CreateUntyped(Type type) => Activator.CreateInstance(typeof(Untyped<>).MakeGenericType(type), this);

    /// <summary>Looks in the actor system's setup or, without an actor system, in the application's services.</summary>
    private T? Find<T>()
        where T : class => _setup is null
            ? (T?)_services!.GetService(typeof(T))
            : _setup.Get<FormatSetup<T>>().GetOrElse(null!)?.Value;

    private sealed class Untyped<TBase>(RecordFormat format) : IAsyncRecordSerializer<object>, IBaseSerializer
        where TBase : class
    {
        private readonly object? _serializer = format.SerializerOf<TBase>();

        public bool Exists => _serializer is not null;

        public ValueTask<byte[]> SerializeAsync(object value, RecordContext context) => format.WriteAsync((TBase)value, context)!;

        public async ValueTask<object> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context) =>
            _serializer is IAsyncRecordSerializer<TBase> own
                ? await own.DeserializeAsync(bytes, context).ConfigureAwait(false)
                : ((IRecordSerializer<TBase>)_serializer!).Deserialize(bytes.Span);
    }
}
