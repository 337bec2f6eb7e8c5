namespace Chronik.Server.Configuration;

/// <summary>
/// The configuration is wrong, or this machine cannot provide what it asks for. The message is one line that names the key and the value.
/// </summary>
public sealed class ChronikStartException : Exception
{
    /// <summary>Creates the exception.</summary>
    public ChronikStartException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>True if the command line begins with an unknown command.</summary>
    internal bool IsUnknownCommand { get; init; }
}
