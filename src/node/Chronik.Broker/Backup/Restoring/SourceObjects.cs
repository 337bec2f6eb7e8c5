using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// The objects from which a partition is restored. This base class reads the objects of another cluster. The restored log must not refer to
/// them, because that cluster may delete them. An object is called rewritten if it replaces older objects, as after compaction.
/// One thread at a time may use it.
/// </summary>
/// <param name="id">The partition that the objects belong to.</param>
internal class SourceObjects(IObjectStore store, PartitionId id, RestoredPartition plan, CancellationToken cancellation)
{
    protected const string ReplaceOrDelete =
        "Put an intact copy in its place; or delete it, and the partition is restored without these records.";

    private PartitionObjects? _listing;
    private (RemoteRange Range, RangeContent Content)? _lastStandIn;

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
    /// Reads the object of a planned range, or a stand-in with the same records or at least the later ones. The old cluster may have run on
    /// after the plan was made, and deleted objects whose records others have. Returns null if no object is found.
    /// </summary>
    /// <exception cref="InvalidDataException">The object is damaged.</exception>
    public (RemoteRange Range, RangeContent Content)? Read(RemoteRange planned, KafkaOffset from) =>
        TryRead(planned) is { } content ? (planned, content) : ReadStandIn(planned, from);

    /// <summary>As <see cref="Read"/>, for a range whose own object is gone.</summary>
    public (RemoteRange Range, RangeContent Content)? ReadStandIn(RemoteRange planned, KafkaOffset from)
    {
        // A joined object stands in for up to a thousand ranges, and as many parts for one.
        if (_lastStandIn is { } last && last.Range.First <= from && StandIns.For(planned, from, [last.Range]).Any()) return last;
        _lastStandIn = null;
        if (_listing is not null && ReadAny(StandIns.For(planned, from, _listing.Ranges).Where(other => other.First <= from)) is { } known)
            return known;
        _listing = ListObjects();
        if (ReadAny(StandIns.For(planned, from, _listing.Ranges)) is { } found) return found;
        if (!FailsIfRewritten || !IsReplacedByRewrite(planned, _listing)) return null;
        throw new InvalidDataException(
            $"{KeyOf(planned)} is gone, because its cluster has rewritten the partition meanwhile. Begin the restore again.");
    }

    /// <summary>Reads exactly this object; null if it is gone. Thread-safe.</summary>
    /// <exception cref="InvalidDataException">The object is damaged.</exception>
    public RangeContent? TryRead(RemoteRange range)
    {
        try
        {
            return RangeObject.Read(store, id, range, cancellation) is { } content ? Adapt(content) : null;
        }
        catch (InvalidDataException damage)
        {
            bool isArchived = damage.InnerException is ObjectStoreException { IsArchived: true }; // It is intact, so it must stay.
            string advice = isArchived ? "" : $" {AdviceOnDamage}";
            throw new InvalidDataException($"{KeyOf(range)} in {store.Name} cannot be restored: {damage.Message}.{advice}");
        }
    }

    /// <summary>Frees the memory of the last stand-in. Call it at the end of a job.</summary>
    public void Forget() => _lastStandIn = null;

    /// <summary>Leaves ranges in the store, where the restored log will refer to them. Returns how far the log can skip.</summary>
    /// <param name="requests">How many requests may run at once.</param>
    public virtual KafkaOffset LeaveInStore(IReadOnlyList<RemoteRange> ranges, int requests) => new(plan.LocalStart!.Value);

    /// <summary>The ranges that the restored log refers to, and where copying continues.</summary>
    /// <param name="requests">How many requests may run at once.</param>
    public virtual (IReadOnlyList<RemoteRange> Ranges, KafkaOffset End) FindReferenced(int requests) => ([], KafkaOffset.Zero);

    /// <summary>Changes the batches of an object as the restored log needs them.</summary>
    protected virtual RangeContent Adapt(RangeContent content) => content;

    protected PartitionObjects ListObjects() => PartitionObjects.List(store, id, cancellation);

    private (RemoteRange Range, RangeContent Content)? ReadAny(IEnumerable<RemoteRange> standIns)
    {
        foreach (RemoteRange other in standIns)
        {
            if (TryRead(other) is not { } content) continue;
            _lastStandIn = (other, content);
            return _lastStandIn;
        }

        return null;
    }

    private bool IsReplacedByRewrite(RemoteRange planned, PartitionObjects objects)
    {
        RangeList? newest = RangeList.Among(objects.Notes, id).LastOrDefault();
        if (RangeList.TryRead(store, newest?.Object.Key, cancellation) is not { } listed) return false;
        return listed.Exists(range => range.Overlaps(planned) && range.IsRewritten && range != planned);
    }
}
