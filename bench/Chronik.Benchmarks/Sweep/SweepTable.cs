using System.Globalization;
using System.Text.RegularExpressions;

namespace Chronik.Benchmarks;

/// <summary>The words before a call. bench/sweep/README.md explains them.</summary>
[Flags]
internal enum Marks
{
    None = 0,
    One = 1,
    All = 2,
    Sync = 4,
    Refused = 8,
    Long = 16,
    Ours = 32,
    Background = 64,
    Until = 128,
}

internal enum CallKind
{
    Kafka,
    Http,
    Command,
    Library,
}

/// <summary>One line of the table.</summary>
/// <param name="Place">Its file and line.</param>
/// <param name="Remark">The text after <c>#</c>, which tells the rows of one call apart.</param>
internal sealed record Step(string Place, Marks Marks, string Call, string Remark)
{
    public bool IsTimed => (Marks & (Marks.One | Marks.All)) != 0;

    public CallKind Kind { get; } = Call.Split(' ')[0] switch
    {
        "chronik" => CallKind.Command,
        "GET" or "POST" or "PUT" or "PATCH" or "DELETE" => CallKind.Http,
        string name => name.Contains('.') ? CallKind.Library : CallKind.Kafka,
    };

    public string Name => string.Join(' ', Call.Split(' ').Take(Kind switch { CallKind.Command => 5, CallKind.Http => 2, _ => 1 }))
        + (Remark.Length > 0 ? $": {Remark}" : "") + (Has(Marks.Refused) ? " (refused)" : "");

    public bool Has(Marks mark) => Marks.HasFlag(mark);
}

/// <summary>Steps that run in their order, again and again.</summary>
/// <param name="Head">Its first line if that is no step: <c>fill COUNT</c> or <c>bystander</c>.</param>
internal sealed record Story(string[] Head, Step[] Steps)
{
    public bool SuitsKafka => Steps.All(step => step.Kind == CallKind.Kafka && !step.Has(Marks.Ours));
}

/// <summary>The files of bench/sweep.</summary>
internal sealed partial class SweepTable
{
    public SweepTable(string folder)
    {
        foreach (string file in Directory.GetFiles(folder, "*.txt").Order(StringComparer.Ordinal))
        {
            string text = File.ReadAllText(file).ReplaceLineEndings("\n");
            foreach (Match block in Blocks().Matches(text))
            {
                Add([.. from line in Lines().Matches(block.Value)
                        let number = text.AsSpan(0, block.Index + line.Index).Count('\n') + 1
                        select ($"{Path.GetFileName(file)}:{number}", Spaces().Replace(line.Value, " "))]);
            }
        }
    }

    /// <summary>How many of each thing the usual cluster has.</summary>
    public Dictionary<string, int> Sizes { get; } = [];

    public List<Story> Stories { get; } = [];

    [GeneratedRegex(@"(.+\n)+")]
    private static partial Regex Blocks();

    [GeneratedRegex(@"^[^#\s].*(\n +.*)*", RegexOptions.Multiline)]
    private static partial Regex Lines();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    private static Step Parse((string Place, string Text) line)
    {
        string[] parts = line.Text.Split(" # ", 2);
        string[] words = parts[0].Split(' ');
        string[] marks = [.. words.TakeWhile(word => word != "chronik" && !char.IsUpper(word[0]))];
        Marks all = Marks.None;
        foreach (string word in marks.Except(["-"]))
        {
            if (!Enum.TryParse(word, ignoreCase: true, out Marks mark)) throw new FormatException($"{line.Place}: {word} is no mark");
            all |= mark;
        }

        return new Step(line.Place, all, string.Join(' ', words[marks.Length..]), parts.ElementAtOrDefault(1) ?? "");
    }

    private void Add((string Place, string Text)[] lines)
    {
        if (lines is []) return;
        string[] head = lines[0].Text.Split(' ');
        if (head[0] == "size")
        {
            foreach (string[] words in lines.Select(line => line.Text.Split(' ')))
                Sizes.Add(words[1], int.Parse(words[2], CultureInfo.InvariantCulture));
        }
        else
        {
            Stories.Add(head[0] is "fill" or "bystander" ? new(head, [.. lines[1..].Select(Parse)]) : new([], [.. lines.Select(Parse)]));
        }
    }
}
