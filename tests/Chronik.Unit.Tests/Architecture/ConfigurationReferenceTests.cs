using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

/// <summary>hocon/reference.conf is the only place that explains the keys; docs/reference/configuration.md is generated from it.</summary>
public sealed partial class ConfigurationReferenceTests
{
    private const string Reference = "hocon/reference.conf";
    private const string Page = "docs/reference/configuration.md";

    [Fact]
    public void Every_key_has_a_comment()
    {
        Repository.Empty(Keys().Where(k => k.Comment.Length == 0).Select(k => k.Name), "Keys without a comment:");
    }

    [Fact]
    public void A_limits_comment_explains_too_small_and_too_large_values()
    {
        IEnumerable<Key> silent = Keys().Where(k => k.Default.Length > 0 && char.IsAsciiDigit(k.Default[0]) && k.Name != "chronik.node-id")
            .Where(k => !TooSmallAndTooLarge().IsMatch(k.Comment));
        Repository.Empty(silent.Select(k => k.Name), "Keys that do not say both:");
    }

    [Fact]
    public void The_examples_name_only_keys_of_the_reference()
    {
        // The comment on chronik.broker names some of Kafka's own keys.
        HashSet<string> known = Keys().Select(k => k.Name).ToHashSet();
        string reference = Repository.Read(Reference);
        bool IsNamed(string key) =>
            key.StartsWith("chronik.broker.", StringComparison.Ordinal) && reference.Contains(key["chronik.broker.".Length..]);
        IEnumerable<string> wrong =
            from file in Repository.Files("hocon", ".conf")
            where file != Reference
            from key in Parse(file)
            where !known.Contains(key.Name) && !IsNamed(key.Name) && !key.Name.StartsWith("akka.", StringComparison.Ordinal)
            select $"{file}: {key.Name}";
        Repository.Empty(wrong, "Keys that do not exist:");
    }

    [Fact]
    public void The_configuration_page_matches_the_reference() => Repository.AssertGenerated(Page, MakePage());

    [Fact]
    public void The_configuration_page_has_each_heading_once() =>
        Assert.Distinct(Repository.Lines(Page).Where(line => line.StartsWith('#')));

    private static string MakePage()
    {
        StringBuilder page = new("""
            # Configuration

            A test writes this page from [hocon/reference.conf](../../hocon/reference.conf): change the texts there.

            You set keys in a [HOCON](https://github.com/lightbend/config/blob/main/HOCON.md) file (`--config FILE`), with
            `--set KEY=VALUE`, or with a short option such as `--data DIR` (`--help` lists them). The command line takes precedence. Keys
            below `akka` go to Akka.NET. Sizes are bytes, or for example `64 KiB`; durations for example `500 ms`, `10 s`, `5 m`.
            Keep secrets off the command line: `--set env:NAME` reads `KEY=VALUE` from the environment variable NAME.
            `--config` also takes the [`server.properties`](import.md#settings) of a Kafka broker.
            [Topic settings](topic-settings.md) have their own page.

            An unknown key or an invalid value ends the start with one line that names it, before anything on disk has changed.
            `chronik --check --config FILE` only checks: it exits with 0, or with 1 and that line. It does not notice that a port is in use,
            or that the data folder belongs to another node. Both the start and the check warn of security settings that have no effect.

            Files are UTF-8. Values with other characters than letters, digits, spaces and `-_./` need double quotes, for example
            `http = "127.0.0.1:9644"`. `${NAME}` inserts another key or an environment variable, `${?NAME}` one that may be missing, and
            `include "FILE"` another file, by its path from this one. A missing file is skipped, and `--check` names it; with
            `include required("FILE")` it is an error.


            """);
        foreach (IGrouping<string, Key> section in Keys().GroupBy(key => key.Section))
        {
            page.Append(null, $"## {section.Key}\n\n");
            if (section.First().SectionComment is { Length: > 0 } about) page.Append(null, $"{about}\n\n");
            foreach (Key key in section) page.Append(null, $"**`{key.Name}`** = `{key.Default}`\\\n{key.Comment}\n\n");
        }

        return page.ToString().TrimEnd() + "\n";
    }

    private static List<Key> Keys() => Parse(Reference);

    /// <summary>Reads the simple layout of our own files: one key or section a line, with comments above it.</summary>
    private static List<Key> Parse(string file)
    {
        List<Key> keys = new();
        Stack<(string Name, string Comment)> sections = new Stack<(string Name, string Comment)>([(string.Empty, string.Empty)]);
        string comment = string.Empty;
        foreach (string line in Repository.Lines(file).Select(l => l.Trim()))
        {
            if (line.StartsWith('#'))
            {
                string text = line.TrimStart('#').Trim();
                char separator = text.StartsWith("- ", StringComparison.Ordinal) ? '\n' : ' '; // An item of a list begins a line.
                comment = $"{comment}{separator}{text}".Trim();
            }
            else if (line.EndsWith('{'))
            {
                string name = line.TrimEnd('{').Trim();
                sections.Push((sections.Peek().Name.Length == 0 ? name : $"{sections.Peek().Name}.{name}", comment));
                comment = string.Empty;
            }
            else if (line == "}")
            {
                sections.Pop();
            }
            else if (Assignment().Match(line) is { Success: true } match)
            {
                (string? section, string? about) = sections.Peek();
                keys.Add(new Key($"{section}.{match.Groups[1].Value}", match.Groups[2].Value, comment, section, about));
                comment = string.Empty;
            }
            else
            {
                Assert.Equal(string.Empty, line);
                // A comment followed by an empty line belongs to the file.
                comment = string.Empty;
            }
        }

        return keys;
    }

    [GeneratedRegex("Too small: .*Too large: ")]
    private static partial Regex TooSmallAndTooLarge();

    [GeneratedRegex(@"^([a-z][a-z0-9.\-]*) = (.+)$")]
    private static partial Regex Assignment();

    private sealed record Key(string Name, string Default, string Comment, string Section, string SectionComment);
}
