using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>Tells from the contract of a type whether none of its values can be read, or whether all of them arrive.</summary>
internal static class JsonTypes
{
    /// <exception cref="NotSupportedException">The options do not know the type.</exception>
    public static JsonTypeInfo Get(JsonSerializerOptions json, Type type) => json.TryGetTypeInfo(type, out JsonTypeInfo? info)
        ? info
        : throw new NotSupportedException(
            $"There is no JSON metadata for {type}. Name it with [JsonSerializable] on a JsonSerializerContext, and set that context as "
            + "the TypeInfoResolver of the option Json.");

    /// <summary>Null also for a type that is unfit for JSON, which must not keep its relatives from working.</summary>
    public static JsonTypeInfo? Find(JsonSerializerOptions json, Type type)
    {
        try
        {
            return json.TryGetTypeInfo(type, out JsonTypeInfo? info) ? info : null;
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>False for a nullable struct, which has the kind of its struct, but not its properties.</summary>
    public static bool IsObject(JsonTypeInfo info) => info is { Kind: JsonTypeInfoKind.Object, ElementType: null };

    public static bool IsCollection(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable));

    public static bool HasOwnConverter(JsonTypeInfo info) => info.Converter.GetType().Assembly != typeof(JsonSerializer).Assembly;

    public static bool IsPopulated(JsonTypeInfo owner, JsonPropertyInfo property) =>
        property.PropertyType is { IsValueType: false, IsArray: false } && property.PropertyType != typeof(string)
        && (property.ObjectCreationHandling ?? owner.PreferredPropertyObjectCreationHandling
            ?? owner.Options.PreferredObjectCreationHandling) == JsonObjectCreationHandling.Populate;

    public static string Unlisted(Type type, Type root) =>
        $"{root.Name} does not list its derived type {type.Name}. Add [JsonDerivedType(typeof({type.Name}), \"{type.Name}\")] to it.";

    public static string? WhyNoConstructor(JsonTypeInfo info)
    {
        if (info.CreateObject is not null) return null;
        int bound = info.Properties.Count(property => property.AssociatedParameter is not null);
        if (info.ConstructorAttributeProvider is ConstructorInfo constructor && constructor.GetParameters().Length > bound)
            return "has a constructor parameter that matches no property. Rename it, or add a private constructor without parameters";
        return bound > 0 || info.Type.IsValueType ? null : "needs a single public constructor, or one with [JsonConstructor]";
    }

    /// <summary>Null if no fault is found in the type, or in the types that it contains.</summary>
    public static string? WhyUnusable(JsonContracts contracts, Type type)
    {
        HashSet<Type> seen = [];
        return FaultIn(type, member: null);

        string? FaultIn(Type next, string? member)
        {
            if (!seen.Add(next)) return null;
            try
            {
                JsonTypeInfo info = Get(contracts.Json, next);
                if (FaultOf(info) is { } fault) return member is null ? fault : $"{member}: {fault}";

                // An inferred type may never be sent. If it is unusable, its sender fails.
                IEnumerable<Type> derived = TypeFamily.Declared(contracts.Plain, next)?.Members.Select(one => one.DerivedType) ?? [];
                return derived.Append(info.ElementType).OfType<Type>().Select(part => FaultIn(part, member))
                    .Concat(info.Properties.Where(one => one is { Get: not null, CustomConverter: null } && StoredMember.IsSet(one))
                        .Select(one => FaultIn(one.PropertyType, NameOf(one))))
                    .FirstOrDefault(found => found is not null);
            }
            catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
            {
                return e.Message;
            }
        }
    }

    /// <summary>True if each value that can be written arrives whole. The application's converters and constructors are trusted.</summary>
    public static bool AlwaysArrives(JsonTypeInfo root)
    {
        HashSet<Type> seen = [];
        return Arrives(root);

        bool PartArrives(Type? type) => type is null || !seen.Add(type) || (Find(root.Options, type) is { } info && Arrives(info));

        bool Arrives(JsonTypeInfo info)
        {
            Type type = info.Type;
            if (HasOwnConverter(info)) return true;
            if (type == typeof(object) || info.Kind == JsonTypeInfoKind.Union || FaultOf(info) is not null) return false;
            if (info.PolymorphismOptions?.DerivedTypes.All(one => PartArrives(one.DerivedType)) == false) return false;
            if (info.ElementType is { } element)
                return (type.IsArray || !BaseTypes.IsOwn(type)) && !type.Name.Contains("Stack") && PartArrives(element);
            if (info.Kind == JsonTypeInfoKind.None || type.IsAbstract) return true;
            return (type.IsSealed || BaseTypes.IsOwn(type)) && StoredMember.Of(type, info).All(member =>
                member is { IsCopied: true, Property: { } property } && !IsPopulated(info, property) && !LosesDefault(info, property)
                && (property.CustomConverter is not null || PartArrives(property.PropertyType)));
        }
    }

    public static string NameOf(JsonPropertyInfo property) =>
        $"{property.DeclaringType.Name}.{(property.AttributeProvider as MemberInfo)?.Name ?? property.Name}";

    /// <summary>True if null or zero is not written, and a reader may then keep an initializer's value.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The default value of a struct needs no constructor.")]
    private static bool LosesDefault(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        JsonIgnoreCondition condition = StoredMember.ConditionOf(property.AttributeProvider as MemberInfo)
            ?? owner.Options.DefaultIgnoreCondition;
        bool isNullable = !property.PropertyType.IsValueType || Nullable.GetUnderlyingType(property.PropertyType) is not null;
        if (condition == JsonIgnoreCondition.Never) return false;
        if (!property.IsGetNullable && (isNullable || condition == JsonIgnoreCondition.WhenWritingNull)) return false;
        object? blank = null;
        if (Probe(() => blank = JsonSerializer.Deserialize("{}"u8, owner)) is not null) return true;
        return !Equals(property.Get!(blank!), isNullable ? null : RuntimeHelpers.GetUninitializedObject(property.PropertyType));
    }

    private static string? FaultOf(JsonTypeInfo info)
    {
        Type type = info.Type;
        if (HasOwnConverter(info)) return null;
        if (type.IsAssignableTo(typeof(Delegate)) || type.IsAssignableTo(typeof(MemberInfo)))
            return $"{type} has no form in JSON. Add [JsonIgnore], or a JsonConverter.";
        if (info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && info.PolymorphismOptions is null)
        {
            // The contract does not tell whether a collection or a key can be made.
            if (Probe(() => JsonSerializer.Deserialize(info.KeyType is null ? "[]" : "{}", info)) is NotSupportedException)
                return $"{type} cannot be created. Declare an interface such as IReadOnlyList, or add a JsonConverter.";
            return info.KeyType is not null && Probe(() => JsonSerializer.Deserialize("""{"0":null}""", info)) is NotSupportedException
                ? $"{info.KeyType} cannot be the key of a dictionary. Use string, or a JsonConverter with ReadAsPropertyName."
                : null;
        }

        if (!IsObject(info)) return null;
        if (type.IsAbstract) return info.PolymorphismOptions is null ? $"{type} is abstract, and has no [JsonDerivedType]." : null;
        return WhyNoConstructor(info) is { } why ? $"{type} {why}." : ForeignAttributes.FaultOf(info);
    }

    private static Exception? Probe(Func<object?> read)
    {
        try
        {
            read();
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }
}
