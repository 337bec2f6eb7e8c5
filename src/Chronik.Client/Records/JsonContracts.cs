using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>
/// Completes the contracts of System.Text.Json, so that ordinary C# arrives: see docs/decisions/values.md. What the application has
/// configured stays as it is. Thread-safe.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = StoredMember.TrimmedIsChecked)]
internal sealed class JsonContracts
{
    private const string ReflectionIsChecked = "Reflection is used only if the application has not turned it off.";
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Type, string?> ExtraMembers = new();

    private readonly ConcurrentDictionary<Type, JsonTypeInfo> _exact = new();

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = ReflectionIsChecked)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = ReflectionIsChecked)]
    public JsonContracts(JsonSerializerOptions options)
    {
        // Other languages, and databases such as PostgreSQL, do not put the discriminator first.
        Plain = new(options) { AllowOutOfOrderMetadataProperties = true, IncludeFields = true };
        Plain.TypeInfoResolver ??=
            JsonSerializer.IsReflectionEnabledByDefault ? JsonSerializerOptions.Default.TypeInfoResolver : JsonTypeInfoResolver.Combine();
        Plain.MakeReadOnly();
        Json = new(Plain) { TypeInfoResolver = Plain.TypeInfoResolver!.WithAddedModifier(Complete) };
        Json.MakeReadOnly();
    }

    /// <summary>Has the contracts as the application has made them.</summary>
    public JsonSerializerOptions Plain { get; }

    /// <summary>Has the completed contracts.</summary>
    public JsonSerializerOptions Json { get; }

    /// <summary>True if a base tells JSON to write its unlisted derived types as another type.</summary>
    public bool FallsBack(Type type) => BaseTypes.Of(type).Any(root =>
        JsonTypes.Find(Plain, root)?.PolymorphismOptions?.UnknownDerivedTypeHandling > JsonUnknownDerivedTypeHandling.FailSerialization);

    /// <summary>The contract for values of exactly this type, which neither writes nor reads a discriminator.</summary>
    public JsonTypeInfo Exact(Type type) => _exact.GetOrAdd(type, static (type, json) =>
    {
        JsonTypeInfo info = JsonTypes.Get(json, type);
        if (info.PolymorphismOptions is null) return info;
        info = json.TypeInfoResolver!.GetTypeInfo(type, json)!;
        (info.PolymorphismOptions, info.TypeClassifier) = (null, null);
        info.MakeReadOnly();
        return info;
    }, Json);

    private void Complete(JsonTypeInfo info)
    {
        Type type = info.Type;
        if (info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && (!type.IsSealed || ExtraMemberOf(type) is not null))
            info.OnSerializing += RefuseExtraMembers;
        if (!JsonTypes.IsObject(info) || !BaseTypes.IsOwn(type)) return;

        if (JsonTypes.WhyNoConstructor(info) is not null && !type.IsAbstract && type.GetConstructor(Hidden, []) is { } constructor)
            info.CreateObject = () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, null, null);
        foreach (JsonPropertyInfo property in info.Properties)
        {
            bool isReadOnly = property.Get is not null && !StoredMember.IsSet(property) && !JsonTypes.IsPopulated(info, property);
            if (isReadOnly && !StoredMember.IsIgnoredAsReadOnly(property) && SetterOf(property) is { } set) property.Set = set;
        }

        if (ForeignAttributes.FaultOf(info) is { } fault)
        {
            info.OnSerializing += _ => throw new JsonException(fault);
            info.OnDeserialized += _ => throw new JsonException(fault);
        }

        if (!type.IsSealed) AddDerivedTypes(info);
    }

    private void AddDerivedTypes(JsonTypeInfo info)
    {
        Type type = info.Type;
        if (info.PolymorphismOptions is { } declared)
        {
            if (TypeFamily.Declared(Plain, type) is not { } family) return;
            declared.DerivedTypes.Clear();
            foreach (JsonDerivedType member in family.Members) declared.DerivedTypes.Add(member);
            return;
        }

        if (TypeFamily.Infer(Plain, type, BaseTypes.Below(type)) is { Members.Length: > 0 } inferred)
        {
            info.PolymorphismOptions = new()
            {
                TypeDiscriminatorPropertyName = inferred.Discriminator,
                UnknownDerivedTypeHandling = JsonUnknownDerivedTypeHandling.FallBackToBaseType, // So the callback below gets the value.
            };
            foreach (JsonDerivedType member in inferred.Members) info.PolymorphismOptions.DerivedTypes.Add(member);
        }

        info.OnSerializing += value =>
        {
            if (value.GetType() != type && !FallsBack(value.GetType())) throw new JsonException(JsonTypes.Unlisted(value.GetType(), type));
        };
    }

    private static Action<object, object?>? SetterOf(JsonPropertyInfo property)
    {
        if (property.AttributeProvider is not MemberInfo member || StoredMember.IsIgnored(member)) return null;
        if (!BaseTypes.IsOwn(member.DeclaringType!)) return null;
        if (member is not PropertyInfo own) return member is FieldInfo field ? field.SetValue : null;
        if (own.SetMethod is { } set) return (owner, value) => set.Invoke(owner, BindingFlags.DoNotWrapExceptions, null, [value], null);
        if (StoredMember.FieldOf(own) is { } backing) return backing.FieldType == own.PropertyType ? backing.SetValue : null;
        if (!JsonTypes.IsCollection(own.PropertyType)) return null;

        // A property that returns a private collection shows its field by the identity of that collection.
        // The wrapper of AsReadOnly has the wrapped list as its SyncRoot.
        FieldInfo[] fields = Array.FindAll(
            own.DeclaringType!.GetFields(Hidden), one => one.FieldType.IsAssignableTo(own.PropertyType) && !one.Name.StartsWith('<'));
        return fields.Length == 0 ? null : (owner, value) =>
        {
            if (property.Get!(owner) is not IEnumerable items) return;
            FieldInfo[] holders = Array.FindAll(
                fields, one => one.GetValue(owner) is { } held && (held == items || held == (items as ICollection)?.SyncRoot));
            if (holders is [{ } holder] && holder.FieldType.IsInstanceOfType(value)) holder.SetValue(owner, value);
        };
    }

    private static void RefuseExtraMembers(object collection)
    {
        if (ExtraMemberOf(collection.GetType()) is not { } name) return;
        throw new JsonException($"{name} would be lost: a collection has only its items. Put both into a record, or add [JsonIgnore].");
    }

    private static string? ExtraMemberOf(Type collection) => ExtraMembers.GetOrAdd(collection, static type => StoredMember.Of(type, null)
        .FirstOrDefault(one => one.Member is FieldInfo { IsPublic: true } or PropertyInfo { GetMethod.IsPublic: true }
            && BaseTypes.IsOwn(one.Member.DeclaringType!) && one.Member.Name is not ("Count" or "IsReadOnly"))?.Name);
}
