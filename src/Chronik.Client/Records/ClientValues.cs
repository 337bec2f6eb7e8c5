using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Chronik.Hosting;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>Converts the values of a <see cref="ChronikClient"/>, with the serializers among the application's services.</summary>
internal sealed class ClientValues(JsonSerializerOptions json, IServiceProvider? services)
{
    private readonly BaseSerializers<IRecordSerializer<object>> _baseSerializers = new(type => CreateUntyped(type, services));

    private readonly ValueFormat _format = new(json)
    {
        FindsBaseClass = true,
        Warn = problem => services?.GetService<ILoggerFactory>()?.CreateLogger(ClientTelemetry.Name).Escaping().Warn(problem),
    };

    public byte[]? Write<T>(T? value)
    {
        if (value is null) return null;
        if (SerializerOf<T>() is { } own) return own.Serialize(value);
        return _baseSerializers.Of(ValueFormat.DeclaredTypeOf(value)) is { } inherited ? inherited.Serialize(value) : _format.Write(value);
    }

    /// <summary>Returns false for a tombstone, and for JSON's null.</summary>
    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    public bool TryRead<T>(byte[]? bytes, out T? value)
    {
        value = bytes is null ? default : Read<T>(bytes);
        return bytes is not null && value is not null;
    }

    /// <summary>Also warns of members that may be lost.</summary>
    /// <exception cref="ChronikStartException">Values of the type cannot be written or read.</exception>
    public void Validate<T>()
    {
        if (SerializerOf<T>() is not null || _baseSerializers.Of(typeof(T)) is not null) return;
        if (_format.WhyUnusable(typeof(T)) is { } problem)
            throw new ChronikStartException($"The type {typeof(T)} cannot be the value of a record: {problem}");
        _format.WarnOfLossesOnce(typeof(T));
    }

    private T? Read<T>(byte[] bytes)
    {
        if (SerializerOf<T>() is { } own) return own.Deserialize(bytes);
        if (_baseSerializers.Of(typeof(T)) is not { } inherited) return _format.Read<T>(bytes);
        try
        {
            return SiblingException.ThrowUnless<T>(inherited.Deserialize(bytes));
        }
        catch (Exception e) when (e is not SiblingException && _format.TryReadExact(bytes, out T? plain))
        {
            return plain;
        }
    }

    private IRecordSerializer<T>? SerializerOf<T>() => services?.GetService<IRecordSerializer<T>>();

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "All these types are reference types, which share their code.")]
    private static object? CreateUntyped(Type type, IServiceProvider? services) =>
        services is null ? null : Activator.CreateInstance(typeof(Untyped<>).MakeGenericType(type), services);

    private sealed class Untyped<TBase>(IServiceProvider services) : IRecordSerializer<object>, IBaseSerializer
        where TBase : class
    {
        private readonly IRecordSerializer<TBase>? _serializer = services.GetService<IRecordSerializer<TBase>>();

        public bool Exists => _serializer is not null;

        public byte[] Serialize(object value) => _serializer!.Serialize((TBase)value);

        public object Deserialize(ReadOnlySpan<byte> bytes) => _serializer!.Deserialize(bytes);
    }
}
