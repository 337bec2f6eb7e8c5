using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Schemas;
using DiffPlex.DiffBuilder;
using DiffPlex.DiffBuilder.Model;

namespace Chronik.Admin;

/// <param name="Mark">+ for an added line, - for a removed one, and a space for the others.</param>
internal sealed record SchemaLine(string Mark, string Text);

/// <summary>Lays schemas out for people, and compares their lines.</summary>
internal static class SchemaLines
{
    /// <summary>A comparison takes quadratic time at worst. Longer schemas are shown as replaced.</summary>
    private const int ComparedMax = 10_000;

    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        MaxDepth = SchemaLimits.Depth,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string LayOut(SchemaContent schema)
    {
        if (schema.Type == SchemaType.Protobuf) return schema.Text.TrimEnd();
        try
        {
            return JsonSerializer.Serialize(JsonSerializer.Deserialize<JsonElement>(schema.Text, Readable), Readable);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return schema.Text; // Another registry may have stored any text.
        }
    }

    public static IReadOnlyList<SchemaLine> Compare(SchemaContent old, SchemaContent next)
    {
        string before = LayOut(old);
        string after = LayOut(next);
        if (before == after) return [.. Marked(" ", after)];
        if (before.AsSpan().Count('\n') + after.AsSpan().Count('\n') > ComparedMax) return [.. Marked("-", before), .. Marked("+", after)];
        return [.. InlineDiffBuilder.Diff(before, after).Lines.Select(line => new SchemaLine(MarkOf(line.Type), line.Text))];
    }

    private static IEnumerable<SchemaLine> Marked(string mark, string text) => text.Split('\n').Select(line => new SchemaLine(mark, line));

    private static string MarkOf(ChangeType change) => change switch
    {
        ChangeType.Inserted => "+",
        ChangeType.Deleted => "-",
        _ => " ",
    };
}
