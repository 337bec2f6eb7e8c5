namespace Chronik.Client;

/// <summary>A call of the client has failed, after its own retries.</summary>
/// <param name="message">The cause, and what to do.</param>
/// <param name="innerException">The exception behind this one.</param>
public class ChronikException(string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>True if the same call may succeed later, for example when a broker is back.</summary>
    public bool IsTransient { get; init; }

    /// <summary>True if the record may be in the topic all the same. Sending it again can then write it twice.</summary>
    public bool MayBeWritten { get; init; }

    internal static ChronikException Of(Exception cause) => new(cause.Message, cause) { IsTransient = cause.IsRetriable() };
}
