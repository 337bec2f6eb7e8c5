namespace Chronik.EndToEnd.Tests.Days;

/// <summary>A line and the indented lines below it. Scripts and recordings consist of these.</summary>
internal sealed record Block(string Head, List<string> Lines)
{
    public static List<Block> Parse(string text)
    {
        List<Block> blocks = [];
        foreach (string line in text.Split('\n').Where(line => line.Trim() is not ("" or ['#', ..])))
        {
            if (line[0] == ' ') blocks[^1].Lines.Add(line.Trim());
            else blocks.Add(new Block(line.Trim(), []));
        }

        return blocks;
    }

    public override string ToString() => $"{Head}\n{string.Concat(Lines.Select(line => $"  {line}\n"))}";
}
