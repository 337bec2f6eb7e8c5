namespace Chronik.Schemas;

/// <summary>Applies the rules to all pairs of subschemas of a reader and a writer. An instance serves one comparison.</summary>
/// <remarks>
/// A shape is a subschema as the rules see it. For a pair of shapes, the rules yield findings: conflicts, and inner pairs that must be
/// compatible too. <c>CanRead</c> decides whether a pair is compatible; <c>Explain</c> visits the failed pairs again to report them.
/// </remarks>
internal sealed class JsonSchemaComparer(Comparison comparison)
{
    private readonly Dictionary<(JsonSchemaShape, JsonSchemaShape), bool> _verdicts = [];
    private readonly Stack<(JsonSchemaShape, JsonSchemaShape)> _assumed = [];
    private readonly HashSet<(JsonSchemaShape, JsonSchemaShape)> _explained = [];
    private readonly List<Incompatibility> _problems = [];

    public JsonSchemaBudget Budget { get; } = new("comparison", SchemaLimits.ComparisonSteps);

    public bool IsReaderNew => comparison.IsReaderNew;

    public IReadOnlyList<Incompatibility> Problems(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        Explain(new JsonSchemaPair(reader, writer, ""), "$");
        return _problems;
    }

    /// <remarks>A recursive schema meets a pair again inside itself. So a pair counts as compatible until a conflict shows.</remarks>
    public bool CanRead(JsonSchemaShape reader, JsonSchemaShape writer)
    {
        Budget.Spend(1);
        if (reader == writer) return true;
        if (!_verdicts.TryAdd((reader, writer), true)) return _verdicts[(reader, writer)];
        int assumedBefore = _assumed.Count;
        _assumed.Push((reader, writer));
        Budget.Enter();
        bool reads = Findings(reader, writer).All(Passes);
        Budget.Leave();
        if (reads) return true;

        // The pairs that passed in the meantime may have relied on this one.
        while (_assumed.Count > assumedBefore) _verdicts.Remove(_assumed.Pop());
        _verdicts[(reader, writer)] = false;
        return false;
    }

    private bool Passes(JsonSchemaFinding finding) => finding is JsonSchemaPair pair
        ? CanRead(pair.Reader, pair.Writer)
        : comparison.IsLenient && finding is JsonSchemaConflict { PassesIfLenient: true };

    private void Explain(JsonSchemaFinding finding, string parent)
    {
        if (Passes(finding)) return;
        string path = parent + JsonSchemaText.Excerpt(finding.Step);
        if (finding is JsonSchemaConflict conflict) _problems.Add(conflict.ToIncompatibility(path, comparison));
        if (finding is not JsonSchemaPair pair || !_explained.Add((pair.Reader, pair.Writer))) return;
        Budget.Enter();
        foreach (JsonSchemaFinding inner in Findings(pair.Reader, pair.Writer))
        {
            Explain(inner, path);
            if (_problems.Count == SchemaLimits.Problems) break;
        }

        Budget.Leave();
    }

    private IEnumerable<JsonSchemaFinding> Findings(JsonSchemaShape reader, JsonSchemaShape writer)
    {
        // The schema true accepts every value, and the schema false has no values to read.
        if (reader.Kind == "true" || writer.Kind == "false") return [];
        if (reader.Combinator is not null || writer.Combinator is not null)
            return new JsonSchemaCombinatorRules(this, reader, writer).Findings();
        if (reader.Family != writer.Family) return JsonSchemaValueRules.OtherType(reader, writer);
        JsonSchemaValueRules values = new(Budget, reader.Node, writer.Node);
        JsonSchemaMemberRules members = new(this);
        return reader.Family switch
        {
            "string" => values.CompareStrings(),
            "number" => values.CompareNumbers(reader.Kind, writer.Kind),
            "enum" => values.CompareEnums(reader.Node.Enum!, writer.Node.Enum!),
            "const" => values.CompareConstants(),
            "object" => values.CompareBounds(JsonSchemaMeasure.Properties)
                .Concat(members.CompareObjects(reader.Node.Object ?? JsonSchemaObject.Open, writer.Node.Object ?? JsonSchemaObject.Open)),
            "array" => values.CompareItemCounts()
                .Concat(members.CompareArrays(reader.Node.Array ?? JsonSchemaArray.Open, writer.Node.Array ?? JsonSchemaArray.Open)),
            "not" => Negations(reader.Node.Not!, writer.Node.Not!),
            _ => [],
        };
    }

    /// <summary>Under "not", the roles swap: the writer must forbid every value that the reader forbids.</summary>
    private IEnumerable<JsonSchemaFinding> Negations(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (CanRead(JsonSchemaShape.Of(writer), JsonSchemaShape.Of(reader))) yield break;
        yield return new JsonSchemaConflict(
            "NOT_TYPE_EXTENDED", "forbids some values", "allows them", JsonSchemaConflict.AdviceToKeep("\"not\""));
    }
}
