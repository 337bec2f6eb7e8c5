using static Chronik.Schemas.JsonSchemaConflict;

namespace Chronik.Schemas;

/// <summary>The compatibility rules for keywords without subschemas.</summary>
internal sealed class JsonSchemaValueRules(JsonSchemaBudget budget, JsonSchemaNode reader, JsonSchemaNode writer)
{
    public static IEnumerable<JsonSchemaConflict> OtherType(JsonSchemaShape reader, JsonSchemaShape writer)
    {
        // Kafka Connect writes its decimals as strings or as numbers, so their type may change.
        if (reader.Node.IsConnectBytes && writer.Node.IsConnectBytes) yield break;
        yield return new("TYPE_CHANGED", $"expects {reader}", $"has {writer}", "Keep the type, and use a new property for the other one.");
    }

    public IEnumerable<JsonSchemaConflict> CompareBounds(JsonSchemaMeasure measure)
    {
        foreach ((JsonSchemaBound bound, JsonSchemaNumber limit) in reader.Bounds.Where(entry => entry.Bound.Measure == measure))
        {
            JsonSchemaNumber? written = Array.Find(writer.Bounds, entry => entry.Bound == bound).Limit;
            if (written is not null && (written == limit || bound.Allows(written, limit))) continue;
            yield return Stricter(bound.Rule, bound.IsMaximum ? "DECREASED" : "INCREASED", bound.Keyword, limit, written);
        }
    }

    /// <remarks>Confluent's registry looks at contains only from draft 2019-09 on.</remarks>
    public IEnumerable<JsonSchemaConflict> CompareItemCounts() =>
        CompareBounds(JsonSchemaMeasure.Items)
            .Concat(reader.Resource.Draft < JsonSchemaDraft.Draft2019 ? [] : CompareBounds(JsonSchemaMeasure.Contains));

    public IEnumerable<JsonSchemaConflict> CompareStrings()
    {
        foreach (JsonSchemaConflict conflict in CompareBounds(JsonSchemaMeasure.Length)) yield return conflict;
        if (reader.Pattern is null || reader.Pattern.Text == writer.Pattern?.Text) yield break;
        yield return Stricter("PATTERN", "CHANGED", "pattern", reader.Pattern, writer.Pattern);
    }

    public IEnumerable<JsonSchemaConflict> CompareNumbers(string readerType, string writerType)
    {
        if ((readerType, writerType) is ("integer", "number"))
            yield return new("TYPE_NARROWED", "expects an integer", "allows any number", AdviceToKeep("the type"));
        foreach (JsonSchemaConflict conflict in CompareBounds(JsonSchemaMeasure.Value)) yield return conflict;
        if (reader.MultipleOf is not { } factor || writer.MultipleOf?.IsMultipleOf(factor, budget) == true) yield break;
        bool isExpanded = writer.MultipleOf is { } written && factor.IsMultipleOf(written, budget);
        yield return Stricter("MULTIPLE_OF", isExpanded ? "EXPANDED" : "CHANGED", "multipleOf", factor, writer.MultipleOf);
    }

    public IEnumerable<JsonSchemaConflict> CompareEnums(HashSet<string> read, HashSet<string> written)
    {
        if (FirstMissing(written, read, budget) is not { } value) yield break;
        string rule = FirstMissing(read, written, budget) is null ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED";
        yield return new(rule, $"lacks the value {value}", "allows it", AdviceToKeep("the values of enum"));
    }

    public IEnumerable<JsonSchemaConflict> CompareConstants()
    {
        if (reader.Const == writer.Const) return [];
        return [Stricter("ENUM_ARRAY", "CHANGED", "const", JsonSchemaText.Excerpt(reader.Const!), JsonSchemaText.Excerpt(writer.Const!))];
    }

    /// <summary>An excerpt of the first wanted text that is not present; null if all are.</summary>
    public static string? FirstMissing(HashSet<string> wanted, HashSet<string> present, JsonSchemaBudget budget)
    {
        foreach (string text in wanted)
        {
            budget.SpendOnText(text.Length);
            if (!present.Contains(text)) return JsonSchemaText.Excerpt(text);
        }

        return null;
    }

    private static JsonSchemaConflict Stricter(string rule, string change, string keyword, object read, object? written) =>
        new($"{rule}_{(written is null ? "ADDED" : change)}", $"has {keyword} {read}", $"has {written ?? "none"}", AdviceToKeep(keyword));
}
