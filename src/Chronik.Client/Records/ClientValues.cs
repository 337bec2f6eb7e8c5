using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Chronik.Hosting;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Client;

/// <summary>
/// Converts keys and values with the application's serializer for their type, or for a base of it. Without one, uses the
/// <see cref="ValueFormat"/>. Thread-safe.
/// </summary>
internal sealed class ClientValues(JsonSerializerOptions? json, IServiceProvider? services)
{
    private readonly ConcurrentDictionary<Type, object?> _own = new();
    private readonly ConcurrentDictionary<Type, Untyped?> _inherited = new();

    public ValueFormat Format { get; } = new(json);

    public byte[]? Write<T>(T? value, bool isKey = false)
    {
        if (value is null) return null;
        if (SerializerOf<T>() is { } own) return own.Serialize(value);
        return InheritedBy(ValueFormat.DeclaredTypeOf(value)) is { } inherited ? inherited.Serialize(value) : Format.Write(value, isKey);
    }

    /// <summary>Returns false for a tombstone, and for JSON's null.</summary>
    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    public bool TryRead<T>(byte[]? bytes, out T? value)
    {
        value = bytes is null ? default : Read<T>(bytes, isKey: false);
        return bytes is not null && value is not null;
    }

    public T? Read<T>(byte[] bytes, bool isKey)
    {
        if (SerializerOf<T>() is { } own) return own.Deserialize(bytes);
        if (InheritedBy(typeof(T)) is not { } inherited) return Format.Read<T>(bytes, isKey);
        try
        {
            return SiblingException.ThrowUnless<T>(inherited.Deserialize(bytes));
        }
        catch (Exception e) when (e is not SiblingException && Format.TryReadExact(bytes, out T? plain))
        {
            return plain;
        }
    }

    /// <exception cref="ChronikStartException">Values of the type cannot be read.</exception>
    public void Validate<T>()
    {
        if (SerializerOf<T>() is null && InheritedBy(typeof(T)) is null && Format.WhyUnusable(typeof(T)) is { } problem)
            throw new ChronikStartException($"The type {typeof(T)} cannot be the value of a record: {problem}");
    }

    /// <summary>A stable name of the type; null if reading it never throws a <see cref="SiblingException"/>.</summary>
    public string? DerivedNameOf<T>()
    {
        if (SerializerOf<T>() is not null) return null;
        return InheritedBy(typeof(T)) is null ? Format.DerivedNameOf(typeof(T)) : TypeFamily.NameOf(typeof(T));
    }

    private IRecordSerializer<T>? SerializerOf<T>() =>
        (IRecordSerializer<T>?)_own.GetOrAdd(typeof(T), static (_, services) => services?.GetService<IRecordSerializer<T>>(), services);

    private Untyped? InheritedBy(Type type) => services is null ? null : _inherited.GetOrAdd(type, FindInherited, services);

    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "All these types are reference types, which share their code.")]
    private static Untyped? FindInherited(Type type, IServiceProvider services) => BaseTypes.ForSerializer(type)
        .Where(one => !one.IsValueType)
        .Select(one => (Untyped)Activator.CreateInstance(typeof(Untyped<>).MakeGenericType(one), services)!)
        .FirstOrDefault(one => one.Exists);

    /// <summary>Lets the application's serializer of one type take and give plain objects.</summary>
    private abstract class Untyped
    {
        public abstract bool Exists { get; }

        public abstract byte[] Serialize(object value);

        public abstract object Deserialize(byte[] bytes);
    }

    private sealed class Untyped<TBase>(IServiceProvider services) : Untyped
        where TBase : class
    {
        private readonly IRecordSerializer<TBase>? _serializer = services.GetService<IRecordSerializer<TBase>>();

        public override bool Exists => _serializer is not null;

        public override byte[] Serialize(object value) => _serializer!.Serialize((TBase)value);

        public override object Deserialize(byte[] bytes) => _serializer!.Deserialize(bytes);
    }
}
