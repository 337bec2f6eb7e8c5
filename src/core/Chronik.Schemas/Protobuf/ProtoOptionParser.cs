namespace Chronik.Schemas;

/// <summary>Reads options from .proto text. A list becomes repeated fields, and a.b = 1 becomes a = { b: 1 }.</summary>
internal sealed class ProtoOptionParser(ProtoTokens tokens)
{
    public bool TakeStatement(ProtoNode node)
    {
        if (!tokens.TryTake("option")) return false;
        node.Options.AddRange(Option(depth: 1));
        tokens.Expect(";");
        return true;
    }

    public List<ProtoOption> InBrackets()
    {
        List<ProtoOption> options = [];
        if (!tokens.TryTake("[")) return options;
        do options.AddRange(Option(depth: 1));
        while (tokens.TryTake(","));
        tokens.Expect("]");
        return options;
    }

    private List<ProtoOption> Option(int depth)
    {
        string name = Name("(", ")");
        if (tokens.TryTake(".")) return [new ProtoOption(name, Fields: Option(ProtoLimits.Deeper(depth)))];
        tokens.Expect("=");
        return Values(name, depth);
    }

    /// <summary>Reads a plain name, or an extension's name between the delimiters. The latter is always returned in parentheses.</summary>
    private string Name(string open, string close)
    {
        if (!tokens.TryTake(open)) return tokens.ReadName();
        string name = tokens.ReadDottedName();
        tokens.Expect(close);
        return $"({name})";
    }

    private List<ProtoOption> Values(string name, int depth)
    {
        if (!tokens.TryTake("[")) return [Value(name, depth)];
        List<ProtoOption> values = [];
        while (!tokens.TryTake("]"))
        {
            values.Add(Value(name, depth));
            if (tokens.Next != ']') tokens.Expect(",");
        }

        return values;
    }

    private ProtoOption Value(string name, int depth)
    {
        if (tokens.TryTake("{")) return new ProtoOption(name, Fields: Fields("}", ProtoLimits.Deeper(depth)));
        if (tokens.TryTake("<")) return new ProtoOption(name, Fields: Fields(">", ProtoLimits.Deeper(depth)));
        return tokens.Next is '"' or '\'' ? new ProtoOption(name, Bytes: tokens.ReadBytes()) : new ProtoOption(name, tokens.ReadWord());
    }

    private List<ProtoOption> Fields(string close, int depth)
    {
        List<ProtoOption> fields = [];
        while (!tokens.TryTake(close))
        {
            string name = Name("[", "]");
            tokens.TryTake(":");
            fields.AddRange(Values(name, depth));
            if (!tokens.TryTake(",")) tokens.TryTake(";");
        }

        return fields;
    }
}
