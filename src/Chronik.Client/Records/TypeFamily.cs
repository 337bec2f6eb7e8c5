using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>A polymorphic base, with the derived types that its discriminator names.</summary>
/// <param name="Base">Null if the options have metadata only for the derived types.</param>
internal sealed record TypeFamily(JsonTypeInfo? Base, string Discriminator, JsonDerivedType[] Members)
{
    /// <summary>Null if the type is not polymorphic.</summary>
    public static TypeFamily? Of(JsonSerializerOptions json, Type type)
    {
        try
        {
            if (!json.TryGetTypeInfo(type, out JsonTypeInfo? info)) return FromAttributes(type);
            return info.PolymorphismOptions is { } own
                ? new(info, own.TypeDiscriminatorPropertyName, [.. own.DerivedTypes])
                : null;
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
        {
            return null; // A base that is unfit for JSON does not keep its derived types from working.
        }
    }

    /// <summary>The discriminator of a value, as a string or an int; null if it has none.</summary>
    /// <exception cref="JsonException">The bytes are no JSON.</exception>
    public object? FindTag(ReadOnlySpan<byte> bytes, JsonSerializerOptions json)
    {
        JsonReaderOptions syntax = new()
        {
            AllowTrailingCommas = json.AllowTrailingCommas,
            CommentHandling = json.ReadCommentHandling,
            MaxDepth = json.MaxDepth,
        };
        Utf8JsonReader reader = new(bytes, syntax);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isTag = reader.ValueTextEquals(Discriminator);
            reader.Read();
            if (isTag) return reader.TokenType == JsonTokenType.Number ? reader.GetInt32() : reader.GetString();
            reader.Skip();
        }

        return null;
    }

    /// <summary>Null for an unknown tag.</summary>
    public Type? TypeOf(object tag)
    {
        foreach (JsonDerivedType member in Members)
            if (tag.Equals(member.TypeDiscriminator)) return member.DerivedType;
        return null;
    }

    private static TypeFamily? FromAttributes(Type type)
    {
        JsonDerivedType[] members = [.. type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false).Select(MemberOf)];
        if (members.Length == 0) return null;
        JsonPolymorphicAttribute? own = type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false);
        return new(null, own?.TypeDiscriminatorPropertyName ?? "$type", members);
    }

    private static JsonDerivedType MemberOf(JsonDerivedTypeAttribute attribute) => attribute.TypeDiscriminator switch
    {
        string text => new(attribute.DerivedType, text),
        int number => new(attribute.DerivedType, number),
        _ => new(attribute.DerivedType),
    };
}
