using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>How far a log is compacted on this node. Checkpoints store it.</summary>
/// <param name="CleanedTo">
/// Where the last pass ended. Below it each key has one record, and aborted transactions have none. The next pass reads new keys from here.
/// It may be in the middle of a batch if the key map was full. In a log that is not compacted, it is the offset after the last deletion
/// mark whose records are erased.
/// </param>
/// <param name="TombstonesTo">Tombstones and transaction markers below this offset may have been removed.</param>
/// <param name="Passes">
/// When a pass first reached an offset, oldest first. The tombstones below that offset stay for delete.retention.ms from then on.
/// </param>
internal sealed record CleaningState(KafkaOffset CleanedTo, KafkaOffset TombstonesTo, ImmutableArray<CleaningPassed> Passes)
{
    public static readonly CleaningState None = new(KafkaOffset.Zero, KafkaOffset.Zero, []);

    private const int StepsOfRetention = 32; // Passes remembered per retention time: a tombstone stays at most 1/32 longer.

    /// <summary>Compaction may have changed the log below this offset.</summary>
    internal KafkaOffset ChangedTo => CleanedTo > TombstonesTo ? CleanedTo : TombstonesTo;

    internal bool IsNone => CleanedTo == KafkaOffset.Zero && TombstonesTo == KafkaOffset.Zero && Passes.IsEmpty;

    /// <summary>Passes have reached all tombstones below this offset at least delete.retention.ms ago.</summary>
    public KafkaOffset RetainedTombstonesFrom(long nowMs, long deleteRetentionMs)
    {
        KafkaOffset from = KafkaOffset.Zero;
        foreach (CleaningPassed pass in Passes)
            if (nowMs - pass.AtMs >= deleteRetentionMs && pass.To > from) from = pass.To;
        return from;
    }

    /// <summary>
    /// A pass may remove tombstones below this offset: the lowest of the limit that all replicas allow, the end of the last pass, and the
    /// start of the tombstones that are still retained.
    /// </summary>
    internal KafkaOffset RemovableTombstonesTo(CleaningTerms terms)
    {
        KafkaOffset retainedFrom = RetainedTombstonesFrom(terms.NowMs, terms.DeleteRetentionMs);
        KafkaOffset to = terms.TombstonesTo < CleanedTo ? terms.TombstonesTo : CleanedTo;
        return retainedFrom < to ? retainedFrom : to;
    }

    /// <param name="to">Where the pass ended.</param>
    /// <param name="nowMs">When the pass began.</param>
    internal CleaningState AfterPass(KafkaOffset to, long nowMs, long deleteRetentionMs)
    {
        // Round up, so that passes in quick succession share an entry.
        long step = Math.Max(1, deleteRetentionMs / StepsOfRetention);
        long atMs = nowMs % step == 0 ? nowMs : nowMs - (nowMs % step) + step;
        ImmutableArray<CleaningPassed>.Builder passes = ImmutableArray.CreateBuilder<CleaningPassed>();
        KafkaOffset expiredTo = RetainedTombstonesFrom(nowMs, deleteRetentionMs);
        foreach (CleaningPassed pass in Passes)
            if (pass.To >= expiredTo && pass.AtMs < atMs) passes.Add(pass); // Of the expired passes, only the last one matters.
        KafkaOffset last = passes.Count > 0 ? passes[^1].To : KafkaOffset.Zero;
        KafkaOffset cleanedTo = to > CleanedTo ? to : CleanedTo;
        if (cleanedTo > last) passes.Add(new CleaningPassed(cleanedTo, atMs));
        // Limit the list to twice its usual length. The tombstones of a dropped entry wait as long as those of the next entry.
        while (passes.Count > StepsOfRetention * 2) passes.RemoveAt(0);
        return this with { CleanedTo = cleanedTo, Passes = passes.ToImmutable() };
    }
}

/// <summary>A pass reached this offset for the first time at this moment, in milliseconds since 1970.</summary>
internal readonly record struct CleaningPassed(KafkaOffset To, long AtMs);
