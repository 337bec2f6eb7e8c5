using System.IO.Enumeration;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Days;

/// <summary>A command of a day's script, with the indented lines below it. docs/internals/long-tests.md has the notation.</summary>
internal sealed class Step
{
    private static readonly string[] Keywords = ["until", "only", "omit", "varies", "now", "corrects", "changelog"];

    // Texts for people may be reworded.
    private static readonly string[] Prose = ["*.message", "*.messages[*]", "*.meaning", "*.reason", "*.notes[*]"];

    private readonly ILookup<string, string> _rules;

    private Step(Block block)
    {
        Command = block.Head;
        if (block.Lines.Find(line => line.Split(' ', 2) is not [string keyword, _] || !Keywords.Contains(keyword)) is { } unknown)
            throw new FormatException($"{Command}: cannot read \"{unknown}\"");
        _rules = block.Lines.Select(line => line.Split(' ', 2)).ToLookup(words => words[0], words => words[1]);
        if (_rules.Contains("now") != (_rules.Contains("corrects") || _rules.Contains("changelog")))
            throw new FormatException($"{Command}: an allowed difference needs \"now\", and \"corrects\" or \"changelog\"");
        if (_rules["changelog"].FirstOrDefault(words => !NextRelease().Contains(words, StringComparison.Ordinal)) is { } missing)
            throw new FormatException($"{Command}: the first release in CHANGELOG.md does not say \"{missing}\"");
    }

    public string Command { get; }

    /// <summary>The command is repeated until its answer has these values.</summary>
    public Answer Awaited => Answer.Parse(_rules["until"]);

    /// <summary>The values that this build must give in place of the release's.</summary>
    public Answer Corrected => Answer.Parse(_rules["now"]);

    public static List<Step> Parse(string script) => [.. Block.Parse(script).Select(block => new Step(block))];

    /// <summary>The part of an answer that is the same in every run.</summary>
    public Answer StablePart(Answer answer) => new(answer.Values
        .Where(pair => IsKept(pair.Key))
        .ToDictionary(pair => pair.Key, pair => Matches(pair.Key, [.. Prose, .. Patterns("varies")]) ? TypeOf(pair.Value) : pair.Value));

    /// <summary>The first section of the changelog, on one line.</summary>
    private static string NextRelease() =>
        Regex.Replace(File.ReadAllText(Path.Combine(Shell.Repository, "CHANGELOG.md")).Split("\n## ")[1], @"\s+", " ");

    private static string TypeOf(string json) => json[0] switch
    {
        '"' => "a string",
        't' or 'f' => "a boolean",
        'n' => "null",
        _ => "a number",
    };

    private static bool Matches(string path, IEnumerable<string> patterns) =>
        patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, path, ignoreCase: false));

    private bool IsKept(string path) =>
        path == Answer.Code || (!Matches(path, Patterns("omit")) && (!_rules.Contains("only") || Matches(path, Patterns("only"))));

    private IEnumerable<string> Patterns(string keyword) => _rules[keyword].SelectMany(line => line.Split(' '));
}
