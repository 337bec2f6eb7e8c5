using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>
/// Runs the import's commands from docs/migrate/from-kafka.md. Only the addresses and the password's input differ from the page.
/// </summary>
internal sealed partial class MigrationGuide(string folder, Side kafka, Side chronik, ITestOutputHelper output)
{
    public const string StreamsSection = "\n### Kafka Streams\n";

    private static readonly string Page = File.ReadAllText(Path.Combine(Shell.Repository, "docs/migrate/from-kafka.md"));

    private readonly string[] _commands = CommandsBetween("\n## Plan\n", "\n## What differs\n");
    private readonly HashSet<string> _used = [];

    public IEnumerable<string> UnusedIn(string section) => CommandsBetween(section, "\n#").Except(_used);

    public IEnumerable<string> UnusedOutside(string section) => _commands.Except(_used).Except(UnusedIn(section));

    /// <summary>Runs the page's command that has these words after "chronik".</summary>
    public Task<string> RunAsync(string words) => TypeAsync(Find(words));

    /// <inheritdoc cref="RunAsync"/>
    public Background Start(string words) => new("bash", "-c", Script(Find(words)));

    public async Task<string> RefusalAsync(string words)
    {
        string refusal = (await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync(words))).Message;
        output.WriteLine(refusal);
        return refusal;
    }

    /// <summary>Runs any command line with the page's profiles.</summary>
    public async Task<string> TypeAsync(string line)
    {
        output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} $ {line}");
        string printed = await Shell.RunAsync("bash", "-c", Script(line));
        output.WriteLine(printed);
        return printed;
    }

    private static string[] CommandsBetween(string heading, string next)
    {
        string steps = Page.Split(heading)[1].Split(next)[0];
        StringSplitOptions lines = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        return [.. Block().Matches(steps).SelectMany(block => block.Groups[1].Value.Split('\n', lines))];
    }

    [GeneratedRegex("```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();

    private string Find(string words)
    {
        string line = Assert.Single(_commands, one => one.StartsWith($"chronik {words}", StringComparison.Ordinal));
        _used.Add(line);
        return line.Replace("kafka1:9093", $"127.0.0.1:{kafka.SecurePort(1)}")
            .Replace("chronik1:9093", $"127.0.0.1:{chronik.SecurePort(1)}")
            .Replace("--user admin", "--user admin --password-file password");
    }

    /// <summary>With exec, a signal reaches the command, and not only its shell.</summary>
    private string Script(string line) =>
        $"cd '{folder}'; export CHRONIK_PROFILES=$PWD/profiles; chronik() {{ exec '{Shell.Chronik}' \"$@\" 2>&1; }}\n{line}";
}
