using System.Text.Json;

namespace Chronik.Client;

/// <summary>
/// A record has a sibling of the wanted type: another type with the same base. Nothing is wrong with the record, so a reader of a topic
/// skips it. It is a <see cref="JsonException"/>, because no retry changes it.
/// </summary>
internal sealed class SiblingException(Type actual, Type wanted) : JsonException($"The value has the type {actual}, not {wanted}.")
{
    public Type Actual => actual;

    public Type Wanted => wanted;

    /// <summary>Casts what the serializer of a base type has returned.</summary>
    public static T? ThrowUnless<T>(object? value) =>
        value is null or T ? (T?)value : throw new SiblingException(value.GetType(), typeof(T));
}
