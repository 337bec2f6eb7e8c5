using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>A place in which an object keeps data that must arrive. A computed property is none.</summary>
/// <param name="Property">What the contract writes for it; null for private data.</param>
/// <param name="IsCopied">True if JSON gets and sets it without any code of the application, except for a constructor.</param>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = TrimmedIsChecked)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = TrimmedIsChecked)]
internal sealed record StoredMember(MemberInfo Member, Type Type, Func<object, object?> Get, JsonPropertyInfo? Property, bool IsCopied)
{
    public const string TrimmedIsChecked = "If trimming hides a field or a setter, each value is read back and compared.";

    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>As Type.Member. The field of a primary constructor's parameter has that name in angle brackets.</summary>
    public string Name => $"{Member.DeclaringType!.Name}.{Member.Name.TrimStart('<').Split('>')[0]}";

    /// <summary>All but those that the application has left out. Events are no data.</summary>
    /// <param name="info">Null for an object that has no contract of its own, or that JSON does not write.</param>
    public static IEnumerable<StoredMember> Of(Type type, JsonTypeInfo? info)
    {
        List<JsonPropertyInfo> open = [.. info?.Properties ?? []];
        for (Type? level = type; level is not null; level = level.BaseType)
        {
            foreach (FieldInfo field in level.GetFields(Declared))
            {
                MemberInfo member = Array.Find(level.GetProperties(Declared), one => FieldOf(one) == field) ?? (MemberInfo)field;
                JsonPropertyInfo? property =
                    info?.Properties.FirstOrDefault(one => (one.AttributeProvider as MemberInfo)?.Name == member.Name);
                open.Remove(property!);
                bool isPublic = member is FieldInfo { IsPublic: true } or PropertyInfo { GetMethod.IsPublic: true };
                bool isLeftOut = property is null ? isPublic && info is not null : IsLeftOut(property, isPublic);
                if (isLeftOut || IsIgnored(member) || (!isPublic && field.FieldType.IsAssignableTo(typeof(Delegate)))) continue;
                bool isAutomatic = member is not PropertyInfo own || IsGenerated(level) || own.GetAccessors(true).All(IsGenerated);
                bool isCopied = isAutomatic && property is { Get: not null } && IsSet(property) && Equals(property.DeclaringType, level);
                yield return new(member, field.FieldType, field.GetValue, property, isCopied);
            }
        }

        // Native AOT hides private fields, so any property may have one.
        if (RuntimeFeature.IsDynamicCodeSupported) yield break;
        foreach (JsonPropertyInfo property in open)
        {
            if (property is { Get: { } get, AttributeProvider: MemberInfo member } && !IsLeftOut(property, isPublic: true))
                yield return new(member, property.PropertyType, get, property, IsSet(property));
        }
    }

    /// <summary>The field that the compiler has made for a property, also in an anonymous type.</summary>
    public static FieldInfo? FieldOf(PropertyInfo property) =>
        property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", Declared)
        ?? property.DeclaringType.GetField($"<{property.Name}>i__Field", Declared);

    public static bool IsSet(JsonPropertyInfo property) => property.Set is not null || property.AssociatedParameter is not null;

    /// <summary>True if the options leave out this member, which has no setter. They always write a collection.</summary>
    public static bool IsIgnoredAsReadOnly(JsonPropertyInfo property) => property.Set is null
        && (property.AttributeProvider is FieldInfo ? property.Options.IgnoreReadOnlyFields : property.Options.IgnoreReadOnlyProperties)
        && !JsonTypes.IsCollection(property.PropertyType);

    private static bool IsLeftOut(JsonPropertyInfo property, bool isPublic) =>
        (isPublic && property.Get is null) || IsIgnoredAsReadOnly(property)
        || (property.ShouldSerialize is not null && ConditionOf(property.AttributeProvider as MemberInfo) is null);

    public static JsonIgnoreCondition? ConditionOf(MemberInfo? member) => member?.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;

    public static bool IsIgnored(MemberInfo member) =>
        ConditionOf(member) is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenWriting or JsonIgnoreCondition.WhenReading;

    private static bool IsGenerated(MemberInfo member) => member.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);
}
