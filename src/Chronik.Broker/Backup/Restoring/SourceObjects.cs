using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Broker.Backup;

/// <summary>
/// The objects from which a partition is restored. This base class reads the objects of another cluster. The restored log must not refer to
/// them, because that cluster may delete them. An object is called rewritten if it replaces older objects, as after compaction.
/// </summary>
/// <param name="id">The partition that the objects belong to.</param>
internal class SourceObjects(IObjectStore store, PartitionId id, RestoredPartition plan, CancellationToken cancellation)
{
    protected const string ReplaceOrDelete =
        "Put an intact copy in its place; or delete it, and the partition is restored without these records.";

    public RestoredPartition Plan => plan;

    /// <summary>
    /// True to fail if a planned object is gone because of a rewrite. A cluster that still runs does not know of this restore, and so keeps
    /// no replaced objects for it.
    /// </summary>
    public bool FailsIfRewritten { get; init; }

    protected IObjectStore Store => store;

    protected CancellationToken Cancellation => cancellation;

    protected virtual string AdviceOnDamage =>
        $"{ReplaceOrDelete} If the old topic still exists, first delete the new one: 'chronik cluster verify' shows a repair.";

    public string KeyOf(RemoteRange range) => StoreKeys.Range(id, range);

    /// <summary>
    /// Reads the object of a planned range, or another one with the same records or at least the later ones. The old cluster may have run
    /// on after the plan was made. It deletes an object whose upload was not confirmed, or whose leader was replaced, once another object
    /// has the same records. No other object can stand in for a rewritten one. Returns null if no object is found.
    /// </summary>
    /// <exception cref="InvalidDataException">The object is damaged.</exception>
    public (RemoteRange Range, RangeContent Content)? Read(RemoteRange planned, KafkaOffset from)
    {
        if (TryRead(planned) is { } content) return (planned, content);
        IEnumerable<RemoteRange> others = ListRanges().Where(other => !planned.IsRewritten && !other.IsRewritten)
            .Where(other => other.First < planned.Next && other.Next > from && other.Epoch.Value >= planned.Epoch.Value)
            .OrderBy(other => other.First.Value);
        foreach (RemoteRange other in others)
            if (TryRead(other) is { } same) return (other, same);
        if (!FailsIfRewritten || !IsReplacedByRewrite(planned)) return null;
        throw new InvalidDataException(
            $"{KeyOf(planned)} is gone, because its cluster has rewritten the partition meanwhile. Begin the restore again.");
    }

    /// <summary>Leaves a range in the store, where the restored log will refer to it. Returns how far the log can skip.</summary>
    public virtual KafkaOffset LeaveInStore(RemoteRange range) => new(plan.LocalStart!.Value);

