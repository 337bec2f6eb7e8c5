using System.Text;

namespace Chronik.Schemas;

/// <summary>Indents .proto text, lays out the values of options, and keeps the text within the size of a schema.</summary>
internal sealed class ProtoLayout
{
    private readonly StringBuilder _text = new();
    private int _bytes;
    private int _indent;

    public static string Quote(string text) => $"\"{ProtoTokens.Escape(Encoding.UTF8.GetBytes(text))}\"";

    public override string ToString() => _text.ToString();

    public void Add(string text)
    {
        _bytes += Encoding.UTF8.GetByteCount(text);
        if (_bytes > SchemaLimits.SchemaBytes)
            throw new SchemaException($"The schema's canonical text is larger than the limit of {SchemaLimits.SchemaBytes} bytes.");
        _text.Append(text);
    }

    public void Line(string text) => Add($"\n{new string(' ', _indent * 2)}{text}");

    public void Block(string open, Action content, string close = "}")
    {
        Add(open);
        int start = _text.Length;
        _indent++;
        content();
        _indent--;
        if (_text.Length == start) Add(close);
        else Line(close);
    }

    /// <summary>Prints items, with an empty line between them and what their block already has.</summary>
    public void Section<T>(IEnumerable<T> items, Action<T> print)
    {
        foreach ((int index, T item) in items.Index())
        {
            if (index == 0 && _text[^1] != '{') Add("\n");
            print(item);
        }
    }

    public void Statement(ProtoOption option)
    {
        Line("option ");
        Assignment(option);
        Add(";");
    }

    public void InBrackets(List<ProtoOption> options)
    {
        if (options.Count > 1) Lines(" [", options, Assignment, "]");
        if (options.Count != 1) return;
        Add(" [");
        Assignment(options[0]);
        Add("]");
    }

    private void Assignment(ProtoOption option)
    {
        Add($"{option.Name} = ");
        Value(option);
    }

    private void Value(ProtoOption option)
    {
        if (option.Fields is null) Add(option.Word ?? $"\"{ProtoTokens.Escape(option.Bytes!)}\"");
        else Lines("{", option.Fields.GroupBy(field => field.Name), Field, "}");
    }

    private void Field(IGrouping<string, ProtoOption> values)
    {
        Add(values.First().Extension is { } extension ? $"[{extension}]: " : $"{values.Key}: ");
        if (values.Count() == 1) Value(values.First());
        else Lines("[", values, Value, "]");
    }

    private void Lines<T>(string open, IEnumerable<T> items, Action<T> print, string close) => Block(open, () =>
    {
        foreach ((int index, T item) in items.Index())
        {
            if (index > 0) Add(",");
            Line("");
            print(item);
        }
    }, close);
}
