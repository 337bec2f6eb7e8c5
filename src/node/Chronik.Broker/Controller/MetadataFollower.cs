using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Controller;

/// <summary>Applies the committed metadata log on every node: publishes the new image, and updates this node's replicas.</summary>
internal sealed class MetadataFollower(
    ControllerSetup setup, LocalReplicas localReplicas, BrokerRegistration registration, IActorRef partitions, ControllerContext actor)
{
    private static readonly TimeSpan CheckpointInterval = TimeSpan.FromSeconds(10);

    private readonly LogWaiter _waiter = new(actor.Self);
    private string? _damage; // The damage in the log's bytes.
    private long _waitsSince; // When PublishWithoutLeader began to wait for a leader; 0 before that.
    private KafkaOffset _checkpointedTo;
    private long _checkpointedAt = setup.Node.Time.GetTimestamp();

    public MetadataImage Image { get; private set; } = MetadataImage.Empty;

    /// <summary>The first record that is not in the image.</summary>
    public KafkaOffset NextOffset { get; private set; }

    /// <summary>This node's replica of the log, if it has one.</summary>
    public Partition? Log { get; private set; }

    /// <summary>True when the image contains everything that was committed before this process started.</summary>
    public bool IsLoaded { get; private set; }

    /// <summary>
    /// True while the image is still that of the cluster that this node has taken over. The node must not serve by that image: its
    /// brokers are lost, and its producer ids may be in use.
    /// </summary>
    public bool IsOfPredecessor => Image.ClusterId == setup.Node.Storage.Identity.Predecessor;

    /// <summary>True until a controller has recorded the level of a new or migrated cluster. No client may use the image before.</summary>
    public bool NeedsFirstRecords => Image.Level < FeatureLevel.Oldest;

    /// <summary>True while this node leads the log, and so is the controller.</summary>
    public bool Leads { get; private set; }

    public LeaderEpoch Epoch { get; private set; } = LeaderEpoch.Unknown;

    /// <summary>The reason why the log cannot be used, until it is replaced or readable again.</summary>
    public string? Refusal { get; private set; }

    /// <summary>
    /// Follows a new replica of the log, at the start and after a damaged one was replaced. Records from the old replica stay valid,
    /// because they were committed. But a node that is still starting reads all again: the cluster may have lost some of these records.
    /// </summary>
    public void Follow(Partition log)
    {
        if (ReferenceEquals(Log, log)) return;
        Stop();
        if (!IsLoaded)
        {
            Image = MetadataImage.Empty;
            NextOffset = KafkaOffset.Zero;
        }

        Log = log;
        _checkpointedTo = KafkaOffset.Zero;
        Refusal = null;
        _damage = null;
    }

    /// <summary>Stops waiting for new records, until the next <see cref="Advance"/>.</summary>
    public void Stop() => Log?.Waiters.Remove(_waiter);

    /// <summary>
    /// Applies the committed records, and checks whether this node leads. False if the log was unusable before, or must be read again; then
    /// no command may be decided. A new failure sets <see cref="Refusal"/> and returns true, so that waiting commands get refused.
    /// </summary>
    public bool Advance()
    {
        if (Refusal is not null) return false;
        Stop();
        PartitionView published = Log!.PublishedView;
        PartitionView view = Log.WithLeaseChecked(published);
        try
        {
            Apply(view);
        }
        catch (Exception failure)
        {
            if (view.Log.LogStartOffset > view.LogStartOffset)
            {
                // The records were deleted or replaced by a snapshot. The replica will publish its new state next.
                _waiter.Wake();
                return false;
            }

            MarkUnusable(HandleReadFailure(failure, view));
            return true;
        }

        if (view.Failure is { } reason)
        {
            MarkUnusable(reason);
            return true;
        }

        Leads = view.IsLeader;
        Epoch = view.Epoch;
        Log.Waiters.Add(_waiter, view.HighWatermark);
        // A view that the replica has published meanwhile may have missed the waiter. In that case, wake the actor here.
        if (ReferenceEquals(Log.PublishedView, published)) return true;
        Stop();
        _waiter.Wake();
        return true;
    }

    /// <summary>
    /// Publishes the known metadata when the log has had no leader for a while. So clients can read; changes wait for a controller.
    /// </summary>
    public void PublishWithoutLeader()
    {
        if (IsOfPredecessor || NeedsFirstRecords || ReferenceEquals(setup.Published.Image, Image)) return;
        long now = setup.Node.Time.GetTimestamp();
        if (_waitsSince == 0) _waitsSince = now;
        if (setup.Node.Time.GetElapsedTime(_waitsSince, now) < setup.FenceAfter) return;
        setup.Published.Set(Image, NextOffset, isLoaded: false);
        localReplicas.ConfigureOutdated(Image);
    }

    /// <summary>
    /// Without a leader, a restarted node knows only the records up to its checkpoint. The WAL may not ask for one for months.
    /// </summary>
    public void CheckpointChanges()
    {
        if (setup.Node.StandsAlone || NextOffset == _checkpointedTo) return;
        if (setup.Node.Time.GetElapsedTime(_checkpointedAt) < CheckpointInterval) return;
        _checkpointedTo = NextOffset;
        _checkpointedAt = setup.Node.Time.GetTimestamp();
        Log!.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
    }

    /// <summary>Makes this node give up the leadership of a log that it cannot read. Reads on once the errors have passed.</summary>
    public void CheckDamage()
    {
        if (_damage is null) return;
        if (Log!.Statistics.IsDamaged)
        {
            if (Log.View.IsLeader) Log.Replica.Tell(new ReportDamage(_damage, IsReminder: true), ActorRefs.NoSender);
            return;
        }

        _damage = null;
        Refusal = null;
        _waiter.Wake();
    }

    private void MarkUnusable(string reason)
    {
        Refusal = reason;
        Leads = false;
    }

    /// <summary>Returns the reason why the log cannot be read, and starts a repair or reports a fatal failure.</summary>
    private string HandleReadFailure(Exception failure, PartitionView view)
    {
        // The replica has stopped, and a new one will be made.
        if (Log!.PublishedView.Failure is { } stopped) return stopped;
        string reason = $"the metadata cannot be read: {failure.Message}";
        if (failure is StorageException { IsDamage: true } && view.Replicas.Any(node => node != setup.Node.Self))
        {
            // Other nodes may have the records: the replica is replaced when the group can do without it.
            Log.ReportDamage(failure.Message);
            _damage = failure.Message;
            return reason;
        }

        actor.Logger.Error(failure, "{0}", reason);
        setup.Failed(failure);
        return reason;
    }

    private void Apply(PartitionView view)
    {
        MetadataImage before = Image;
        List<(KafkaOffset Offset, MetadataRecord Record)> records =
            NextOffset < view.HighWatermark ? MetadataLog.Read(view, NextOffset) : [];
        KafkaOffset? restatedAt = null; // Where a copy of the whole state begins, which replaces all earlier records.
        MetadataIsrChanged? isrChanged;
        foreach ((KafkaOffset offset, MetadataRecord record) in records)
        {
            Image = Image.Apply(record, offset);
            if (record is MetadataRestated) restatedAt = offset;
            if (record is TopicDeleted deleted) localReplicas.NoteDeletion(deleted.Id);
        }

        if (view.HighWatermark > NextOffset) NextOffset = view.HighWatermark;
        setup.Published.LastRead = (Image, NextOffset);
        RaiseLevel();
        if (!IsLoaded)
        {
            // The image is complete on the leader, which has every committed record. On other nodes, it is complete once it
            // contains this process's registration. But a snapshot must end first: only then does the replica notice records that the
            // cluster has lost, so that replicas which only those records list are set aside, not deleted.
            IsLoaded = !IsOfPredecessor && !NeedsFirstRecords
                && (view.IsLeader || (registration.HasThisProcessIn(Image) && !view.IsAhead));
            if (!IsLoaded) return;
            actor.Logger.Info("metadata loaded: {0} topics from {1} records", Image.Topics.Count, Image.Version);
            localReplicas.ApplyImage(before, Image);
            isrChanged = MetadataIsrChanged.Anything;
        }
        else if (records.Count == 0)
        {
            return;
        }
        else if (restatedAt is not null)
        {
            localReplicas.ApplyImage(before, Image);
            isrChanged = MetadataIsrChanged.Anything;
        }
        else
        {
            localReplicas.ApplyChanges(before, Image, records, Leads);
            isrChanged = new MetadataIsrChanged([.. records.SelectMany(IsrOf)]);
        }

        partitions.Tell(new MetadataFollowed(NextOffset));
        setup.Published.Set(Image, NextOffset);
        // A default array is MetadataIsrChanged.Anything: any partition may have changed.
        if (isrChanged.Groups.IsDefault || isrChanged.Groups.Length > 0) actor.Events.Publish(isrChanged);
        if (restatedAt is { } start) Log!.Replica.Tell(new DeleteRecords(start), ActorRefs.Nobody);
    }

    /// <summary>
    /// Writes the cluster's level into the data directory before any data of that level. So no older program opens the directory.
    /// </summary>
    private void RaiseLevel()
    {
        if (Image.Level <= setup.Node.Level) return;
        if (!setup.Registration.Protocol.Includes(Image.Level))
        {
            string reason =
                $"the cluster is at {FeatureLevel.Name} {Image.Level}, this node speaks {setup.Registration.Protocol}: "
                + "it needs a newer version";
            setup.Refused(reason);
            throw new InvalidOperationException(reason);
        }

        setup.Node.Storage.Owner.Raise(Image.Level);
        actor.Logger.Info("the cluster is at {0} {1} now", FeatureLevel.Name, Image.Level);
    }

    /// <summary>The partitions whose in-sync replicas a record changes.</summary>
    private static IEnumerable<PartitionId> IsrOf((KafkaOffset Offset, MetadataRecord Record) applied) => applied.Record switch
    {
        IsrChanged changed => [new PartitionId(changed.Id, changed.Partition)],
        ReassignmentChanged moved => [new PartitionId(moved.Id, moved.Partition)],
        _ => [],
    };

    private sealed class LogWaiter(IActorRef controller) : IFetchWaiter
    {
        public void Wake() => controller.Tell(MetadataLogChanged.Instance, ActorRefs.NoSender);
    }
}

/// <summary>To the controller's actor: the log has new records, or a new leader.</summary>
internal sealed class MetadataLogChanged
{
    public static readonly MetadataLogChanged Instance = new();
}
