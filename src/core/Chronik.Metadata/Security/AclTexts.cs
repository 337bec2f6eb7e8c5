using System.Text;

namespace Chronik.Metadata;

/// <summary>The names that Kafka's tools and logs have for the parts of a rule: <c>TRANSACTIONAL_ID</c>, <c>DENY</c>.</summary>
internal static class AclTexts
{
    public static string Text(this AclResourceType type) => Name(type);

    public static string Text(this AclPatternType type) => Name(type);

    public static string Text(this AclOperation operation) => Name(operation);

    public static string Text(this AclPermission permission) => Name(permission);

    private static string Name<T>(T value)
        where T : struct, Enum
    {
        if (!Enum.IsDefined(value)) return "UNKNOWN";
        StringBuilder text = new();
        foreach (char letter in value.ToString())
        {
            if (char.IsUpper(letter) && text.Length > 0) text.Append('_');
            text.Append(char.ToUpperInvariant(letter));
        }

        return text.ToString();
    }
}
