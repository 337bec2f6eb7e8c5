using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Clients;

namespace Chronik.Cli;

/// <summary>The options that all commands share.</summary>
internal sealed class CommonOptions
{
    public const string BrokersVariable = "CHRONIK_BROKERS";
    private const string DefaultBrokers = "127.0.0.1:9092";
    private const double DefaultTimeout = 30;

    public Option<string> Brokers { get; } = new("--brokers", "-b")
    {
        Description = $"The brokers, separated by commas ({BrokersVariable}, or {DefaultBrokers})",
        HelpName = "HOST:PORT",
        Recursive = true,
    };

    public Option<string> Config { get; } = new("--command-config")
    {
        Description = ClientSecurity.Description,
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<bool> Json { get; } = new("--json") { Description = "JSON instead of text", Recursive = true };

    /// <summary>Only commands that ask have this option.</summary>
    public Option<bool> Yes { get; } = new("--yes", "-y") { Description = "Do not ask. Without a terminal, nothing is asked anyway" };

    public Option<double> Timeout { get; } = new("--timeout")
    {
        Description = "How long to wait for an answer",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => DefaultTimeout,
        CustomParser = ReadSeconds,
        Recursive = true,
    };

    /// <exception cref="CommandException">The file of --command-config cannot be used.</exception>
    public SocketDialer DialerOf(ParseResult parsed, TextWriter warnings) => new(
        parsed.GetValue(Brokers) ?? Environment.GetEnvironmentVariable(BrokersVariable) ?? DefaultBrokers, SecurityOf(parsed, warnings));

    /// <exception cref="CommandException">The file cannot be used.</exception>
    public ClientSecurity? SecurityOf(ParseResult parsed, TextWriter warnings)
    {
        try
        {
            return parsed.GetValue(Config) is { } file ? ClientSecurity.Read(file, warnings) : null;
        }
        catch (FormatException e)
        {
            throw new CommandException(e.Message, ExitCodes.Usage);
        }
    }

    public TimeSpan TimeoutOf(ParseResult parsed) => parsed.GetValue(Timeout) is > 0 and double seconds
        ? TimeSpan.FromSeconds(seconds)
        : throw new CommandException("--timeout 0: must be above 0", ExitCodes.Usage);

    /// <summary>Reads the value of --timeout.</summary>
    public static double ReadSeconds(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds) && seconds < 1e6)
            return seconds;
        given.AddError($"--timeout {text}: must be a number of seconds");
        return 0;
    }
}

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

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Prints a result as JSON or as a table.</summary>
    public void Show<T>(T result, JsonTypeInfo<T> type, Func<T, Table> table)
    {
        if (IsJson) terminal.Text.WriteLine(JsonSerializer.Serialize(result, type));
        else table(result).Write(terminal);
    }

    /// <summary>Asks a person before something is destroyed. The command needs <see cref="Runner.Yes"/>.</summary>
    /// <exception cref="CommandException">The person does not agree.</exception>
    public void Confirm(string question)
    {
        if (!terminal.CanAsk || parsed.GetValue(common.Yes)) return;
        if (terminal.Ask($"{question} [y/N] ").Trim().ToUpperInvariant() is not ("Y" or "YES")) throw new CommandException("nothing is changed");
    }

    /// <summary>Reports success. With --json, prints nothing: programs use the exit code.</summary>
    public void Say(string done)
    {
        if (!IsJson) terminal.Text.WriteLine(done);
    }

    public void Dispose()
    {
        Cluster.Dispose();
        Dialer.Dispose();
    }
}
