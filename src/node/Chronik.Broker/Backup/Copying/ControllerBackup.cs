using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides when the controller writes its heartbeat and the cluster's description, and when it deletes old ones. Only the scheduler's
/// thread calls it.
/// </summary>
/// <remarks>
/// A deleted topic stays in the description until the <see cref="DeletionGate"/> releases it, that is, until the store has all records that
/// were written before the deletion. The Next methods return the job that is due, or null.
/// </remarks>
internal sealed class ControllerBackup(BackupContext context, StoreHeartbeat heartbeat, StoreDeletions deletions, DeletionDelay delay)
{
    private readonly NodeContext _node = context.Node;
    private readonly DescriptionCleaner _cleaner = new(context, deletions, delay);
    private Term? _term; // Null unless this node is the controller.

    /// <summary>Null unless this node is the controller, and has described the cluster in the store.</summary>
    public PointPublisher? Points => _term is { DescriptionKey: not null, Log.View.IsLeader: true } term ? term.Points : null;

    /// <summary>Follows changes of the controller, and queues deleted topics at the gate. Call it in each scan of the scheduler.</summary>
    public void Observe(DeletionGate gate)
    {
        if (context.Partitions.Find(PartitionId.Metadata) is not { View: { IsLeader: true } view } log)
        {
            // View also denies the leadership while the lease has expired, which only pauses the work. PublishedView ignores the lease.
            if (_term?.Log.PublishedView is { IsLeader: false }) _term = null;
            return;
        }

        if (_term?.View.Epoch != view.Epoch)
            _term = new Term(log, view, new(context, view.Epoch), new PointPublisher(context, heartbeat, deletions, log, view.Epoch));
        Term term = _term!;
        // A deliberate bug that the simulator must find: the topics are released without waiting at the gate.
        if (context.Options.PlantedFault == BackupFault.DropTopicBeforeCopy) term.ReleasedTopics.UnionWith(term.DeletedTopics.Keys);
        foreach (Guid topic in term.DeletedTopics.Keys.Where(topic => !term.ReleasedTopics.Contains(topic)))
            gate.QueueDeletion(() => term.ReleasedTopics.Add(topic), isUrgent: true);
        // If the metadata has not changed since the last description, that description is still current now.
        if (context.Backups.Described is { } described && described.Epoch == view.Epoch && described.End >= view.HighWatermark)
            context.Backups.Described = described with { CurrentAt = _node.Time.GetTimestamp() };
    }

    public Job? NextWrite()
    {
        if (_term is not { Log.View.IsLeader: true } term) return null;
        (MetadataImage image, KafkaOffset end) = _node.Metadata.Latest;
        long checkedSince = context.CheckedSince;
        long now = _node.Time.GetTimestamp();
        // When CheckedSince advances, the stored description must be read again: an operator may have deleted it.
        bool isRecheckDue = term.CheckedFor != checkedSince;
        bool hasChanged = term.DescribedTo != end || term.DeletedTopics.Keys.Any(term.ReleasedTopics.Contains);
        bool isDescriptionDue = (isRecheckDue || hasChanged) && term.Description.CanDescribe(image);
        if (!isDescriptionDue && !heartbeat.IsDue) return null;
        if (!term.HasPassedCheck) return new Job(cancellation => CheckOrCloseStore(term, cancellation));
        HashSet<Guid> released = [.. term.ReleasedTopics];
        return new Job(Write);

        JobResult Write(CancellationToken cancellation)
        {
            if (heartbeat.IsDue) heartbeat.Write(term.View.Epoch, cancellation);
            if (!isDescriptionDue) return JobResult.Done();
            WrittenDescription? written = term.Description.Write(image, end, released, isRecheckDue, cancellation);
            return JobResult.Done(() => TakeResult(written));
        }

        void TakeResult(WrittenDescription? written)
        {
            if (written is not null) RememberDescription(term, written, image, end, now);
            term.DescribedTo = end;
            term.CheckedFor = checkedSince;
        }
    }

    public Job? NextCleaning()
    {
        if (_term is not { HasPassedCheck: true, Log.View.IsLeader: true }) return null;
        bool cleansHeartbeats = heartbeat.IsCleaningDue && deletions.MayTry(heartbeat);
        return cleansHeartbeats ? new Job(CleanHeartbeats) : _cleaner.NextJob();

        JobResult CleanHeartbeats(CancellationToken cancellation) =>
            new(deletions.TryDelete(heartbeat, () => heartbeat.Clean(cancellation)));
    }

    /// <summary>Closes the store for all nodes if the cluster was started from outdated data directories.</summary>
    private JobResult CheckOrCloseStore(Term term, CancellationToken cancellation)
    {
        bool isOutdated = ControllerCheck.IsOutdated(context.Store, context.Ownership.Number, term.Log, term.View, cancellation);
        if (!isOutdated) return JobResult.Done(() => term.HasPassedCheck = true);
        context.Ownership.CloseStore("it has a newer state of the cluster than the brokers", cancellation);
        return JobResult.Waits;
    }

    /// <param name="takenAt">The timestamp at which the image was the latest.</param>
    private void RememberDescription(Term term, WrittenDescription written, MetadataImage image, KafkaOffset end, long takenAt)
    {
        if (written.Key != term.DescriptionKey) _cleaner.NoteWritten(written.Key);
        term.DescriptionKey = written.Key;
        term.Points.DescribedTopics = written.Topics;
        IEnumerable<Guid> deleted = written.Topics.Select(topic => topic.Id).Where(id => !image.TopicsById.ContainsKey(new TopicId(id)));
        // A newly deleted topic gets the end of the previous description, which DescribedTo still holds.
        term.DeletedTopics = deleted.ToDictionary(id => id, id => term.DeletedTopics.GetValueOrDefault(id, term.DescribedTo));
        term.ReleasedTopics.IntersectWith(term.DeletedTopics.Keys);

        // While the description keeps a deleted topic, it shows the metadata only up to that deletion.
        DescribedMetadata? before = context.Backups.Described;
        bool isComplete = term.DeletedTopics.Count == 0;
        long currentAt = isComplete || before?.Epoch != term.View.Epoch ? takenAt : before!.CurrentAt;
        context.Backups.Described = new DescribedMetadata(term.View.Epoch, isComplete ? end : term.DeletedTopics.Values.Min(), currentAt);
    }

    /// <summary>One leadership of the metadata's log.</summary>
    private sealed record Term(Partition Log, PartitionView View, ClusterDescription Description, PointPublisher Points)
    {
        /// <summary>True once the <see cref="ControllerCheck"/> has passed.</summary>
        public bool HasPassedCheck { get; set; }

        /// <summary>The end of the metadata's log at the last description.</summary>
        public KafkaOffset DescribedTo { get; set; }

        /// <summary>The <see cref="BackupContext.CheckedSince"/> at the last description.</summary>
        public long? CheckedFor { get; set; }

        public string? DescriptionKey { get; set; }

        /// <summary>The deleted topics that the description still has, each with an offset before its deletion.</summary>
        public Dictionary<Guid, KafkaOffset> DeletedTopics { get; set; } = [];

        /// <summary>The deleted topics that the gate has released. The next description leaves them out.</summary>
        public HashSet<Guid> ReleasedTopics { get; } = [];
    }
}
