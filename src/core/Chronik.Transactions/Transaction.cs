using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Transactions;

/// <summary>A transactional id: its committed state and its current requests.</summary>
internal sealed class Transaction(string id)
{
    public string Id { get; } = id;

    /// <summary>The committed state; null before the first record.</summary>
    public TransactionImage? Image { get; set; }

    /// <summary>True while a change is being written to the log. The next decision waits for it.</summary>
    public bool IsWriting { get; set; }

    /// <summary>Requests that wait for this write, or for the end of the previous transaction, oldest first.</summary>
    public Queue<TransactionCall> Waiting { get; } = new();

    /// <summary>The log offset of the decision to commit or abort. The markers carry this offset as their sequence number.</summary>
    public long DecisionOffset { get; set; } = -1;

    /// <summary>The partitions that have not confirmed their markers.</summary>
    public SortedSet<TopicPartition> PendingMarkers { get; } = new(TransactionImage.Order);

    /// <summary>Markers and failed writes are not repeated before this time.</summary>
    public long RetryAtMs { get; set; }

    /// <summary>The id does not expire before this time.</summary>
    public long KeptToMs { get; set; }

    /// <summary>
    /// True if requests wait because a write has failed, or because a <see cref="CommitHold"/> pauses commits. They are served again at
    /// <see cref="RetryAtMs"/>.
    /// </summary>
    public bool WaitsForRetry => !IsWriting && Waiting.Count > 0 && RetryAtMs > 0 && Image is not { IsEnding: true };

    /// <summary>
    /// The time of the next timer: a request's deadline, a retry, the transaction's timeout or the id's expiry. <c>long.MaxValue</c> if no
    /// timer is needed.
    /// </summary>
    public long DueMs(TransactionLimits limits)
    {
        long due = Waiting.TryPeek(out TransactionCall? oldest) ? oldest.DeadlineMs : long.MaxValue;
        if (WaitsForRetry) due = Math.Min(due, RetryAtMs);
        if (Image is null || IsWriting) return due;
        if (Image.IsEnding) return Math.Min(due, RetryAtMs);
        long expiresAtMs = Image.Status == TransactionStatus.Ongoing
            ? Image.StartedAtMs + Image.TimeoutMs
            : Math.Max(Image.UpdatedAtMs + limits.IdExpirationMs, KeptToMs);
        return Math.Min(due, Math.Max(expiresAtMs, RetryAtMs));
    }
}

/// <summary>
/// A request to the coordinator. The token comes back with the answer. A withdrawn request that still waits has no effect.
/// </summary>
internal sealed record TransactionCall(object Token, IRequestMessage Message, short Version, long DeadlineMs, CancellationToken Withdrawn);
