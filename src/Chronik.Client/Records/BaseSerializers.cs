using System.Collections.Concurrent;

namespace Chronik.Client;

/// <summary>Lets the application's serializer of one type take and give plain objects.</summary>
internal interface IBaseSerializer
{
    /// <summary>False if the application has no serializer for that type.</summary>
    bool Exists { get; }
}

/// <summary>Finds the serializer for a type that is known only at run time. Thread-safe.</summary>
/// <typeparam name="TSerializer">A serializer of objects, which may be asynchronous.</typeparam>
/// <param name="create">Makes a <typeparamref name="TSerializer"/> for exactly one type, which is also an IBaseSerializer.</param>
internal sealed class BaseSerializers<TSerializer>(Func<Type, object?> create)
    where TSerializer : class
{
    private readonly ConcurrentDictionary<Type, TSerializer?> _found = new();

    /// <summary>The serializer of the type, or of its nearest base that has one; null if there is none.</summary>
    public TSerializer? Of(Type type) => _found.GetOrAdd(type, Find, create);

    private static TSerializer? Find(Type type, Func<Type, object?> create) =>
        (TSerializer?)BaseTypes.ForSerializer(type).Select(create).FirstOrDefault(one => one is IBaseSerializer { Exists: true });
}
