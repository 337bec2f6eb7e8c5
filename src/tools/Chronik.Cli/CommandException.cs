using Chronik.Client;

namespace Chronik.Cli;

internal static class ExitCodes
{
    public const int Done = 0;

    /// <summary>Refused, or not answered.</summary>
    public const int Refused = 1;

    /// <summary>The command line is not understood.</summary>
    public const int Usage = 2;

    /// <summary>Not done in time, or not possible at the moment.</summary>
    public const int NotDone = 3;

    /// <summary>Ended by Ctrl-C.</summary>
    public const int Interrupted = 130;
}

/// <summary>A command has failed. The message says why, and what to do.</summary>
internal class CommandException(string message, int exitCode = ExitCodes.Refused) : ClientException(message)
{
    private int ExitCode { get; } = exitCode;

    /// <summary>The command line is not understood.</summary>
    public static CommandException Usage(string message) => new(message, ExitCodes.Usage);

    /// <summary>The exit code after a failure.</summary>
    public static int ExitCodeOf(Exception failure) => failure switch
    {
        CommandException command => command.ExitCode,
        ClientException { IsMisuse: true } => ExitCodes.Usage,
        _ => ExitCodes.Refused,
    };

    /// <summary>Throws if anything was refused, with one line for each refusal. Call this after the remaining work is done.</summary>
    public static void ThrowIfAny(IReadOnlyCollection<string> refusals)
    {
        if (refusals.Count > 0) throw new CommandException(string.Join("\nchronik: ", refusals));
    }
}
