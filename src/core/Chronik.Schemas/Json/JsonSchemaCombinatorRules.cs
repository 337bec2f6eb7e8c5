using static Chronik.Schemas.JsonSchemaConflict;

namespace Chronik.Schemas;

/// <summary>The compatibility rules for a pair in which one side, or each, is an allOf, an anyOf or a oneOf.</summary>
/// <remarks>
/// These keywords are the combinators, and their subschemas are the parts. A finding is a conflict, or a pair of subschemas that the
/// comparer must check next. A pair that follows a conflict serves to show the user the cause.
/// </remarks>
internal sealed class JsonSchemaCombinatorRules(JsonSchemaComparer comparer, JsonSchemaShape reader, JsonSchemaShape writer)
{
    private readonly JsonSchemaShape[] _readerParts = Parts(reader, comparer.Budget);
    private readonly JsonSchemaShape[] _writerParts = Parts(writer, comparer.Budget);

    public IEnumerable<JsonSchemaFinding> Findings()
    {
        if (_readerParts.Length == 1 && _writerParts.Length == 1) return [new JsonSchemaPair(_readerParts[0], _writerParts[0])];
        if (reader.Combinator is null || writer.Combinator is null) return OneSided();
        if (reader.Combinator != writer.Combinator && !IsWiderCombinator()) return [Conflict("COMBINED_TYPE_CHANGED")];
        if (_readerParts.Length > _writerParts.Length && reader.Combinator == "allOf") return [Conflict("PRODUCT_TYPE_EXTENDED")];
        if (_readerParts.Length < _writerParts.Length && writer.Combinator != "allOf") return [Conflict("SUM_TYPE_NARROWED")];
        return MatchParts();
    }

    private static JsonSchemaShape[] Parts(JsonSchemaShape shape, JsonSchemaBudget budget)
    {
        JsonSchemaShape[] parts = [.. shape.Parts()];
        budget.Spend(parts.Length);

        // A part that is written twice counts once.
        return [.. parts.DistinctBy(part => (part.Kind, part.Node.Resource, part.Node.Fingerprint))];
    }

    private bool IsWiderCombinator() => reader.Combinator == "anyOf"
        || (reader.Combinator == "oneOf" && _writerParts.Length == 1)
        || (writer.Combinator == "allOf" && _readerParts.Length == 1);

    /// <summary>
    /// Only one side has a combinator. One compatible part of the reader's anyOf or oneOf, or of the writer's allOf, is enough.
    /// </summary>
    private IEnumerable<JsonSchemaFinding> OneSided()
    {
        JsonSchemaPair[] pairs = [];
        if (reader.Combinator is "anyOf" or "oneOf") pairs = [.. _readerParts.Select(part => new JsonSchemaPair(part, writer))];
        if (writer.Combinator is "allOf") pairs = [.. _writerParts.Select(part => new JsonSchemaPair(reader, part))];
        if (pairs.Any(pair => comparer.CanRead(pair.Reader, pair.Writer))) yield break;
        foreach (JsonSchemaConflict conflict in JsonSchemaValueRules.OtherType(reader, writer))
        {
            yield return conflict;
            if (pairs.FirstOrDefault(IsAlike) is { } cause) yield return cause;
        }
    }

    /// <summary>Each part of the side with fewer parts needs a compatible partner of its own.</summary>
    private IEnumerable<JsonSchemaFinding> MatchParts()
    {
        int smallerCount = Math.Min(_readerParts.Length, _writerParts.Length);
        JsonSchemaMatching matching = new(Math.Max(_readerParts.Length, _writerParts.Length), Fits, comparer.Budget);
        for (int part = 0; part < smallerCount; part++)
        {
            if (matching.TryAdd(part)) continue;
            yield return new JsonSchemaConflict("COMBINED_TYPE_SUBSCHEMAS_CHANGED",
                $"has {reader}", "has parts that do not all fit it", "Change each part only in compatible ways.");

            // The likeliest partner shows which field is the cause.
            if (matching.UnmatchedPartners().Select(partner => Pair(part, partner)).FirstOrDefault(IsAlike) is { } cause)
                yield return cause;
            yield break;
        }
    }

    private static bool IsAlike(JsonSchemaPair pair) => pair.Reader.Family == pair.Writer.Family;

    private JsonSchemaPair Pair(int part, int partner) => _readerParts.Length < _writerParts.Length
        ? new(_readerParts[part], _writerParts[partner])
        : new(_readerParts[partner], _writerParts[part]);

    private bool Fits(int part, int partner)
    {
        JsonSchemaPair pair = Pair(part, partner);
        return comparer.CanRead(pair.Reader, pair.Writer);
    }

    private JsonSchemaConflict Conflict(string rule) =>
        new(rule, $"has {reader} (parts: {_readerParts.Length})", $"has {writer} (parts: {_writerParts.Length})",
            AdviceToKeep("the combination"));
}
