namespace Chronik.Schemas;

/// <summary>Limits the nesting and the names of Protobuf schemas and data.</summary>
internal static class ProtoLimits
{
    /// <summary>Characters of a full name. Each use of a type repeats its full name in a descriptor.</summary>
    public const int NameLength = 512;

    public static readonly string TooDeep = $"The nesting is deeper than the limit of {SchemaLimits.Depth} levels.";
    public static readonly string NameTooLong = $"A full name or a number is longer than the limit of {NameLength} characters.";

    /// <summary>The next level of nesting.</summary>
    public static int Deeper(int depth) => depth < SchemaLimits.Depth ? depth + 1 : throw new SchemaException(TooDeep);

    /// <summary>Shortens a user's text for a message.</summary>
    public static string Excerpt(string text) => text.Length <= 100 ? text : $"{string.Concat(text.EnumerateRunes().Take(100))}…";
}
