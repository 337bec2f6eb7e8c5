using static Chronik.Schemas.JsonSchemaConflict;

namespace Chronik.Schemas;

/// <summary>The compatibility rules for a pair in which one side, or each, is an allOf, an anyOf or a oneOf.</summary>
internal sealed class JsonSchemaCombinatorRules(JsonSchemaComparer comparer, JsonSchemaShape reader, JsonSchemaShape writer)
{
    private readonly JsonSchemaShape[] _read = Parts(reader, comparer.Budget);
    private readonly JsonSchemaShape[] _written = Parts(writer, comparer.Budget);

    public IEnumerable<JsonSchemaFinding> Findings()
    {
        if (_read.Length == 1 && _written.Length == 1) return [new JsonSchemaPair(_read[0], _written[0])];
        if (reader.Combinator is null || writer.Combinator is null) return OneSided();
        if (reader.Combinator != writer.Combinator && !IsWiderCombinator()) return [Conflict("COMBINED_TYPE_CHANGED")];
        if (_read.Length > _written.Length && reader.Combinator == "allOf") return [Conflict("PRODUCT_TYPE_EXTENDED")];
        if (_read.Length < _written.Length && writer.Combinator != "allOf") return [Conflict("SUM_TYPE_NARROWED")];
        return Partners();
    }

    private static JsonSchemaShape[] Parts(JsonSchemaShape shape, JsonSchemaBudget budget)
    {
        JsonSchemaShape[] parts = [.. shape.Parts()];
        budget.Spend(parts.Length);

        // A part that is written twice counts once.
        return [.. parts.DistinctBy(part => (part.Kind, part.Node.Resource, part.Node.Fingerprint))];
    }

    private bool IsWiderCombinator() => (reader.Combinator, _read.Length, writer.Combinator, _written.Length)
        is ("anyOf", _, _, _) or ("oneOf", _, _, 1) or (_, 1, "allOf", _);

    private IEnumerable<JsonSchemaFinding> OneSided()
    {
        JsonSchemaPair[] pairs = [];
        if (reader.Combinator is "anyOf" or "oneOf") pairs = [.. _read.Select(part => new JsonSchemaPair(part, writer))];
        if (writer.Combinator is "allOf") pairs = [.. _written.Select(part => new JsonSchemaPair(reader, part))];
        if (pairs.Any(pair => comparer.Reads(pair.Reader, pair.Writer))) yield break;
        foreach (JsonSchemaConflict conflict in JsonSchemaValueRules.OtherType(reader, writer))
        {
            yield return conflict;
            if (pairs.FirstOrDefault(IsAlike) is { } cause) yield return cause;
        }
    }

    /// <summary>Each part of the side with fewer parts needs a compatible partner of its own.</summary>
    private IEnumerable<JsonSchemaFinding> Partners()
    {
        int fewer = Math.Min(_read.Length, _written.Length);
        JsonSchemaMatching matching = new(Math.Max(_read.Length, _written.Length), Fits, comparer.Budget);
        for (int part = 0; part < fewer; part++)
        {
            if (matching.TryAdd(part)) continue;
            yield return new JsonSchemaConflict("COMBINED_TYPE_SUBSCHEMAS_CHANGED",
                $"has {reader}", "has parts that do not all fit it", "Change each part only in compatible ways.");

            // The likeliest partner shows which field is the cause.
            if (matching.Free().Select(partner => Pair(part, partner)).FirstOrDefault(IsAlike) is { } cause) yield return cause;
            yield break;
        }
    }

    private static bool IsAlike(JsonSchemaPair pair) => pair.Reader.Family == pair.Writer.Family;

    private JsonSchemaPair Pair(int part, int partner) =>
        _read.Length < _written.Length ? new(_read[part], _written[partner]) : new(_read[partner], _written[part]);

    private bool Fits(int part, int partner)
    {
        JsonSchemaPair pair = Pair(part, partner);
        return comparer.Reads(pair.Reader, pair.Writer);
    }

    private JsonSchemaConflict Conflict(string rule) =>
        new(rule, $"has {reader} (parts: {_read.Length})", $"has {writer} (parts: {_written.Length})", Keep("the combination"));
}
