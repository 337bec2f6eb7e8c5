using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Chronik.Client;

/// <summary>Finds the relatives of a type.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A type with JSON metadata is kept.")]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "An interface with a serializer or with JSON metadata is kept.")]
internal static class BaseTypes
{
    private static readonly ConditionalWeakTable<Assembly, Type[]> TypesOfAssemblies = [];

    /// <summary>The base classes without System.Object, and then the interfaces. In both parts, the nearest comes first.</summary>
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
    public static IEnumerable<Type> ForSerializer(Type type) =>
        type == typeof(string) || type == typeof(byte[]) ? [type] : Of(type).Where(one => one.IsAbstract).Prepend(type);

    /// <summary>False for the types of .NET and Akka.NET.</summary>
    public static bool IsOwn(Type type) => !IsOfFramework(type.Namespace) || !IsOfFramework(type.Assembly.FullName);

    /// <summary>
    /// The application's concrete types below a base. The search covers fixed assemblies, because the set of loaded ones changes with time.
    /// </summary>
    public static IEnumerable<Type> Below(Type root, Assembly? also = null) => root.IsSealed || !IsOwn(root)
        ? []
        : new[] { root.Assembly, also, Assembly.GetEntryAssembly() }.OfType<Assembly>().Distinct()
            .SelectMany(assembly => TypesOfAssemblies.GetValue(assembly, ConcreteTypesOf))
            .Where(one => one != root && one.IsAssignableTo(root));

    private static bool IsOfFramework(ReadOnlySpan<char> name) =>
        (name.IndexOfAny('.', ',') is >= 0 and int end ? name[..end] : name) is "System" or "Microsoft" or "Akka";

    private static Type[] ConcreteTypesOf(Assembly assembly)
    {
        Type?[] types;
        try
        {
            types = assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            types = e.Types;
        }

        return [.. types.OfType<Type>().Where(one => one is { IsAbstract: false, ContainsGenericParameters: false } && IsOwn(one))];
    }
}
