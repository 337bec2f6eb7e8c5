using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Chronik.Client;

/// <summary>
/// Finds members that Newtonsoft.Json or a data contract would rename or leave out. Records may exist in both forms, so the application
/// must say which one it means.
/// </summary>
internal static class ForeignAttributes
{
    private const string Newtonsoft = "Newtonsoft.Json.";
    private const string Contract = "System.Runtime.Serialization.";

    /// <summary>Null if both libraries agree on the type, or if an attribute of System.Text.Json decides.</summary>
    public static string? FaultOf(JsonTypeInfo info)
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            if (property is not { Get: not null, AttributeProvider: MemberInfo member } || StoredMember.IsIgnored(member)) continue;
            if (member.IsDefined(typeof(JsonPropertyNameAttribute)) || member.IsDefined(typeof(JsonIncludeAttribute))) continue;
            string name = $"{info.Type.Name}.{member.Name}";
            CustomAttributeData? listed = Find(member, Newtonsoft + "JsonProperty") ?? Find(member, Contract + "DataMember");
            bool needsListing = Find(member.DeclaringType!, Contract + "DataContract") is not null
                || ArgumentsOf(Find(member.DeclaringType!, Newtonsoft + "JsonObject"))
                    .Any(one => one is { ArgumentType.Name: "MemberSerialization", Value: 1 }); // OptIn
            if ((Find(member, Newtonsoft + "JsonIgnore") ?? Find(member, Contract + "IgnoreDataMember")) is not null
                || (needsListing && listed is null))
            {
                return $"{name} is left out only by another serializer's attributes. Add System.Text.Json's [JsonIgnore] or [JsonInclude].";
            }

            if (ArgumentsOf(listed).Select(one => one.Value).OfType<string>().FirstOrDefault() is { } other
                && !other.Equals(property.Name, StringComparison.OrdinalIgnoreCase))
            {
                return $"{name} is named {other} only for another serializer. Add [JsonPropertyName(\"{other}\")], or "
                    + $"[JsonPropertyName(\"{property.Name}\")] if your records have that name.";
            }
        }

        return null;
    }

    private static CustomAttributeData? Find(MemberInfo member, string attribute) =>
        member.CustomAttributes.FirstOrDefault(one => one.AttributeType.FullName == $"{attribute}Attribute");

    private static IEnumerable<CustomAttributeTypedArgument> ArgumentsOf(CustomAttributeData? attribute) =>
        attribute?.ConstructorArguments.Concat(attribute.NamedArguments.Select(one => one.TypedValue)) ?? [];
}
