namespace Chronik.WebConsole;

/// <summary>Why a group lags in a partition.</summary>
internal enum LagCause
{
    Unknown,
    NoConsumer,
    OpenTransaction,
    Rebalances,
    OfflinePartition,
    Quota,
    HotPartition,
    BlockedKey,

    /// <summary>One member is slower than the others.</summary>
    SlowMember,
    HangingMember,

    /// <summary>The members read, but together too slowly.</summary>
    SlowGroup,
}

/// <summary>Finds the cause of a lag. A member is blamed only when the brokers have ruled out all other causes.</summary>
internal static class LagCauses
{
    /// <summary>Adds the cause to the verdict of <see cref="LagRules"/>. An open transaction also changes the condition.</summary>
    /// <param name="hold">Null if the partition's leader has not told.</param>
    /// <param name="state">The group's state.</param>
    public static LagVerdict Explain(LagVerdict verdict, Hold? hold, string state, long nowMs)
    {
        if (verdict.Condition == LagCondition.Stopped) return verdict with { Cause = LagCause.NoConsumer };
        if (hold?.Transaction is { } open && state != "Empty") return OfTransaction(verdict, open, nowMs);
        return verdict with { Cause = CauseOf(verdict, hold, state) };
    }

    private static LagCause CauseOf(LagVerdict verdict, Hold? hold, string state)
    {
        LagPlace place = verdict.Place;
        bool isStuck = verdict.Condition == LagCondition.Stuck;
        if (state is "PreparingRebalance" or "CompletingRebalance") return LagCause.Rebalances;
        if (hold is not { Transaction: null } || place.Reader is null) return LagCause.Unknown;
        if (hold.IsThrottled) return LagCause.Quota;
        if (place.IsBlocked) return LagCause.BlockedKey;
        if (isStuck) return LagCause.HangingMember;
        if (verdict.IsShared) return LagCause.SlowGroup;
        if (place.IsHot) return LagCause.HotPartition;
        return place.IsReaderSlow ? LagCause.SlowMember : LagCause.SlowGroup;
    }

    /// <summary>The group has read all that it can. So it is stuck if the transaction is old, and else has no trouble here.</summary>
    private static LagVerdict OfTransaction(LagVerdict verdict, HoldingTransaction open, long nowMs)
    {
        LagPlace place = verdict.Place;
        long recordAgeMs = verdict.AgeMs ?? 0;

        // A producer may set any timestamp, so a timestamp alone does not prove that a transaction is old.
        long ageMs = nowMs - open.StartedMs ?? Math.Max(place.WatchedMs, Math.Min(place.StillMs, recordAgeMs));
        bool holdsUp = Math.Min(ageMs, Math.Max(recordAgeMs, place.WatchedMs)) >= LagRules.TransactionMs;
        return verdict with
        {
            Condition = holdsUp ? LagCondition.Stuck : LagCondition.Fine,
            Cause = LagCause.OpenTransaction,
            Transaction = open,
            TransactionAgeMs = ageMs,
        };
    }
}
