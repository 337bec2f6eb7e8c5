using Chronik.Cli;

namespace Chronik.Server;

/// <summary>Accepts the first words that people know from other programs, such as <c>help topic</c> and <c>version</c>.</summary>
internal static class CommandWords
{
    /// <summary>Returns the command line in the form that the parsers know.</summary>
    public static string[] Normalize(string[] args) => args switch
    {
        ["help"] or ["help", "start" or "help" or "version" or "--help" or "-h"] or ["-?"] => ["--help"],
        ["help", var command, .. var rest] when IsCommand(command) => [command, .. rest, "--help"],
        ["help", var unknown, ..] when !unknown.StartsWith('-') => [unknown], // Refused, with a suggestion.
        ["version" or "-v"] => ["--version"],
        ["version", "--json"] => ["--version", "--json"],
        ["start"] => [],
        ["start", var option, ..] when option.StartsWith('-') => args[1..],
        ["--profile" or "-b" or "--brokers", _, var command, .. var rest] when DailyCommands.Has(command) =>
            [command, args[0], args[1], .. rest],
        _ => args,
    };

    private static bool IsCommand(string word) => word == BrokerCommand.TakeOver || DailyCommands.Has(word);
}
