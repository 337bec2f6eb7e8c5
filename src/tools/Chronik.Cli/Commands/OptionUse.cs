using System.Collections.Concurrent;
using System.CommandLine;
using System.CommandLine.Parsing;

namespace Chronik.Cli;

/// <summary>Records which options a command reads, so that it cannot ignore one silently. Thread-safe.</summary>
/// <remarks>Whether an option is read may depend on the command line, but not on the cluster's answers.</remarks>
internal sealed class OptionUse
{
    private readonly ConcurrentDictionary<Option, bool> _read = new();

    /// <summary>The options on the command line, before or after the command's name.</summary>
    public static IEnumerable<OptionResult> Typed(ParseResult parsed) => Misuse.SelfAndParents(parsed.CommandResult)
        .SelectMany(command => command.Children).OfType<OptionResult>().Where(given => !given.Implicit);

    public T? Read<T>(ParseResult parsed, Option<T> option)
    {
        _read[option] = true;
        return parsed.GetValue(option);
    }

    public bool WasRead(Option option) => _read.ContainsKey(option);

    /// <summary>Call this after the command. It refuses nothing, because scripts pass the same options to many commands.</summary>
    public void WarnOfUnread(ParseResult parsed, Terminal terminal)
    {
        foreach (OptionResult given in Typed(parsed).Where(one => !WasRead(one.Option)))
            terminal.Warn($"{given.Option.Name} has no effect in this call of {Misuse.NameOf(parsed.CommandResult)}");
    }
}
