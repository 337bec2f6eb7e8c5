using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Chooses the free records that a member gets in one fetch.</summary>
/// <remarks>
/// Records that come back again and again are suspicious: one of them may make the members fail. So from half the delivery limit on, each
/// attempt gets half as many of them, and nothing else. The last attempt gets a single record, so the others survive the bad one.
/// </remarks>
/// <param name="isExact">True if the member must not get more than <c>maxRecords</c>. Otherwise it gets whole batches.</param>
/// <param name="order">Null for a group without order.</param>
internal struct RecordChoice(ShareTerms terms, int maxRecords, bool isExact, KeyOrder? order)
{
    private long _count;

    /// <summary>In order, with the numbers of the new deliveries. Batches without records are among them, as finished.</summary>
    public List<ShareRange> Ranges { get; } = [];

    public readonly bool IsFull => _count >= maxRecords;

    /// <param name="parts">From the first one that overlaps the batch.</param>
    /// <returns>False if the member gets nothing else.</returns>
    public bool TryAdd(in FoundBatch batch, ReadOnlySpan<LockedRange> parts)
    {
        if (!batch.HasRecords)
        {
            Ranges.Add(new ShareRange(batch.First, batch.Next, 0, IsFinished: true));
            return true;
        }

        foreach (LockedRange part in parts)
        {
            if (part.First >= batch.Next) break;
            if (!part.IsFree) continue;
            KafkaOffset first = part.First > batch.First ? part.First : batch.First;
            if (!TryAddDue(first, part.Next < batch.Next ? part.Next : batch.Next, part.Deliveries)) return false;
        }

        return true;
    }

    private bool TryAddDue(KafkaOffset first, KafkaOffset next, short deliveredBefore)
    {
        while (first < next)
        {
            (KafkaOffset dueFirst, KafkaOffset dueNext) = order?.FirstDue(first, next) ?? (first, next);
            if (dueFirst == dueNext) break;
            if (!TryAdd(dueFirst, dueNext - dueFirst, deliveredBefore)) return false;
            first = dueNext;
        }

        return true;
    }

    private bool TryAdd(KafkaOffset first, long records, short deliveredBefore)
    {
        short deliveries = (short)(deliveredBefore + 1);
        bool isSuspicious = deliveredBefore > 0 && deliveries > terms.MaxDeliveries / 2;
        if (isSuspicious && _count > 0) return false;
        if (isSuspicious) records = deliveries >= terms.MaxDeliveries ? 1 : (records + 1) / 2;
        if (isExact) records = Math.Min(records, maxRecords - _count);
        if (records == 0) return false;
        Ranges.Add(new ShareRange(first, first + records, deliveries, IsFinished: false));
        _count += records;
        return !isSuspicious;
    }
}
