using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>
/// Finds the data that System.Text.Json drops without an error. These are only suspicions: a constructor may restore a member, or no reader
/// may need it. A property without a field behind it is computed, and loses nothing.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = MissesOnlyWarning)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = MissesOnlyWarning)]
internal static class LostMembers
{
    private const string MissesOnlyWarning = "A member whose metadata was trimmed only gets no warning.";
    private const BindingFlags Public = BindingFlags.Instance | BindingFlags.Public;
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    /// <summary>The losses of this type itself, each with its cure.</summary>
    public static IEnumerable<string> In(JsonTypeInfo info)
    {
        Type type = info.Type;
        if (info.Kind == JsonTypeInfoKind.None || Nullable.GetUnderlyingType(type) is not null) return [];
        if (IsStack(type)) return [$"{type.Name} comes back in reverse order (use a list)"];
        if (type.IsAbstract) return []; // The derived types inherit its members, and may have constructors for them.
        MemberInfo[] stored = [.. type.GetFields(Public), .. type.GetProperties(Public).Where(HasField)];
        IEnumerable<MemberInfo> wanted = stored.Where(member => !IsIgnored(member));
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return wanted.Where(member => member.DeclaringType!.Namespace?.StartsWith("System", StringComparison.Ordinal) != true)
                .Select(member => $"{type.Name}.{member.Name} is not written (a collection has only its items)");
        }

        bool hidesAllData = stored.Length == 0 && type.GetFields(Hidden).Length > 0 && !info.Properties.Any(one => IsRead(info, one));
        return hidesAllData
            ? [$"{type.Name} has only private data (give it a JsonConverter)"]
            : wanted.Select(member => LossOf(info, member)).OfType<string>();
    }

    /// <summary>Whether a reader sets the property, or fills the object that it returns.</summary>
    public static bool IsRead(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        if (property.Set is not null || property.AssociatedParameter is not null) return true;
        JsonObjectCreationHandling handling = property.ObjectCreationHandling
            ?? owner.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling;
        bool canBeFilled = property.PropertyType is { IsValueType: false, IsArray: false } && property.PropertyType != typeof(string);
        return handling == JsonObjectCreationHandling.Populate && canBeFilled && owner.CreateObject is not null;
    }

    private static string? LossOf(JsonTypeInfo info, MemberInfo member)
    {
        string name = $"{info.Type.Name}.{member.Name}";
        JsonPropertyInfo? property = info.Properties.FirstOrDefault(one => (one.AttributeProvider as MemberInfo)?.Name == member.Name);
        if (property?.Get is null) return $"{name} is not written (add [JsonInclude])";
        if (IsRead(info, property)) return null;
        return member is PropertyInfo { CanWrite: true }
            ? $"{name} is not read (make its setter public, or add [JsonInclude])"
            : $"{name} is not read (add a setter, or a constructor parameter with its name)";
    }

    private static bool IsStack(Type type) => type.IsGenericType && type.GetGenericTypeDefinition() is var open
        && (open == typeof(Stack<>) || open == typeof(ConcurrentStack<>) || open == typeof(ImmutableStack<>));

    private static bool IsIgnored(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition is JsonIgnoreCondition.Always;

    /// <summary>True for a read-only view of a private collection that no property is named after.</summary>
    private static bool MayExpose(PropertyInfo property, FieldInfo field) =>
        property.PropertyType is { IsInterface: true } type && type.IsAssignableTo(typeof(IEnumerable))
        && field.FieldType.IsAssignableTo(type)
        && !property.DeclaringType!.GetProperties(Public).Any(other => field.Name.Contains(other.Name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Goes by the names that the compiler and the usual conventions give to such a field.</summary>
    private static bool HasField(PropertyInfo property)
    {
        if (property is { CanRead: true, CanWrite: true }) return true;
        FieldInfo[] fields = property.DeclaringType!.GetFields(Hidden);

        // Native AOT hides private fields. There, a collection that can be changed is the best sign.
        if (fields.Length == 0 && !RuntimeFeature.IsDynamicCodeSupported)
            return property.PropertyType is { IsArray: false } type && type.IsAssignableTo(typeof(ICollection));
        string name = property.Name;
        string[] names = [$"<{name}>k__BackingField", $"<{name}>P", $"_{name}", $"m_{name}", name];
        return fields.Any(field => names.Contains(field.Name, StringComparer.OrdinalIgnoreCase) || MayExpose(property, field));
    }
}