    /// <summary>The ranges that the restored log refers to, and where copying continues.</summary>
    public virtual (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced() => ([], KafkaOffset.Zero);

    protected virtual RangeContent Open(byte[] bytes, RemoteRange range) => RangeObject.Open(bytes, id, range);

    protected List<RemoteRange> ListRanges() => [.. StoreKeys.RangesAmong(store.List(StoreKeys.Partition(id), cancellation), id)];

    protected bool StaysInStore(RemoteRange range) => range.Next.Value <= plan.LocalStart;

    protected RangeContent? TryRead(RemoteRange range)
    {
        try
        {
            return store.Read(KeyOf(range), cancellation) is { } bytes ? Open(bytes, range) : null;
        }
        catch (InvalidDataException damage)
        {
            throw new InvalidDataException($"{KeyOf(range)} in {store.Name} cannot be restored: {damage.Message}. {AdviceOnDamage}");
        }
    }

    private bool IsReplacedByRewrite(RemoteRange planned)
    {
        RangeList? newest = RangeList.Among(store.List(StoreKeys.Partition(id), cancellation), id).LastOrDefault();
        if (RangeList.TryRead(store, newest?.Object.Key, cancellation) is not { } listed) return false;
        IEnumerable<RemoteRange> overlapping = listed.Where(range => range.First < planned.Next && range.Next > planned.First);
        return overlapping.Any(range => range.IsRewritten && KeyOf(range) != KeyOf(planned));
    }
}

/// <summary>The partition's objects in the store that its new cluster has taken.</summary>
internal sealed class OwnObjects(IObjectStore store, PartitionId id, RestoredPartition plan, CancellationToken cancellation)
    : SourceObjects(store, id, plan, cancellation)
{
    protected override string AdviceOnDamage => ReplaceOrDelete;

    /// <summary>Without ranges, the end is the log's start and not 0, so that the objects before the start still get deleted.</summary>
    public override (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced()
    {
        List<RemoteRange> ranges = FindRemaining();
        return (ranges, ranges is [.., var last] ? last.Next : Plan.Begin);
    }

    /// <summary>The old cluster may have deleted objects since the plan was made, and a listing may not show that yet.</summary>
    private List<RemoteRange> FindRemaining()
    {
        List<RemoteRange> planned = [.. Plan.Chosen().Where(Plan.MayReference)];
        if (planned.All(IsAvailable)) return planned;
        int lastIrreplaceable = planned.FindLastIndex(range => range.IsRewritten || StaysInStore(range));
        List<RemoteRange> irreplaceable = [.. planned.Take(lastIrreplaceable + 1)];
        IEnumerable<RemoteRange> listed =
            ListRanges().Where(range => range.Next > Plan.Begin && Plan.MayReference(range) && !Plan.HasCutOff(range));
        return RemoteRanges.WithoutDeleted(RemoteRanges.ChooseKept(irreplaceable, planned.Union(listed).Where(IsAvailable)));
    }

    /// <summary>A range that is not downloaded always counts, so that the operator can put a missing object back.</summary>
    private bool IsAvailable(RemoteRange range) => StaysInStore(range) || Store.Exists(KeyOf(range), Cancellation);
}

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

    /// <summary>Copies the range's object to the restored partition's folder in the store.</summary>
    public override KafkaOffset LeaveInStore(RemoteRange range)
    {
        if (TryRead(range) is not { } content) return range.Next;
        byte[] bytes = new byte[content.Batches.Length + RangeObject.FooterBytes(content.Aborts.Count)];
        content.Batches.CopyTo(bytes);
        RemoteRange own = OwnRange(range);
        RangeObject.Seal(bytes, target, own, content.Aborts);
        Store.TryCreate(StoreKeys.Range(target, own), bytes, Cancellation);
        return range.Next;
    }

    /// <summary>An earlier leader may have copied objects that the other topic has deleted since.</summary>
    public override (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced()
    {
        if (Plan.LocalStart is null) return base.FindReferenced();
        HashSet<RemoteRange> listed = [.. StoreKeys.RangesAmong(Store.List(StoreKeys.Partition(target), Cancellation), target)];

        // A listing may lack the objects that were just written.
        IEnumerable<RemoteRange> unlisted = Plan.Chosen().Where(StaysInStore).Select(OwnRange)
            .Where(own => !listed.Contains(own) && Store.Exists(StoreKeys.Range(target, own), Cancellation));
        List<RemoteRange> copied = RemoteRanges.Choose(listed.Concat(unlisted));
        return (copied, copied.LastOrDefault().Next);
    }

    protected override RangeContent Open(byte[] bytes, RemoteRange range)
    {
        RangeContent content = base.Open(bytes, range);
        for (Span<byte> rest = bytes.AsSpan(0, content.Batches.Length); rest.Length > 0;)
        {
            RecordBatchView batch = new(rest);
            if (batch.ProducerId >= 0) RecordBatchStamp.SetProducer(rest[..(int)batch.Size], Shift(batch.ProducerId));
            rest = rest[(int)batch.Size..];
        }

        return new RangeContent(content.Batches, [.. content.Aborts.Select(abort => abort with { ProducerId = Shift(abort.ProducerId) })]);
    }

    /// <summary>The mask keeps the id from becoming negative if the sum overflows.</summary>
    private static long Shift(long producerId) => (producerId + ProducerIdShift) & long.MaxValue;

    private RemoteRange OwnRange(RemoteRange range) => range with { LogStart = Plan.Begin };
}
