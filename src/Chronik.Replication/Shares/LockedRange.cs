using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Neighbouring records that are in the same state in <see cref="RecordLocks"/>.</summary>
internal readonly record struct LockedRange(KafkaOffset First, KafkaOffset Next)
{
    public short Deliveries { get; init; }

    public bool IsFinished { get; init; }

    /// <summary>Why these records wait for a dead letter; none if they do not.</summary>
    public ShareDeath Death { get; init; }

    /// <summary>Null if no member holds these records.</summary>
    public ShareMember? Holder { get; init; }

    /// <summary>When the holder's lock ends; without a holder, when the pause does. 0 for neither.</summary>
    public long LockedUntilMs { get; init; }

    /// <summary>True if the state has changed, and is not proposed to the log yet.</summary>
    public bool IsUnwritten { get; init; }

    public bool IsFree => Holder is null && LockedUntilMs == 0 && !IsFinished && Death == ShareDeath.None;

    public static LockedRange Of(ShareRange range) =>
        new(range.First, range.Next) { Deliveries = range.Deliveries, IsFinished = range.IsFinished, Death = range.Death };

    public ShareRange ToWritten() => new(First, Next, Deliveries, IsFinished) { Death = Death };

    public LockedRange Finish() => new(First, Next) { IsFinished = true, IsUnwritten = true };

    public LockedRange Fail(ShareTerms terms, ShareDeath death) =>
        terms.HasDeadLetters ? new(First, Next) { Deliveries = Deliveries, Death = death, IsUnwritten = true } : Finish();

    /// <param name="failedAtMs">When the pause begins; null for none.</param>
    public LockedRange GiveBack(ShareTerms terms, long? failedAtMs) => Deliveries >= terms.MaxDeliveries
        ? Fail(terms, ShareDeath.Exhausted)
        : Pause(terms, failedAtMs) with { Holder = null, IsUnwritten = true };

    /// <summary>Starts the backoff before the next delivery, if the group has one.</summary>
    public LockedRange Pause(ShareTerms terms, long? fromMs)
    {
        if (fromMs is null) return this with { LockedUntilMs = 0 };
        long pauseMs = terms.PauseAfter(Deliveries);
        return this with { LockedUntilMs = pauseMs > 0 ? fromMs.Value + pauseMs : 0 };
    }
}
