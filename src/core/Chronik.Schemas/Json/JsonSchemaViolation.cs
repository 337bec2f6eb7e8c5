namespace Chronik.Schemas;

/// <summary>Why a value does not fit. The path grows on the way back to the root, so valid data pays nothing for it.</summary>
internal sealed class JsonSchemaViolation(string problem)
{
    private readonly Stack<string> _path = [];

    public int Depth => _path.Count;

    public JsonSchemaViolation In(string property) => Below("." + JsonSchemaText.Excerpt(property));

    public JsonSchemaViolation In(int index) => Below($"[{index}]");

    public override string ToString() => $"${string.Concat(_path)}: {problem}";

    private JsonSchemaViolation Below(string step)
    {
        _path.Push(step);
        return this;
    }
}
