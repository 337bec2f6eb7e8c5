using Chronik.Admin;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Puts a verdict into words.</summary>
internal static class LagWords
{
    private const string NoMoreMembers = "More members do not help.";

    /// <summary>Null if the group is fine.</summary>
    public static string? ReasonOf(LagVerdict verdict) => verdict switch
    {
        { Cause: LagCause.Rebalances, Storm: { } storm } => storm.StormInWords(),
        { Cause: LagCause.OfflinePartition } => $"{NameOf(verdict)} has had no leader that answers for {Time(verdict.Place.StillMs)}.",
        { Cause: LagCause.OpenTransaction, NeedsAttention: true } => OfTransaction(verdict, verdict.Transaction!),
        { NeedsAttention: true } => $"{SymptomOf(verdict)}{CauseOf(verdict)}",
        _ => SymptomOf(verdict),
    };

    /// <summary>What helps against the verdict's cause, whatever the condition is.</summary>
    public static string AdviceOf(LagVerdict verdict) => verdict.Cause switch
    {
        LagCause.NoConsumer => "Start its consumers, or delete the group if nobody needs it.",
        LagCause.Rebalances when verdict.Storm is not null => RebalanceRow.StormAdvice,
        LagCause.Rebalances => "See which member the others wait for. It is removed after max.poll.interval.ms.",
        LagCause.OfflinePartition => "Bring back the nodes that hold this partition.",
        LagCause.OpenTransaction =>
            "Consumers of committed records wait until it ends. Make its producer end it, or end it with chronik transaction abort.",
        LagCause.Quota => "Raise the quota, or let the group read less.",
        LagCause.HotPartition => $"Spread the records over more keys, or make the consumer faster. {NoMoreMembers}",
        LagCause.BlockedKey => "The records of a key run one after the other, so more workers do not help. The group's page names the key.",
        LagCause.SlowMember => "Read that member's log, and look at its machine.",
        LagCause.HangingMember => "A consumer may hang, or fail at one record again and again. Read its log, and open the next record.",
        LagCause.SlowGroup => AdviceIfSlow(verdict.IsShared, verdict.Place.ReaderPartitions > 1),
        _ => "Look for open transactions and for quotas, and read the consumers' logs.",
    };

    /// <summary>The next command; null if it is <c>chronik group describe</c>.</summary>
    public static string? CommandOf(LagVerdict verdict) => verdict.Cause switch
    {
        LagCause.OpenTransaction when verdict.Transaction is { StartedMs: null } => "chronik transaction list --hanging",
        LagCause.OpenTransaction => "chronik transaction list",
        LagCause.OfflinePartition => $"chronik topic describe {verdict.Topic}",
        LagCause.Quota => "chronik quota list",
        _ => null,
    };

    /// <param name="canSplit">True if a member reads several partitions, so that a new member could take one.</param>
    public static string AdviceIfSlow(bool isShared, bool canSplit)
    {
        if (isShared) return "Add workers, or make them faster.";
        return canSplit
            ? "Add members, up to one for each partition, or make them faster."
            : "Make the consumers faster. More members help only with more partitions.";
    }

    private static string? SymptomOf(LagVerdict verdict)
    {
        LagPlace place = verdict.Place;
        string name = NameOf(verdict);
        string records = Words.Count(place.Lag, "record");
        string needed = Time(place.TimeToConsumeMs() ?? 0);
        return verdict.Condition switch
        {
            LagCondition.Stuck => $"It has not moved in {name} for at least {Time(place.StillMs)}, with {records} waiting.",
            LagCondition.Stopped => $"No consumer is running, and {name} has {records} waiting.",
            LagCondition.Behind => $"It reads too slowly: it needs {needed} for the {records} waiting in {name}.",
            LagCondition.CatchingUp => $"It needs {needed} for the {records} waiting in {name}.",
            LagCondition.Watching => $"Old records wait in {name}. "
                + $"The group counts as stuck unless it moves within {Time(LagRules.StandstillMs - place.StillMs)}.",
            _ => null,
        };
    }

    private static string CauseOf(LagVerdict verdict) => verdict.Cause switch
    {
        LagCause.Rebalances => " A rebalance has not ended.",
        LagCause.Quota => $" A quota throttles the client {ReaderOf(verdict)}.",
        LagCause.HotPartition => " This partition is hot: it gets far more records than the others.",
        LagCause.BlockedKey => " Records wait for an earlier one with the same key.",
        LagCause.SlowMember => $" The client {ReaderOf(verdict)} reads it, and is slower than the other members.",
        LagCause.Unknown => " The cause is unknown.",
        _ => "",
    };

    private static string OfTransaction(LagVerdict verdict, HoldingTransaction open)
    {
        string subject = open.Id is null ? "A transaction" : $"The transaction {ClientText.Clean(open.Id)}";
        string client = open.Client is { } name ? $" of the client {name.ClientId} at {name.Host}" : "";
        string age = $"{(open.StartedMs is null ? "at least " : "")}{Time(verdict.TransactionAgeMs)}";
        return $"{subject}{client} has been open for {age}, and holds up {Words.Count(verdict.Place.Lag, "record")} in {NameOf(verdict)}.";
    }

    private static string ReaderOf(LagVerdict verdict) => $"{verdict.Place.Reader?.ClientId} at {verdict.Place.Reader?.Host}";

    private static string NameOf(LagVerdict verdict) => $"{verdict.Topic}-{verdict.Place.Partition}";

    private static string Time(double ms) => Words.Duration(TimeSpan.FromSeconds(Math.Min(ms / 1000, int.MaxValue)));
}
