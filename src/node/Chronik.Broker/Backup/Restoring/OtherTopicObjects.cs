using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>The objects of another topic of this cluster. The restored topic gets its own, as the originals will be deleted.</summary>
/// <param name="target">The restored partition.</param>
internal sealed class OtherTopicObjects(
    IObjectStore store, PartitionId id, RestoredPartition plan, PartitionId target, CancellationToken cancellation)
    : SourceObjects(store, id, plan, cancellation)
{
    /// <summary>
    /// Is added to each producer id in the restored batches. A running producer begins the new topic with sequence 0. If the restored
    /// batches had its id, its first batch could be taken for a duplicate.
    /// </summary>
    private const long ProducerIdShift = 1L << 52;

    /// <summary>Copies the ranges' objects to the restored partition's folder in the store.</summary>
    public override KafkaOffset LeaveInStore(IReadOnlyList<RemoteRange> ranges, int requests)
    {
        (bool[] isCopied, ExceptionDispatchInfo? failure) = ConcurrentRequests.SelectUntilFailure(ranges, requests, TryCopy);
        if (isCopied.Length == 0) failure!.Throw(); // A later failure is met again by the next call.
        foreach (RemoteRange gone in ranges.Take(isCopied.Length).Where((_, index) => !isCopied[index])) CopyFromStandIns(gone);
        return ranges[isCopied.Length - 1].Next;
    }

    /// <summary>An earlier leader may have copied objects that the other topic has deleted since.</summary>
    public override (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced(int requests)
    {
        if (Plan.LocalStart is null) return base.FindReferenced(requests);
        HashSet<RemoteRange> listed = [.. PartitionObjects.List(Store, target, Cancellation).Ranges];

        // A listing may lack the objects that were just written.
        IEnumerable<RemoteRange> unlisted = Plan.Chosen().Where(Plan.StaysInStore).Select(OwnRange)
            .Where(own => !listed.Contains(own) && Store.Exists(StoreKeys.Range(target, own), Cancellation));
        List<RemoteRange> copied = RemoteRanges.Choose(listed.Concat(unlisted));
        return (copied, copied.LastOrDefault().Next);
    }

    protected override RangeContent Adapt(RangeContent content)
    {
        for (Span<byte> rest = MemoryMarshal.AsMemory(content.Batches).Span; rest.Length > 0;)
        {
            RecordBatchView batch = new(rest);
            if (batch.ProducerId >= 0) RecordBatchStamp.SetProducer(rest[..(int)batch.Size], Shift(batch.ProducerId));
            rest = rest[(int)batch.Size..];
        }

        return new RangeContent(content.Batches, [.. content.Aborts.Select(abort => abort with { ProducerId = Shift(abort.ProducerId) })]);
    }

    /// <summary>The highest ids wrap around to the first one of the brokers, so that none becomes the id of a client.</summary>
    private static long Shift(long producerId) => producerId <= long.MaxValue - ProducerIdShift
        ? producerId + ProducerIdShift
        : DeliverySender.FirstProducerId + (producerId % ProducerIdShift);

    private bool TryCopy(RemoteRange range)
    {
        if (TryRead(range) is not { } content) return false;
        byte[] bytes = new byte[content.Batches.Length + RangeObject.FooterBytes(content.Aborts.Count)];
        content.Batches.CopyTo(bytes);
        RangeObject.Seal(bytes, target, OwnRange(range), content.Aborts);
        Store.TryCreate(StoreKeys.Range(target, OwnRange(range)), bytes, Cancellation);
        return true;
    }

    /// <summary>Without stand-ins for all its records, the range has expired, and leaves a gap.</summary>
    private void CopyFromStandIns(RemoteRange gone)
    {
        List<RangeContent> sources = [];
        for (KafkaOffset from = gone.First; from < gone.Next;)
        {
            if (ReadStandIn(gone, from) is not var (found, content)) return;
            sources.Add(content);
            from = found.Next;
        }

        if (RangeObject.Join(target, OwnRange(gone), sources) is var (bytes, _))
            Store.TryCreate(StoreKeys.Range(target, OwnRange(gone)), bytes, Cancellation);
    }

    private RemoteRange OwnRange(RemoteRange range) => range with { LogStart = Plan.Begin };
}
