using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Hosting;

namespace Chronik.Client;

/// <summary>Converts values that have no serializer: strings as UTF-8, byte[] unchanged, all other types as JSON. Thread-safe.</summary>
/// <param name="customJson">Null for the web's defaults, without type discriminators.</param>
internal sealed class ValueFormat(JsonSerializerOptions? customJson)
{
    private const string ReflectionIsChecked = "Reflection is used only if the application has not turned it off.";

    private static readonly JsonSerializerOptions Web = Freeze(new(JsonSerializerDefaults.Web));

    private readonly JsonSerializerOptions _json = customJson is null ? Web : Freeze(customJson);
    private readonly ConcurrentDictionary<Type, JsonValueReader> _readers = new();
    private readonly ConcurrentDictionary<Type, bool> _checked = new();
    private readonly ConcurrentDictionary<Type, bool> _untagged = new();
    private readonly ConcurrentDictionary<string, bool> _named = new();

    /// <summary>Whether a value gets its type discriminator even if the caller has not named its base class.</summary>
    public bool FindsBaseClass { get; init; }

    /// <summary>Told once of each type whose members may be lost.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>The type that chooses a value's serializer. <c>object</c> says nothing, so then the value's own type counts.</summary>
    public static Type DeclaredTypeOf<T>([DisallowNull] T value) => typeof(T) == typeof(object) ? value.GetType() : typeof(T);

    public byte[] Write<T>([DisallowNull] T value)
    {
        if (value is string text) return Encoding.UTF8.GetBytes(text);
        if (value is byte[] bytes) return bytes;
        JsonTypeInfo type = JsonTypeOf<T>(value);
        WarnOfLossesOnce(type.Type);
        if (type.PolymorphismOptions is null) WarnIfUntagged(type.Type);
        return JsonSerializer.SerializeToUtf8Bytes(value, type);
    }

    /// <exception cref="SiblingException">The value has another type with the same base.</exception>
    /// <exception cref="JsonException">The bytes are not of this type.</exception>
    public T? Read<T>(byte[] bytes)
    {
        if (typeof(T) == typeof(string)) return (T)(object)Encoding.UTF8.GetString(bytes);
        if (typeof(T) == typeof(byte[])) return (T)(object)bytes;
        try
        {
            WarnOfLossesOnce(typeof(T));
            JsonTypeInfo type = _readers.GetOrAdd(typeof(T), static (wanted, json) => new(json, wanted), _json).MetadataFor(bytes);
            return type is JsonTypeInfo<T> own ? JsonSerializer.Deserialize(bytes, own) : (T?)JsonSerializer.Deserialize(bytes, type);
        }
        catch (Exception e) when (e is not (JsonException or RejectRecordException) && !MayBeTemporary(e))
        {
            // The same bytes would fail again, for example in the type's constructor. A queue must not wait for that to change.
            throw new JsonException(e.Message, e);
        }
    }

    /// <summary>
    /// Reads bytes only if <see cref="Write"/> gives exactly them. So a reader recognizes the JSON of a sender that did not use the
    /// serializer of a base type, and never takes that serializer's own JSON for it.
    /// </summary>
    public bool TryReadExact<T>(byte[] bytes, out T? value)
    {
        try
        {
            value = Read<T>(bytes);
            return value is not null && Write(value).AsSpan().SequenceEqual(bytes);
        }
        catch (JsonException)
        {
            value = default;
            return false;
        }
    }

    /// <summary>Null if values of the type can be written and read without a serializer.</summary>
    public string? WhyUnusable(Type type) => IsRaw(type) ? null : JsonTypes.WhyUnusable(_json, type);

    public void WarnOfLossesOnce(Type type)
    {
        if (IsRaw(type) || _checked.ContainsKey(type) || !_checked.TryAdd(type, true)) return;
        string[] losses = [.. JsonTypes.LossesOf(_json, type).Where(loss => _named.TryAdd(loss, true))];
        if (losses.Length == 0) return;
        Warn?.Invoke(
            $"Values of the type {type} may lose data as JSON: {string.Join("; ", losses)}. "
            + "Mark a member that need not arrive with [JsonIgnore].");
    }

    // A converter may call a service, such as a vault.
    private static bool MayBeTemporary(Exception failure) =>
        failure is OutOfMemoryException or IOException or HttpRequestException or TimeoutException or OperationCanceledException;

    private void WarnIfUntagged(Type type)
    {
        if (_untagged.ContainsKey(type) || !_untagged.TryAdd(type, true)) return;
        if (BaseTypes.Of(type).FirstOrDefault(one => TypeFamily.Of(_json, one) is not null) is not { } root) return;
        string cure = customJson is null ? "Call WithChronikJson, and send it" : "Name it with [JsonDerivedType] there, and send it";
        Warn?.Invoke(
            $"Values of the type {type} are written without a discriminator, so a reader of another {root.Name} takes them for its own "
            + $"type. {cure} as {root.Name}.");
    }

    private static bool IsRaw(Type type) => type == typeof(string) || type == typeof(byte[]);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = ReflectionIsChecked)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = ReflectionIsChecked)]
    private static JsonSerializerOptions Freeze(JsonSerializerOptions options)
    {
        // Other languages, and databases such as PostgreSQL, do not put the discriminator first.
        JsonSerializerOptions copy = new(options) { AllowOutOfOrderMetadataProperties = true };
        copy.TypeInfoResolver ??=
            JsonSerializer.IsReflectionEnabledByDefault ? JsonSerializerOptions.Default.TypeInfoResolver : JsonTypeInfoResolver.Combine();
        copy.MakeReadOnly();
        return copy;
    }

    /// <summary>
    /// The type as which a value is serialized: normally its runtime type, if the options know it. With the application's options, a
    /// polymorphic <c>T</c> comes first, because only the base type writes the type discriminator that a reader needs.
    /// </summary>
    private JsonTypeInfo JsonTypeOf<T>(object value)
    {
        if (customJson is not null && Find(typeof(T)) is { PolymorphismOptions: not null } polymorphic) return polymorphic;
        return PolymorphicBaseOf(value.GetType()) ?? Find(value.GetType()) ?? JsonTypes.Get(_json, typeof(T));
    }

    private JsonTypeInfo? PolymorphicBaseOf(Type type)
    {
        if (!FindsBaseClass) return null;
        for (Type? parent = type.BaseType; parent?.BaseType is not null; parent = parent.BaseType) // Ends before System.Object.
        {
            JsonTypeInfo? info = Find(parent);
            if (info?.PolymorphismOptions?.DerivedTypes.Select(derived => derived.DerivedType).Contains(type) == true) return info;
        }

        return null;
    }

    private JsonTypeInfo? Find(Type type) => _json.TryGetTypeInfo(type, out JsonTypeInfo? info) ? info : null;
}
