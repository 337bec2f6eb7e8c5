namespace Chronik.Schemas;

/// <summary>
/// A subschema as the compatibility rules see it. Each kind of restriction, such as a type or an enum, is one aspect of a node. As in
/// Confluent's registry, a node with several aspects counts as their allOf, and a list of types counts as their anyOf.
/// </summary>
/// <param name="Kind">A type, a keyword, "true", "false", or one of the constants.</param>
internal sealed record JsonSchemaShape(JsonSchemaNode Node, string Kind)
{
    private const string Several = "several keywords";
    private const string TypeList = "types";

    /// <summary>allOf, anyOf or oneOf; null for a shape without parts.</summary>
    public string? Combinator => Kind switch
    {
        Several => "allOf",
        TypeList => "anyOf",
        "allOf" or "anyOf" or "oneOf" => Kind,
        _ => null,
    };

    public string Family => Kind == "integer" ? "number" : Kind;

    public static JsonSchemaShape Of(JsonSchemaNode node) => Kinds(node).ToArray() switch
    {
        [] => new(node, "true"),
        [string only] => Aspect(node, only),
        _ => new(node, Several),
    };

    public IEnumerable<JsonSchemaShape> Parts() => Kind switch
    {
        Several => Kinds(Node).Select(kind => Aspect(Node, kind)),
        TypeList => Node.Types!.Select(type => new JsonSchemaShape(Node, type)),
        "allOf" => Node.AllOf!.Select(Of),
        "anyOf" => Node.AnyOf!.Select(Of),
        "oneOf" => Node.OneOf!.Select(Of),
        _ => [this],
    };

    public override string ToString() => Kind switch
    {
        Several => string.Join(" with ", Kinds(Node).Select(kind => new JsonSchemaShape(Node, kind))),
        TypeList => string.Join(" or ", Node.Types!),
        "true" => "any value",
        "false" => "no value",
        _ => Kind,
    };

    private static JsonSchemaShape Aspect(JsonSchemaNode node, string kind) => kind == "$ref" ? Of(node.Ref!) : new(node, kind);

    private static IEnumerable<string> Kinds(JsonSchemaNode node)
    {
        if (node.Verdict == false) yield return "false";
        if (node.Ref is not null) yield return "$ref";
        if (node.Types is not null) yield return node.HasTypeList ? TypeList : node.Types[0];
        // A keyword such as "properties" implies its type. That type is an aspect of its own, unless "type" names it already.
        if (node.Object is not null && Lacks("object")) yield return "object";
        if (node.Array is not null && Lacks("array")) yield return "array";
        if ((node.Pattern is not null || Limits(JsonSchemaMeasure.Length)) && Lacks("string")) yield return "string";
        if ((node.MultipleOf is not null || Limits(JsonSchemaMeasure.Value)) && Lacks("number") && Lacks("integer")) yield return "number";
        if (node.Enum is not null) yield return "enum";
        if (node.Const is not null) yield return "const";
        if (node.AllOf is not null) yield return "allOf";
        if (node.AnyOf is not null) yield return "anyOf";
        if (node.OneOf is not null) yield return "oneOf";
        if (node.Not is not null) yield return "not";
        if (node.If is not null || node.Then is not null || node.Else is not null) yield return "if";

        bool Lacks(string type) => node.Types?.Contains(type) != true;

        bool Limits(JsonSchemaMeasure measure) => node.Bounds.Any(entry => entry.Bound.Measure == measure);
    }
}
