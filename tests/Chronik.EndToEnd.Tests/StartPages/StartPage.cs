using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>Turns the blocks of a page into steps. The paragraph before a block says what a reader does with it.</summary>
internal static partial class StartPage
{
    public static string Read(string file) => File.ReadAllText(Path.Combine(Shell.Repository, file)).ReplaceLineEndings("\n");

    /// <exception cref="FormatException">A block is no step, so nothing would notice when it goes wrong.</exception>
    public static PageStep[] StepsOf(string page)
    {
        List<PageStep> steps = [];
        int end = 0;
        foreach (Match block in Block().Matches(page))
        {
            string paragraph = Prose(page[end..block.Index]).Trim().Split("\n\n")[^1].Replace('\n', ' ');
            steps.AddRange(StepsOf(paragraph, block.Groups["language"].Value, block.Groups["code"].Value));
            end = block.Index + block.Length;
        }

        Prose(page[end..]);
        return [.. steps];
    }

    private static IEnumerable<PageStep> StepsOf(string paragraph, string language, string code)
    {
        string[] lines = code.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return language switch
        {
            "sh" when LeaveRunning().IsMatch(paragraph) => [.. lines[..^1].Select(Run), new PageStep.Start(lines[^1])],
            "sh" => lines.Select(Run),
            "csharp" when Replace().Match(paragraph) is { Success: true } file => [new PageStep.Replace(file.Groups[1].Value, code)],
            "text" => [new PageStep.Expect(code.TrimEnd())],
            _ => throw new FormatException($"This block is neither sh, nor text, nor csharp after \"Replace `FILE`:\":\n{code}"),
        };

        PageStep Run(string line) => new PageStep.Run(line, IsEarly: AfterSeconds().IsMatch(paragraph));
    }

    private static string Prose(string text) =>
        OtherBlock().IsMatch(text) ? throw new FormatException($"Begin each block with ``` at the left margin:\n{text}") : text;

    [GeneratedRegex(@"^```(?<language>\w*)\n(?<code>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"```|~~~|\n\n(    |\t)")]
    private static partial Regex OtherBlock();

    [GeneratedRegex(@"\b[Ll]eave \w+ running\b")]
    private static partial Regex LeaveRunning();

    [GeneratedRegex(@"\b[Aa]fter \d+ s\b")]
    private static partial Regex AfterSeconds();

    [GeneratedRegex("Replace `([^`]+)`:$")]
    private static partial Regex Replace();
}
