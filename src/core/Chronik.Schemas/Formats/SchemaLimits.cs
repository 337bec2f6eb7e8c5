namespace Chronik.Schemas;

/// <summary>
/// Fixed limits, which keep the stack, the memory and the time of one request bounded. docs/reference/limits.md lists them.
/// </summary>
internal static class SchemaLimits
{
    /// <summary>Bytes of a schema's text.</summary>
    public const int SchemaBytes = 1 << 20;

    /// <summary>Items of a schema, see <see cref="ItemsOf"/>.</summary>
    public const int SchemaItems = 64_000;

    /// <summary>Items of metadata, and of a rule set. Each later version of a subject inherits and merges them.</summary>
    public const int ContractItems = 10_000;

    /// <summary>Levels of nesting in a schema, in data, and in a chain of references.</summary>
    public const int Depth = 100;

    /// <summary>Schemas that one schema refers to, directly or not.</summary>
    public const int References = 1_000;

    /// <summary>Pairs of types in the comparison of two schemas.</summary>
    public const int ComparisonSteps = 1_000_000;

    /// <summary>Incompatibilities that one comparison reports.</summary>
    public const int Problems = 20;

    /// <summary>Bytes of the JSON for one key or value.</summary>
    public const int DecodedBytes = 16 << 20;

    /// <summary>
    /// Estimates how many objects parsing a text allocates. A separator or an array counts as 1 item, and an opening brace as 4. The text's
    /// length is a poor measure: the two characters {} can take 600 bytes of memory.
    /// </summary>
    public static int ItemsOf(string text) => text.AsSpan().CountAny(",;[") + (4 * text.AsSpan().Count('{'));
}
