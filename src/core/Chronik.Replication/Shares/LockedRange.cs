using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Neighbouring records that are in the same state in <see cref="RecordLocks"/>.</summary>
internal readonly record struct LockedRange(KafkaOffset First, KafkaOffset Next) : IOffsetRange
{
    public short Deliveries { get; init; }

    public bool IsFinished { get; init; }

    /// <summary>Why these records wait for a dead letter; none if they do not.</summary>
    public ShareDeath Death { get; init; }

    /// <inheritdoc cref="ShareRange.Exception"/>
    public string? Exception { get; init; }

    /// <summary>True if the records were given up without a letter, and are not counted yet.</summary>
    public bool IsDropped { get; init; }

    /// <summary>Null if no member holds these records.</summary>
    public ShareMember? Holder { get; init; }

    /// <summary>Carries the records to their holder; null if the holder has answered for them.</summary>
    public PendingResponse? Response { get; init; }

    /// <summary>The progress of <see cref="Response"/> when the lock began, or was last extended.</summary>
    public long SeenProgress { get; init; }

    /// <summary>When the holder's lock ends; without a holder, when the pause does. 0 for neither.</summary>
    public long LockedUntilMs { get; init; }

    /// <summary>True if the state has changed, and is not proposed to the log yet.</summary>
    public bool IsUnwritten { get; init; }

    public bool IsFree => Holder is null && LockedUntilMs == 0 && !IsFinished && Death == ShareDeath.None;

    /// <summary>True if an earlier leader gave the lock, and its member has not come to this one yet.</summary>
    public bool IsInherited => ReferenceEquals(Holder, ShareMember.OfEarlierLeader);

    /// <summary>An inherited lock has no end until the leader knows the group's settings.</summary>
    public static LockedRange Of(ShareRange range) => new(range.First, range.Next)
    {
        Deliveries = range.Deliveries,
        IsFinished = range.IsFinished,
        Death = range.Death,
        Exception = range.Exception,
        Holder = range.IsLocked ? ShareMember.OfEarlierLeader : null,
        LockedUntilMs = range.IsLocked ? long.MaxValue : 0,
    };

    public ShareRange ToWritten() =>
        new(First, Next, Deliveries, IsFinished) { Death = Death, Exception = Exception, IsLocked = Holder is { KeepsLocks: true } };

    /// <summary>
    /// True if a member may answer for these records. On another connection or leader, it proves that with the number of its delivery:
    /// the number would be higher if anyone had got the records since.
    /// </summary>
    public bool BelongsTo(ShareMember member, short delivery)
    {
        if (delivery <= 0) return Holder == member;
        if (delivery != Deliveries || IsFinished || Death != ShareDeath.None) return false;
        return Holder is null || IsInherited || Holder.Id == member.Id;
    }

    public LockedRange Lock(ShareMember member, long untilMs, PendingResponse? response = null)
    {
        bool isNewToLog = Holder is null && member.KeepsLocks;
        return this with { Holder = member, Response = response, LockedUntilMs = untilMs, IsUnwritten = IsUnwritten || isNewToLog };
    }

    public LockedRange Finish() => new(First, Next) { IsFinished = true, IsUnwritten = true };

    public LockedRange Drop() => Finish() with { IsDropped = true };

    public LockedRange Fail(ShareTerms terms, ShareDeath death, string? exception) => terms.HasDeadLetters
        ? new(First, Next) { Deliveries = Deliveries, Death = death, Exception = exception, IsUnwritten = true }
        : Drop();

    /// <summary>Frees the records as if the last delivery had not happened.</summary>
    public LockedRange Return() => new(First, Next) { Deliveries = (short)(Deliveries - 1), IsUnwritten = true };

    /// <param name="failedAtMs">When the pause begins; null for none.</param>
    public LockedRange GiveBack(ShareTerms terms, long? failedAtMs, string? exception = null) => Deliveries >= terms.MaxDeliveries
        ? Fail(terms, ShareDeath.Exhausted, exception)
        : Unlock(terms, failedAtMs);

    /// <summary>
    /// Takes the records from a holder that has not answered. A delivery that was not sent does not count. This leader cannot know whether
    /// an earlier leader has sent its delivery, so that one is never the last.
    /// </summary>
    public LockedRange TakeBack(ShareTerms terms, long? failedAtMs)
    {
        if (Response is { IsSent: false }) return Return();
        return IsInherited ? Unlock(terms, failedAtMs) : GiveBack(terms, failedAtMs);
    }

    /// <summary>Starts the backoff before the next delivery, if the group has one.</summary>
    public LockedRange Pause(ShareTerms terms, long? fromMs)
    {
        if (fromMs is null) return this with { LockedUntilMs = 0 };
        long pauseMs = terms.PauseAfter(Deliveries);
        return this with { LockedUntilMs = pauseMs > 0 ? fromMs.Value + pauseMs : 0 };
    }

    private LockedRange Unlock(ShareTerms terms, long? failedAtMs) =>
        Pause(terms, failedAtMs) with { Holder = null, Response = null, SeenProgress = 0, IsUnwritten = true };
}
