using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>A base type, with the derived types that its discriminator names. The value of a discriminator is called a tag.</summary>
internal sealed record TypeFamily(Type Root, string Discriminator, JsonDerivedType[] Members, bool IsInferred = false)
{
    public const string DefaultDiscriminator = "$type";

    /// <summary>The family that the application has declared for this base; null if there is none.</summary>
    /// <param name="plain">The application's options, without the changes of <see cref="JsonContracts"/>.</param>
    public static TypeFamily? Declared(JsonSerializerOptions plain, Type root)
    {
        JsonPolymorphismOptions? declared = JsonTypes.Find(plain, root) is { } info ? info.PolymorphismOptions : FromAttributes(root);
        return declared is null ? null : new(root, declared.TypeDiscriminatorPropertyName, [.. declared.DerivedTypes.Select(Tagged)]);

        // No reader could recognize a derived type without a tag.
        JsonDerivedType Tagged(JsonDerivedType one) =>
            one.TypeDiscriminator is null && one.DerivedType != root && JsonTypes.Find(plain, one.DerivedType) is { } derived
            && JsonTypes.IsObject(derived) ? new(one.DerivedType, NameOf(one.DerivedType)) : one;
    }

    public static TypeFamily[] DeclaredAbove(JsonSerializerOptions plain, Type type) =>
        [.. BaseTypes.Of(type).Select(root => Declared(plain, root)).OfType<TypeFamily>()];

    /// <summary>A family of those types that can have a tag. A type keeps the tag that it has in a declared family above.</summary>
    public static TypeFamily Infer(JsonSerializerOptions plain, Type root, IEnumerable<Type> types)
    {
        TypeFamily? above = DeclaredAbove(plain, root).FirstOrDefault();
        string discriminator = above?.Discriminator ?? DefaultDiscriminator;
        IEnumerable<JsonDerivedType> members = types.Distinct()
            .Where(one => JsonTypes.Find(plain, one) is { } info && JsonTypes.IsObject(info)
                && info.Properties.All(property => property.Name != discriminator))
            .Select(one => MemberOf(one, above?.TagOf(one) ?? NameOf(one)));
        return new(root, discriminator, [.. members.DistinctBy(one => one.TypeDiscriminator)], IsInferred: true);
    }

    /// <summary>The simple name of a type, or its full name if a relative has the same simple one.</summary>
    public static string NameOf(Type type)
    {
        if (type.IsGenericType) return $"{type.Name.Split('`')[0]}({string.Join(",", type.GenericTypeArguments.Select(NameOf))})";
        bool hasTwin = BaseTypes.Of(type).SelectMany(root => BaseTypes.Below(root, type.Assembly))
            .Any(one => one != type && one.Name == type.Name);
        return hasTwin ? type.FullName! : type.Name;
    }

    /// <summary>Null for an unknown tag. A sender that knows a twin of a type writes its full name.</summary>
    public Type? TypeOf(object tag)
    {
        foreach (JsonDerivedType member in Members)
            if (tag.Equals(member.TypeDiscriminator) || (IsInferred && tag.Equals(member.DerivedType.FullName))) return member.DerivedType;
        return null;
    }

    /// <summary>A string or an int; null if the type has no tag here.</summary>
    public object? TagOf(Type type) => Array.Find(Members, member => member.DerivedType == type).TypeDiscriminator;

    /// <summary>The brace and the tag with which a value of the type begins; null if it has no tag here.</summary>
    public byte[]? OpeningOf(Type type)
    {
        return TagOf(type) is { } tag ? Encoding.UTF8.GetBytes($"{{{Literal(Discriminator)}:{Literal(tag)}") : null;

        static string Literal(object tag) =>
            tag is string text ? $"\"{JsonEncodedText.Encode(text)}\"" : FormattableString.Invariant($"{tag}");
    }

    /// <summary>For generated metadata that has only the derived types.</summary>
    private static JsonPolymorphismOptions? FromAttributes(Type root)
    {
        JsonPolymorphismOptions options = new()
        {
            TypeDiscriminatorPropertyName = root.GetCustomAttribute<JsonPolymorphicAttribute>(false)?.TypeDiscriminatorPropertyName,
        };
        foreach (JsonDerivedTypeAttribute one in root.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false))
            options.DerivedTypes.Add(MemberOf(one.DerivedType, one.TypeDiscriminator));
        return options.DerivedTypes.Count == 0 ? null : options;
    }

    private static JsonDerivedType MemberOf(Type type, object? tag) => tag switch
    {
        string text => new(type, text),
        int number => new(type, number),
        _ => new(type),
    };
}
