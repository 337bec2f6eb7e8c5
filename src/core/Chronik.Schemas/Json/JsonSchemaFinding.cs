namespace Chronik.Schemas;

/// <summary>What a rule finds in a pair of schemas.</summary>
/// <param name="Step">What it adds to the path: .name, [0], or nothing.</param>
internal abstract record JsonSchemaFinding(string Step);

/// <summary>Subschemas that must be compatible too.</summary>
internal sealed record JsonSchemaPair(JsonSchemaShape Reader, JsonSchemaShape Writer, string Step = "") : JsonSchemaFinding(Step)
{
    public JsonSchemaPair(JsonSchemaNode reader, JsonSchemaNode writer, string step)
        : this(JsonSchemaShape.Of(reader), JsonSchemaShape.Of(writer), step)
    {
    }
}

/// <summary>A broken rule.</summary>
/// <param name="Reader">What the reader does, as a phrase: "requires this property".</param>
/// <param name="Writer">What the writer does instead: "does not".</param>
internal sealed record JsonSchemaConflict(string Rule, string Reader, string Writer, string Advice, string Step = "")
    : JsonSchemaFinding(Step)
{
    public bool PassesIfLenient { get; init; }

    public static string AdviceToKeep(string what) => $"Keep {what} as in the old schema.";

    public Incompatibility ToIncompatibility(string path, Comparison comparison)
    {
        string problem = $"Here {comparison.Reader} {Reader}, but {comparison.Writer} {Writer}.";
        string policy = PassesIfLenient ? """ Or set "compatibilityPolicy":"LENIENT" in the subject's config.""" : "";
        return new Incompatibility(Rule, path, problem, Advice + policy);
    }
}
