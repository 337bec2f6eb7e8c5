using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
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

/// <summary>Adds the application's asynchronous serializers to the <see cref="ClientValues"/>. Thread-safe.</summary>
internal sealed class RecordFormat
{
    // All actors of a system share the contracts of its types.
    private static readonly ConditionalWeakTable<ActorSystem, ClientValues> ValuesOfSystems = [];

    private readonly ConcurrentDictionary<Type, Untyped?> _serializers = new();
    private readonly IServiceProvider _services;
    private readonly ClientValues _values;

    public RecordFormat(ActorSystem system)
    {
        SetupServices setup = new(system.Settings.Setup);
        _services = setup;
        _values = ValuesOfSystems.GetValue(system, _ => new(setup.Find<JsonSerializerOptions>(), setup));
    }

    public RecordFormat(IServiceProvider services, JsonSerializerOptions? json) => (_services, _values) = (services, new(json, services));

    public ValueTask<byte[]?> WriteAsync<T>(T? value, in RecordContext context)
    {
        if (value is null) return default;
        Untyped? serializer = SerializerOf(typeof(T)) ?? SerializerOf(ValueFormat.DeclaredTypeOf(value));
        if (serializer is null) return new(_values.Write(value, context.IsKey));
        return serializer.SerializeAsync(value, context)!;
    }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    /// <exception cref="Exception">The bytes are not of this type, or the serializer has failed.</exception>
    public ValueTask<T?> ReadAsync<T>(byte[]? bytes, in RecordContext context)
    {
        if (bytes is null) return default;
        if (SerializerOf(typeof(T)) is { } serializer) return ReadAsync<T>(serializer, bytes, context);
        return new(_values.Read<T>(bytes, context.IsKey));
    }

    /// <inheritdoc cref="ClientValues.Validate"/>
    public void Validate<T>()
    {
        if (SerializerOf(typeof(T)) is null) _values.Validate<T>();
    }

    /// <inheritdoc cref="ClientValues.DerivedNameOf"/>
    public string? DerivedNameOf<T>() => SerializerOf(typeof(T)) switch
    {
        null => _values.DerivedNameOf<T>(),
        Untyped<T> => null,
        _ => TypeFamily.NameOf(typeof(T)),
    };

    private async ValueTask<T?> ReadAsync<T>(Untyped serializer, byte[] bytes, RecordContext context)
    {
        try
        {
            return SiblingException.ThrowUnless<T>(await serializer.DeserializeAsync(bytes, context).ConfigureAwait(false));
        }
        catch (Exception e)
            when (e is not SiblingException && serializer is not Untyped<T> && _values.Format.TryReadExact(bytes, out T? plain))
        {
            return plain;
        }
    }

    /// <summary>Null if the type has no serializer, or if its nearest one is synchronous.</summary>
    private Untyped? SerializerOf(Type type) => _serializers.GetOrAdd(type, Find, _services);

    private static Untyped? Find(Type type, IServiceProvider services)
    {
        foreach (Type one in BaseTypes.ForSerializer(type))
        {
            if (services.GetService(typeof(IAsyncRecordSerializer<>).MakeGenericType(one)) is { } serializer)
                return (Untyped?)Activator.CreateInstance(typeof(Untyped<>).MakeGenericType(one), serializer);
            if (services.GetService(typeof(IRecordSerializer<>).MakeGenericType(one)) is not null) break;
        }

        return null;
    }

    /// <summary>Lets the application's serializer of one type take and give plain objects.</summary>
    private abstract class Untyped
    {
        public abstract ValueTask<byte[]> SerializeAsync(object value, RecordContext context);

        public abstract ValueTask<object?> DeserializeAsync(byte[] bytes, RecordContext context);
    }

    private sealed class Untyped<T>(IAsyncRecordSerializer<T> serializer) : Untyped
    {
        public override ValueTask<byte[]> SerializeAsync(object value, RecordContext context) =>
            serializer.SerializeAsync((T)value, context);

        public override async ValueTask<object?> DeserializeAsync(byte[] bytes, RecordContext context) =>
            await serializer.DeserializeAsync(bytes, context).ConfigureAwait(false);
    }

    private sealed class SetupServices(ActorSystemSetup setup) : IServiceProvider
    {
        public T? Find<T>()
            where T : class => setup.Get<FormatSetup<T>>().GetOrElse(null!)?.Value;

        public object? GetService(Type serviceType) =>
            typeof(SetupServices).GetMethod(nameof(Find))!.MakeGenericMethod(serviceType).Invoke(this, null);
    }
}
