using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>
/// Reads JSON as one type. By itself, System.Text.Json ignores the discriminator when it is asked for a derived type, and so turns a
/// cancelled order into a placed one. Thread-safe.
/// </summary>
internal sealed class JsonValueReader(JsonSerializerOptions json, Type wanted)
{
    private readonly JsonTypeInfo _own = JsonTypes.Get(json, wanted);
    private readonly TypeFamily[] _families = [.. BaseTypes.Of(wanted).Select(type => TypeFamily.Of(json, type)).OfType<TypeFamily>()];

    /// <summary>The metadata with which to read these bytes. Without a discriminator, they count as the wanted type.</summary>
    /// <exception cref="SiblingException">The discriminator names another type.</exception>
    /// <exception cref="JsonException">It names no known type.</exception>
    public JsonTypeInfo MetadataFor(ReadOnlySpan<byte> bytes)
    {
        Type? sibling = null;
        string? unknown = null;
        foreach (TypeFamily family in _families)
        {
            if (family.FindTag(bytes, json) is not { } tag) continue;
            if (_own.PolymorphismOptions is { } own && HasTag(own, family.Discriminator, tag)) return _own;
            Type? actual = family.TypeOf(tag);
            if (actual?.IsAssignableTo(wanted) == true) return MetadataOf(actual, family);

            if (IsViewOf(actual, family)) continue;
            if (actual is not null) sibling = actual;
            else unknown = $"The value's {family.Discriminator} is \"{tag}\", which no [JsonDerivedType] on a base of {wanted} names.";
        }

        if (sibling is not null) throw new SiblingException(sibling, wanted);
        return unknown is null ? _own : throw new JsonException(unknown);
    }

    /// <summary>A type that its base does not list has no tag. It is a view of its listed ancestor, or without one, of any type.</summary>
    private bool IsViewOf(Type? actual, TypeFamily family)
    {
        Type[] tagged = [.. family.Members.Where(member => member.TypeDiscriminator is not null).Select(member => member.DerivedType)];
        if (tagged.Any(one => one.IsAssignableTo(wanted))) return false;
        return actual is null || actual.IsAssignableFrom(wanted) || !tagged.Any(one => one.IsAssignableFrom(wanted));
    }

    private static bool HasTag(JsonPolymorphismOptions options, string discriminator, object tag) =>
        options.TypeDiscriminatorPropertyName == discriminator && options.DerivedTypes.Any(one => tag.Equals(one.TypeDiscriminator));

    /// <summary>A base refuses other names that begin with $, such as $schema. So it reads only if the type cannot skip the tag.</summary>
    private JsonTypeInfo MetadataOf(Type actual, TypeFamily family)
    {
        JsonTypeInfo info = actual == wanted ? _own : JsonTypes.Get(json, actual);
        bool skipsTag = info is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
            && (info.UnmappedMemberHandling ?? json.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Skip
            && json.ReferenceHandler is null;
        return skipsTag ? info : family.Base ?? info;
    }
}
