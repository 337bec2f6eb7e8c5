using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>Finds the faults of a type that System.Text.Json would report only with the first value. Creates no value.</summary>
internal static class JsonTypes
{
    /// <exception cref="NotSupportedException">The options do not know the type.</exception>
    public static JsonTypeInfo Get(JsonSerializerOptions json, Type type) => json.TryGetTypeInfo(type, out JsonTypeInfo? info)
        ? info
        : throw new NotSupportedException(
            $"There is no JSON metadata for {type}. Name it with [JsonSerializable] on a JsonSerializerContext, and set that context as "
            + "the TypeInfoResolver of the option Json.");

    /// <summary>Null if no fault is found in the type, or in the types that it contains.</summary>
    public static string? WhyUnusable(JsonSerializerOptions json, Type type)
    {
        HashSet<Type> seen = [type];
        Queue<Type> open = new(seen);
        try
        {
            while (open.TryDequeue(out Type? next))
            {
                JsonTypeInfo info = Get(json, next);
                if (FaultOf(info) is { } fault) return $"{next} {fault}.";
                foreach (Type part in PartsOf(info).Where(seen.Add)) open.Enqueue(part);
            }

            return null;
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
        {
            return e.Message;
        }
    }

    /// <summary>The <see cref="LostMembers"/> of the type, and of the types that it contains.</summary>
    public static List<string> LossesOf(JsonSerializerOptions json, Type type)
    {
        List<string> losses = [];
        HashSet<Type> seen = [type];
        Queue<Type> open = new(seen);
        while (open.TryDequeue(out Type? next))
        {
            try
            {
                JsonTypeInfo info = Get(json, next);
                losses.AddRange(LostMembers.In(info));
                IEnumerable<Type> filled = Plain(info).Where(one => LostMembers.IsRead(info, one)).Select(one => one.PropertyType);
                foreach (Type part in PartsOf(info).Concat(filled).Where(seen.Add)) open.Enqueue(part);
            }
            catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
            {
                // Such a part loses nothing silently: it fails with its first value.
            }
        }

        return losses;
    }

    private static string? FaultOf(JsonTypeInfo info)
    {
        bool isCode = info.Type.IsAssignableTo(typeof(Delegate)) || info.Type.IsAssignableTo(typeof(MemberInfo));
        if (isCode && info.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly) return "has no form in JSON";
        if (info.Kind != JsonTypeInfoKind.Object || info.PolymorphismOptions is not null || info.ElementType is not null) return null;
        if (info.Type.IsAssignableTo(typeof(ITuple)) && info.Properties.Count == 0) return "has only fields, which need IncludeFields";
        if (info.CreateObject is not null) return null;
        if (info.Type.IsAbstract) return "is abstract, and has no [JsonDerivedType]";
        int bound = info.Properties.Count(property => property.AssociatedParameter is not null);
        if (info.ConstructorAttributeProvider is ConstructorInfo constructor)
            return constructor.GetParameters().Length > bound ? "has a constructor parameter that matches no property" : null;
        return bound > 0 || info.Type.IsValueType ? null : "needs a single public constructor, or one with [JsonConstructor]";
    }

    private static IEnumerable<Type> PartsOf(JsonTypeInfo info)
    {
        if (info.ElementType is { } element) yield return element;
        foreach (JsonDerivedType derived in info.PolymorphismOptions?.DerivedTypes ?? []) yield return derived.DerivedType;
        foreach (JsonPropertyInfo property in Plain(info))
            if (property.Set is not null || property.AssociatedParameter is not null) yield return property.PropertyType;
    }

    /// <summary>The properties that are written, and not by a converter of their own.</summary>
    private static IEnumerable<JsonPropertyInfo> Plain(JsonTypeInfo info) =>
        info.Properties.Where(one => one is { Get: not null, CustomConverter: null });
}
