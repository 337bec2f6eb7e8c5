using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Hosting;

namespace Chronik.Client;

/// <summary>Converts values to bytes and back. Without a serializer: strings as UTF-8, byte[] unchanged, all other types as JSON.</summary>
/// <param name="customJson">Null for the web's defaults, without type discriminators.</param>
internal sealed class ValueFormat(JsonSerializerOptions? customJson)
{
    private const string ReflectionIsChecked = "Reflection is used only if the application has not turned it off.";

    private static readonly JsonSerializerOptions Web = Freeze(new(JsonSerializerDefaults.Web));

    private readonly JsonSerializerOptions _json = customJson is null ? Web : Freeze(customJson);

    /// <summary>Whether a value gets its type discriminator even if the caller has not named its base class.</summary>
    public bool FindsBaseClass { get; init; }

    public byte[] Write<T>([DisallowNull] T value, IRecordSerializer<T>? serializer)
    {
        if (serializer is not null) return serializer.Serialize(value);
        if (value is string text) return Encoding.UTF8.GetBytes(text);
        return value as byte[] ?? JsonSerializer.SerializeToUtf8Bytes(value, JsonTypeOf<T>(value));
    }

    /// <exception cref="Exception">The bytes are not of this type, or the serializer has failed.</exception>
    public T? Read<T>(byte[] bytes, IRecordSerializer<T>? serializer)
    {
        if (serializer is not null) return serializer.Deserialize(bytes);
        if (typeof(T) == typeof(string)) return (T)(object)Encoding.UTF8.GetString(bytes);
        if (typeof(T) == typeof(byte[])) return (T)(object)bytes;
        return JsonSerializer.Deserialize(bytes, (JsonTypeInfo<T>)JsonTypes.Get(_json, typeof(T)));
    }

    /// <summary>Null if values of the type can be written and read without a serializer.</summary>
    public string? WhyUnusable(Type type) => type == typeof(string) || type == typeof(byte[]) ? null : JsonTypes.WhyUnusable(_json, type);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = ReflectionIsChecked)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = ReflectionIsChecked)]
    private static JsonSerializerOptions Freeze(JsonSerializerOptions options)
    {
        if (options.IsReadOnly) return options;
        JsonSerializerOptions copy = new(options);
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
