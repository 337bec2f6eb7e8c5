using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides when the controller writes its heartbeat and the cluster's description, and when it deletes old ones. Only the scheduler's
/// thread calls it.
/// </summary>
internal sealed class ControllerBackup(BackupContext context, StoreHeartbeat heartbeat, StoreDeletions deletions, DeletionDelay delay)
{
    private readonly NodeContext _node = context.Node;
    private readonly DescriptionCleaner _cleaner = new(context, delay);
    private Term? _term; // Null unless this node is the controller.
    private (long Since, TimeSpan Wait)? _cleaning; // Null if the store has no deleted topics.

    /// <summary>Null unless this node is the controller at level 7, and has described the cluster in the store.</summary>
    public PointPublisher? Points =>
        _node.Level >= FeatureLevel.Verifiable && _term is { Key: not null, Log.View.IsLeader: true } term ? term.Points : null;

    private bool IsHeartbeatDue => _node.Level >= FeatureLevel.Recoverable && heartbeat.IsDue;

    /// <summary>Call it in each scan.</summary>
    public void Observe(DeletionGate gate)
    {
        if (context.Partitions.Find(PartitionId.Metadata) is not { View: { IsLeader: true } view } log)
        {
            if (_term?.Log.Published is { IsLeader: false }) _term = null; // An expired lease only pauses the work.
            return;
        }

        if (_term?.View.Epoch != view.Epoch)
            _term = new Term(log, view, new(context, view.Epoch), new PointPublisher(context, deletions, log, view.Epoch));
        Term term = _term!;
        if (context.Options.PlantedFault == BackupFault.DropTopicBeforeCopy) term.Released.UnionWith(term.Deleted.Keys);
        foreach (Guid topic in term.Deleted.Keys.Where(topic => !term.Released.Contains(topic)))
            gate.Wait(() => term.Released.Add(topic), isUrgent: true);
        if (context.Backups.Described is { } described && described.Epoch == view.Epoch && described.End >= view.HighWatermark)
            context.Backups.Described = described with { CurrentAt = _node.Time.GetTimestamp() };
    }

    public Job? NextWrite()
    {
        if (_term is not { Log.View.IsLeader: true } term) return null;
        (MetadataImage image, KafkaOffset end) = _node.Metadata.Latest;
        long checkedSince = context.CheckedSince;
        long now = _node.Time.GetTimestamp();
        bool isCheck = term.CheckedFor != checkedSince;
        bool hasChanged = term.DescribedTo != end || term.Deleted.Keys.Any(term.Released.Contains);
        bool describes = (isCheck || hasChanged) && term.Description.IsPossible(image);
        if (!describes && !IsHeartbeatDue) return null;
        HashSet<Guid> released = [.. term.Released];
        WrittenDescription? written = null;
        return new Job(Write) { Succeeded = Note };

        bool Write(CancellationToken cancellation)
        {
            if (!TryBegin(term, cancellation)) return false;
            if (IsHeartbeatDue) heartbeat.Write(term.View.Epoch, cancellation);
            if (describes) written = term.Description.Write(image, end, released, isCheck, cancellation);
            return true;
        }

        void Note()
        {
            if (!describes) return;
            if (written is not null) NoteDescription(term, written, image, end, now);
            term.DescribedTo = end;
            term.CheckedFor = checkedSince;
        }
    }

    public Job? NextCleaning()
    {
        if (_term is not { HasBegun: true, Log.View.IsLeader: true } || !deletions.MayTry) return null;
        if (heartbeat.IsCleaningDue) return new Job(cancellation => deletions.Try(() => heartbeat.Clean(cancellation)));
        if (_cleaning is not { } due || _node.Time.GetElapsedTime(due.Since) < due.Wait) return null;
        TimeSpan? wait = null;
        return new Job(Clean) { Succeeded = Note };

        bool Clean(CancellationToken cancellation) =>
            context.Ownership.Confirm(cancellation) && deletions.Try(() => wait = _cleaner.Clean(cancellation));

        void Note()
        {
            if (_cleaning != due) return; // A new description has planned its own cleaning meanwhile.
            TimeSpan shortest = context.Options.CheckInterval;
            if (wait is { } left) _cleaning = (_node.Time.GetTimestamp(), left > shortest ? left : shortest);
            else _cleaning = null;
        }
    }

    /// <summary>On the job's thread. False if this cluster was started from outdated data directories.</summary>
    private bool TryBegin(Term term, CancellationToken cancellation)
    {
        if (term.HasBegun) return true;
        bool isOutdated = _node.Level >= FeatureLevel.Recoverable
            && ControllerCheck.IsOutdated(context.Store, context.Ownership.Number, term.Log, term.View, cancellation);
        if (isOutdated) context.Ownership.Close("it has a newer state of the cluster than the brokers", cancellation);
        term.HasBegun = !isOutdated;
        return !isOutdated;
    }

    /// <param name="takenAt">The timestamp at which the image was the latest.</param>
    private void NoteDescription(Term term, WrittenDescription written, MetadataImage image, KafkaOffset end, long takenAt)
    {
        if (written.Key != term.Key) _cleaning = (_node.Time.GetTimestamp(), context.Options.CleaningDelay);
        term.Key = written.Key;
        term.Points.Described = written.Topics;
        IEnumerable<Guid> deleted = written.Topics.Select(topic => topic.Id).Where(id => !image.TopicsById.ContainsKey(new TopicId(id)));
        term.Deleted = deleted.ToDictionary(id => id, id => term.Deleted.GetValueOrDefault(id, term.DescribedTo));
        term.Released.IntersectWith(term.Deleted.Keys);

        // While the description keeps a deleted topic, it shows the metadata only up to that deletion.
        DescribedMetadata? before = context.Backups.Described;
        bool isComplete = term.Deleted.Count == 0;
        long currentAt = isComplete || before?.Epoch != term.View.Epoch ? takenAt : before!.CurrentAt;
        context.Backups.Described = new DescribedMetadata(term.View.Epoch, isComplete ? end : term.Deleted.Values.Min(), currentAt);
    }

    /// <summary>One leadership of the metadata's log.</summary>
    private sealed record Term(Partition Log, PartitionView View, ClusterDescription Description, PointPublisher Points)
    {
        /// <summary>True once the <see cref="ControllerCheck"/> has passed.</summary>
        public bool HasBegun { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        /// <summary>The end of the metadata's log at the last description.</summary>
        public KafkaOffset DescribedTo { get; set; }

        /// <summary>The <see cref="BackupContext.CheckedSince"/> at the last description.</summary>
        public long? CheckedFor { get; set; }

        public string? Key { get; set; }

        /// <summary>The deleted topics that the description still has, each with an offset before its deletion.</summary>
        public Dictionary<Guid, KafkaOffset> Deleted { get; set; } = [];

        /// <summary>Those of them that may go.</summary>
        public HashSet<Guid> Released { get; } = [];
    }
}
