using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>One run of a command: its options, its terminal, and the cluster.</summary>
internal sealed class Session(ParseResult parsed, CommonOptions common, Terminal terminal, CancellationToken stop) : IDisposable
{
    public Terminal Terminal => terminal;

    public CancellationToken Stop => stop;

    public TimeSpan Timeout { get; } = common.TimeoutOf(parsed);

    public SocketDialer Dialer { get; } = common.DialerOf(parsed, terminal.Errors);

    public KafkaCluster Cluster => field ??= new(Dialer, Timeout, stop);

    public bool IsJson { get; } = parsed.GetValue(common.Json);

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    /// <summary>True if the user has typed the option. A default value does not count.</summary>
    public bool Has(Option option) => parsed.GetResult(option) is { Implicit: false };

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Prints a result as JSON or as a table.</summary>
    public void PrintResult<T>(T result, JsonTypeInfo<T> type, Func<T, Table> table)
    {
        if (IsJson) terminal.Text.WriteLine(JsonSerializer.Serialize(result, type));
        else table(result).Write(terminal);
    }

    /// <summary>Creates a second session for the same command line, with its own connections and its own stop token.</summary>
    public Session Fork(CancellationToken end) => new(parsed, common, terminal, end);

    /// <summary>Tells the user something that is not a result. It appears after the results so far.</summary>
    public void PrintNote(string text)
    {
        terminal.Text.Flush();
        terminal.Errors.WriteLine($"chronik: {text}");
    }

    /// <summary>Asks a person before something is destroyed. The command needs <see cref="Runner.Yes"/>.</summary>
    /// <exception cref="CommandException">The person does not agree.</exception>
    public void Confirm(string question)
    {
        if (!terminal.CanAsk || terminal.Source == CommandSource.Script || parsed.GetValue(common.Yes)) return;
        string cluster = common.ProfileOf(parsed) is { } profile ? $" ({profile})" : "";
        string answer = terminal.Ask($"{question}{cluster} [y/N] ").Trim().ToUpperInvariant();
        if (answer is not ("Y" or "YES")) throw new CommandException("nothing is changed");
    }

    /// <summary>
    /// Asks only if a person has certainly typed the command. <see cref="Confirm"/> also asks if that is unknown, which could block a
    /// script that expects no question.
    /// </summary>
    public void ConfirmIfTyped(string question)
    {
        if (terminal.Source == CommandSource.Person) Confirm(question);
    }

    /// <summary>Reports success. With --json, prints nothing: programs use the exit code.</summary>
    public void PrintSuccess(string done)
    {
        if (!IsJson) terminal.Text.WriteLine(TerminalText.EscapeKeepingLines(done));
    }

    public void Dispose()
    {
        Cluster.Dispose();
        Dialer.Dispose();
    }
}
