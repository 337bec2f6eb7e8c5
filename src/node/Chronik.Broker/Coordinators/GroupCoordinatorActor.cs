using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Coordinators;

/// <summary>Connects the core of a group coordinator with its log, its clock and its clients.</summary>
/// <remarks>
/// <code>
///   gateway - GroupRequest --->|             |-- batches ---------> replica of the partition, through CoordinatorLog
///   markers - WriteMarker ---->| coordinator |-- response message, MarkerWritten --> the sender
///   /groups - TopicsChanged -->|             |-- ShareOrder ------> leaders of partitions, through ShareRouter
///   leaders - SharesAnswered ->|             |
///   metadata - TopicsRead ---->|             |
///   nodes - TopicsPropagated ->|             |
///   itself -- Wake ----------->|             |
///   thread pool - TopicSearch >|             |
///   pool -- ExpressionCheck -->|             |
/// </code>
/// <c>Step</c> gives the core an input and carries out its effects. <c>Log.RunOrDefer</c> defers an input while the log is about to be
/// shortened. The core gets a new list of topics only once it has propagated, that is, once all nodes show it.
/// </remarks>
internal sealed class GroupCoordinatorActor : CoordinatorActor
{
    private static readonly TimeSpan MetadataRetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly TopicSource _topics;
    private readonly ShareRequestSender _sendShareRequest;
    private readonly GroupCoordinator _core;
    private readonly RebalanceLog _rebalanceLog;
    private MetadataImage _metadata = MetadataImage.Empty;
    private bool _hasCurrentMetadata; // The metadata are not older than what the coordinator before this one knew.

    public GroupCoordinatorActor(
        NodeContext node, Partition partition, TopicSource topics, GroupLimits limits,
        Func<string, GroupConfig> configOf, ShareRequestSender sendShareRequest, long cutBytes)
        : base(node, partition, cutBytes)
    {
        _topics = topics;
        _rebalanceLog = new RebalanceLog(Logger);
        _sendShareRequest = sendShareRequest;
        _core = new GroupCoordinator(limits, Guid.NewGuid, () => NowMs) { ConfigOf = configOf };
    }

    public override Coordinator Core => _core;

    public static Props Props(
        NodeContext node, Partition partition, TopicSource topics, GroupLimits limits,
        Func<string, GroupConfig> configOf, ShareRequestSender sendShareRequest, long cutBytes = CoordinatorLog.CutBytes) =>
        Akka.Actor.Props.Create(() => new GroupCoordinatorActor(node, partition, topics, limits, configOf, sendShareRequest, cutBytes));

    protected override void PostStop()
    {
        _core.Abandon();
        base.PostStop();
    }

