using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>One run of a command: its options, its terminal, and the cluster.</summary>
internal sealed class Session(ParseResult parsed, CommonOptions common, Terminal terminal, CancellationToken stop) : IDisposable
{
    private readonly bool _isConfirmed = common.Use.Read(parsed, common.Yes);
    private readonly List<string> _successes = [];
    private bool _hasResult;

    public Terminal Terminal => terminal;

    public CancellationToken Stop => stop;

    public TimeSpan Timeout { get; } = common.TimeoutOf(parsed);

    public SocketDialer Dialer { get; } = common.DialerOf(parsed, terminal.Errors);

    public KafkaCluster Cluster => field ??= new(Dialer, Timeout, stop);

    public bool IsJson { get; } = common.Use.Read(parsed, common.Json);

    /// <summary>True if the command line has -b or --profile.</summary>
    public bool NamesCluster => Has(common.Brokers) || Has(common.ProfileName);

    public T? Get<T>(Option<T> option) => common.Use.Read(parsed, option);

    /// <summary>True if the user has typed the option. A default value does not count.</summary>
    public bool Has(Option option) => parsed.GetResult(option) is { Implicit: false };

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Like <see cref="Terminal.ReadText"/>, but Ctrl-C ends the wait for typed input.</summary>
    public Task<string> ReadTextAsync(string file, int maxLength = int.MaxValue) =>
        Task.Run(() => terminal.ReadText(file, maxLength), stop).WaitAsync(stop);

    /// <summary>Prints a result as JSON or as a table.</summary>
    public void PrintResult<T>(T result, JsonTypeInfo<T> type, Func<T, Table> table)
    {
        _hasResult = true;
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
        if (!terminal.CanAsk || terminal.Source == CommandSource.Script || _isConfirmed) return;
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

    /// <summary>Reports success. With --json, the text waits for <see cref="PrintSuccessesAsJson"/>.</summary>
    public void PrintSuccess(string done)
    {
        if (IsJson) _successes.Add(done);
        else terminal.Text.WriteLine(TerminalText.EscapeKeepingLines(done));
    }

    /// <summary>Prints one document at the end of a command that has no other result.</summary>
    /// <param name="isDone">False if the command has failed after a part of its work.</param>
    public void PrintSuccessesAsJson(bool isDone)
    {
        if (_successes.Count > 0 && !_hasResult) terminal.Text.WriteLine(Outcome.ToJson(isDone, string.Join('\n', _successes)));
    }

    public void Dispose()
    {
        Cluster.Dispose();
        Dialer.Dispose();
    }
}
