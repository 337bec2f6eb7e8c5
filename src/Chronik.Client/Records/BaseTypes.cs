using System.Diagnostics.CodeAnalysis;

namespace Chronik.Client;

internal static class BaseTypes
{
    /// <summary>The base classes without System.Object, and then the interfaces. In both parts, the nearest comes first.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "An interface with a serializer or with JSON metadata is kept.")]
    public static IEnumerable<Type> Of(Type type)
    {
        List<Type> classes = [];
        for (Type? parent = type.BaseType; parent?.BaseType is not null; parent = parent.BaseType) classes.Add(parent);
        Type[] interfaces = type.GetInterfaces();
        return classes.Concat(
            interfaces.OrderBy(one => interfaces.Count(one.IsAssignableFrom)).ThenBy(one => one.FullName, StringComparer.Ordinal));
    }

    /// <summary>The types whose serializer may serve a value, in that order. Strings and byte arrays take only their own.</summary>
    /// <remarks>Only the serializer of an abstract type surely knows the derived ones. Another may drop their members.</remarks>
    public static IEnumerable<Type> ForSerializer(Type type)
    {
        IEnumerable<Type> bases = type == typeof(string) || type == typeof(byte[]) ? [] : Of(type).Where(one => one.IsAbstract);
        return bases.Prepend(type).Where(one => !one.IsValueType); // Native AOT shares generic code only among reference types.
    }
}
