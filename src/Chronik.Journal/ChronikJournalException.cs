using Chronik.Client;

namespace Chronik.Journal;

/// <summary>The journal or the snapshot store could not start, write or read. The message says why.</summary>
public sealed class ChronikJournalException : Exception
{
    internal ChronikJournalException(string message, Exception? cause = null)
        : base(TerminalText.Escape(message), cause) // Akka.Persistence logs this message, which may quote a record.
    {
    }

    /// <summary>True if another incarnation of the actor has written first.</summary>
    public bool IsConflict { get; internal init; }

    /// <summary>True if only temporary problems have used up the timeout.</summary>
    internal bool IsTimeout { get; init; }

    /// <summary>If a read has failed because an operator has deleted its records: the offset at which the topic now starts.</summary>
    internal long? TopicStart { get; init; }
}