    protected override void PreStart()
    {
        base.PreStart();
        Logger.Debug(
            "{0}: {1} groups, {2} offsets from {3} bytes of log", Partition.Name, _core.GroupCount, _core.OffsetCount, Log.Bytes);
        ReadMetadata();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case TopicsChanged changed: Log.RunOrDefer(() => OnTopicsChanged(changed)); break;
            case TopicsRead read: Log.RunOrDefer(() => OnTopicsRead(read)); break;
            case TopicsPropagated propagated: Log.RunOrDefer(() => OnTopicsPropagated(propagated)); break;
            case TopicSearch search: Log.RunOrDefer(() => Step(() => _core.Found(search))); break;
            case ExpressionCheck check: Log.RunOrDefer(() => Step(() => _core.Checked(check))); break;
            case ReadTopics: ReadMetadata(); break;
            case SharesAnswered answered: Log.RunOrDefer(() => Step(() => _core.SharesOrdered(answered.Id, answered.Answers))); break;
            default: base.OnReceive(message); break;
        }
    }

    public override void Load(in RecordBatchView batch)
    {
        if (batch.IsControl)
        {
            if (TransactionMarkers.Read(batch) is var (isCommit, _)) _core.EndTransaction(batch.ProducerId, isCommit);
            return;
        }

        CoordinatorTransaction? transaction =
            batch.IsTransactional ? new CoordinatorTransaction(batch.ProducerId, batch.ProducerEpoch) : null;
        foreach (RecordView record in batch.Records())
            _core.Load(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray(), transaction);
    }

    protected override void Serve(PendingRequest pending)
    {
        if (pending.Request is GroupRequest request)
            Step(() => _core.Ask(pending, request.Request, request.Version, request.Origin, request.ConfirmedAt));
        else if (pending.Request is WriteMarker { Marker: var marker }) Write(marker, pending);
    }

    /// <summary>Applies the transaction's offsets, or drops them, before the transaction's coordinator gets its answer.</summary>
    private void Write(MarkerRequest marker, PendingRequest pending) => Log.Write(marker, (error, offset) =>
    {
        // A marker with an offset is committed, even if too few replicas were in sync.
        if (offset != KafkaOffset.Unknown) Step(() => _core.EndTransaction(marker.ProducerId, marker.IsCommit));
        Answer(pending, new MarkerWritten(error));
    });

    private void OnTopicsChanged(TopicsChanged changed)
    {
        AwaitPropagation(new TopicsPropagated(changed.Metadata, IsCurrent: false));
        foreach (TopicImage topic in changed.Gone.Where(topic => !changed.Metadata.TakesOffsetsOf(topic.Name, topic.Id)))
            Step(() => _core.DeleteTopicOffsets(topic.Name, topic.Id));
        if (changed.MayHaveUndo) GiveOffsetsBack(changed.Metadata);
    }

    private void GiveOffsetsBack(MetadataImage image)
    {
        List<UndoneTopic> undone = [];
        foreach (TopicImage topic in image.Topics.Values)
        {
            if (topic.RestoreSource is not { Store: null } source) continue;
            undone.Add(new UndoneTopic(topic.Name, topic.Id, source.Topic, partition => EndOf(source, partition)));
        }

        if (undone.Count > 0) Step(() => _core.GiveOffsetsBack(undone));

        static KafkaOffset EndOf(RestoreSource source, int partition) =>
            partition < source.Partitions.Count ? RestoredPartition.ReadOutline(source.Partitions[partition]).End : KafkaOffset.Zero;
    }

    private void AwaitPropagation(TopicsPropagated propagated) => _topics.UntilPropagated().PipeTo(Self, success: () => propagated);

    /// <summary>Takes the topics from the newest metadata: several sources report them.</summary>
    private void OnTopicsPropagated(TopicsPropagated propagated)
    {
        if (propagated.Metadata.Version > _metadata.Version) _metadata = propagated.Metadata;
        _hasCurrentMetadata |= propagated.IsCurrent;
        if (_hasCurrentMetadata) Step(() => _core.SetTopics(_metadata));
    }

    /// <summary>Finds topics that were created or deleted, and that this node has not heard of.</summary>
    private void ReadMetadata() =>
        _topics.Read().PipeTo(Self, success: image => new TopicsRead(image), failure: _ => new TopicsRead(Metadata: null));

    private void OnTopicsRead(TopicsRead read)
    {
        if (read.Metadata is not { } image)
        {
            Timers.StartSingleTimer(nameof(ReadTopics), ReadTopics.Instance, MetadataRetryDelay);
            return;
        }

        AwaitPropagation(new TopicsPropagated(image, IsCurrent: true));
        Step(() => _core.DeleteOffsetsWithoutTopic(image.TakesOffsetsOf));
        GiveOffsetsBack(image);
    }

    protected override void CarryOut()
    {
        foreach (ShareOrder request in _core.Effects.Orders)
            _sendShareRequest(request, Log.Epoch).PipeTo(Self, success: answers => new SharesAnswered(request.Id, answers));
        foreach (TopicSearch search in _core.Effects.Searches) Task.Run(search.Find).PipeTo(Self, failure: _ => search);
        foreach (ExpressionCheck check in _core.Effects.Checks) Task.Run(check.Run).PipeTo(Self, failure: _ => check);
        foreach ((string groupId, RebalanceEvent change) in _core.Effects.Rebalances) _rebalanceLog.Write(groupId, change);
        base.CarryOut();
    }
}

/// <summary>Where a group coordinator gets the topics.</summary>
/// <param name="Read">See <see cref="MetadataReader.ReadAsync"/>.</param>
/// <param name="UntilPropagated">See <see cref="MetadataPropagation.WaitAsync"/>.</param>
internal sealed record TopicSource(Func<Task<MetadataImage?>> Read, Func<Task> UntilPropagated);

/// <summary>To a group coordinator, from itself: all nodes show these topics.</summary>
/// <param name="IsCurrent">True if the metadata have everything that was committed when the coordinator started.</param>
internal sealed record TopicsPropagated(MetadataImage Metadata, bool IsCurrent) : IDeadLetterSuppression;

/// <summary>Passes a request to the leaders of its partitions. Returns an answer for each, and never fails.</summary>
internal delegate Task<IReadOnlyList<ShareAnswer>> ShareRequestSender(ShareOrder request, LeaderEpoch coordinatorEpoch);

/// <summary>To a group coordinator, from itself: what the leaders have answered to a request.</summary>
internal sealed record SharesAnswered(long Id, IReadOnlyList<ShareAnswer> Answers) : IDeadLetterSuppression;

/// <summary>To a group coordinator, from itself: the metadata, or null when it could not be read.</summary>
internal sealed record TopicsRead(MetadataImage? Metadata) : IDeadLetterSuppression;

/// <summary>To a group coordinator, from itself: read the metadata again.</summary>
internal sealed class ReadTopics
{
    public static readonly ReadTopics Instance = new();
}
