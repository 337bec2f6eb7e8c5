namespace Chronik.Schemas;

/// <summary>Reads options from .proto text. A list becomes repeated fields, and a.b = 1 becomes a = { b: 1 }.</summary>
internal sealed class ProtoOptionParser(ProtoTokens tokens)
{
    public bool TakeStatement(ProtoNode node)
    {
        if (!tokens.Take("option")) return false;
        node.Options.AddRange(Option(depth: 1));
        tokens.Expect(";");
        return true;
    }

    public List<ProtoOption> InBrackets()
    {
        List<ProtoOption> options = [];
        if (!tokens.Take("[")) return options;
        do options.AddRange(Option(depth: 1));
        while (tokens.Take(","));
        tokens.Expect("]");
        return options;
    }

    private List<ProtoOption> Option(int depth)
    {
        string name = Name("(", ")");
        if (tokens.Take(".")) return [new ProtoOption(name, Fields: Option(ProtoLimits.Deeper(depth)))];
        tokens.Expect("=");
        return Values(name, depth);
    }

    /// <summary>Reads a plain name, or an extension's name between the delimiters. The latter is always returned in parentheses.</summary>
    private string Name(string open, string close)
    {
        if (!tokens.Take(open)) return tokens.Name();
        string name = tokens.DottedName();
        tokens.Expect(close);
        return $"({name})";
    }

    private List<ProtoOption> Values(string name, int depth)
    {
        if (!tokens.Take("[")) return [Value(name, depth)];
        List<ProtoOption> values = [];
        while (!tokens.Take("]"))
        {
            values.Add(Value(name, depth));
            if (tokens.Next != ']') tokens.Expect(",");
        }

        return values;
    }

    private ProtoOption Value(string name, int depth)
    {
        if (tokens.Take("{")) return new ProtoOption(name, Fields: Fields("}", ProtoLimits.Deeper(depth)));
        if (tokens.Take("<")) return new ProtoOption(name, Fields: Fields(">", ProtoLimits.Deeper(depth)));
        return tokens.Next is '"' or '\'' ? new ProtoOption(name, Bytes: tokens.Bytes()) : new ProtoOption(name, tokens.Word());
    }

    private List<ProtoOption> Fields(string close, int depth)
    {
        List<ProtoOption> fields = [];
        while (!tokens.Take(close))
        {
            string name = Name("[", "]");
            tokens.Take(":");
            fields.AddRange(Values(name, depth));
            if (!tokens.Take(",")) tokens.Take(";");
        }

        return fields;
    }
}
