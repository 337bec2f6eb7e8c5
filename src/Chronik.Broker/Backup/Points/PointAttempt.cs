using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>One attempt of the controller to record where all partitions end (docs/decisions/restore-points.md). It blocks.</summary>
/// <remarks>
/// <code>
///   NotePositions   share groups and schedules; wait for the deliveries that they have passed
///   Hold            no commit begins; wait until the transactions that are committing have their markers
///   NoteOffsets     the ends of __consumer_offsets
///   NoteEnds        all other ends; they come last, so they include all that was written before the noted positions and offsets
///   Release         commits go on; the attempt counts only if each coordinator has held its commits until now
/// </code>
/// </remarks>
/// <param name="metadata">The controller's log.</param>
internal sealed class PointAttempt(BackupContext context, Partition metadata, PointId id, CancellationToken cancellation)
{
    private const string NoLeader = "it has no leader that answers";
    private const int DeliveryChecks = 10;
    private const int PauseDivisor = 8; // The pause between two requests to hold grows by 1/8 of the time waited so far.

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(1);

    private readonly NodeContext _node = context.Node;
    private readonly PointTopics _topics = new(context.Node);
    private readonly Dictionary<PartitionId, NotedPartition> _ends = [];
    private Dictionary<PartitionId, NotedPartition> _firstAnswers = []; // From the step NotePositions.
    private IReadOnlyCollection<NodeId>? _leaders; // Null for all nodes.

    public required TimeSpan HoldLimit { get; init; }

    /// <summary>Why the attempt has failed; null if it has not.</summary>
    public PointObstacle? Obstacle { get; private set; }

    /// <summary>From the first request to hold until the last answer to the release.</summary>
    public TimeSpan HoldDuration { get; private set; }

    /// <summary>The records that the store must get before the point is published.</summary>
    public IEnumerable<NeededRecords> Needed =>
        from entry in _ends
        where entry.Value.Point is { IsPaused: false }
        select new NeededRecords(entry.Key, _topics.NameOf(entry.Key), _firstAnswers[entry.Key].CopiedTo, entry.Value.Point!.End);

    /// <summary>Runs all steps, and returns the point, which is not stored yet. Null if there is an <see cref="Obstacle"/>.</summary>
    /// <param name="previous">The last restore point. A partition with a blocked delivery keeps its positions from there.</param>
    /// <param name="described">The topics that the description had before this attempt.</param>
    public RestorePoint? Run(RestorePoint? previous, IEnumerable<StoredTopic> described)
    {
        DateTimeOffset time = _node.Time.GetUtcNow();
        if (!TryNotePositions() || !TryNoteEnds() || !HasSameTopics()) return null;
        return new RestorePoint
        {
            Id = id,
            Time = time,
            Topics = _topics.Copied.ToDictionary(topic => topic.Id.Value, topic => PointTopics.PartitionsOf(topic).Select(Join).ToArray()),
            Uncopied = [.. _topics.Uncopied],
            Deleted = [.. described.Select(topic => topic.Id).Where(topic => !_topics.Exists(topic))],
        };

        PartitionPoint? Join(PartitionId partition)
        {
            if (_ends[partition].Point is not { } ends) return _topics.OutlineOf(partition); // It is being restored.
            return ends with { Positions = _firstAnswers[partition].Point!.Positions ?? previous?.Find(partition)?.Positions };
        }
    }

    private bool TryNotePositions()
    {
        PointRequest request = new(PointStep.NotePositions, id) { Topics = _topics.PartitionCounts };
        for (int check = 1; ; check++)
        {
            IReadOnlyList<PointAnswer> answers = context.Replicas.AskForPoint(request, _leaders, cancellation);
            _leaders = [.. answers.Where(answer => answer.Partitions.Count > 0).Select(answer => answer.Node)];
            if (Collect(request.Step, answers, NoLeader) is not { } noted) return false;
            _firstAnswers = noted;
            bool awaitsDeliveries = noted.Values.Any(partition => partition.Point is { Positions: null });
            if (check == DeliveryChecks || !awaitsDeliveries) return true;
            context.Replicas.Pause(context.Options.CheckInterval / DeliveryChecks, cancellation);
        }
    }

    private bool TryNoteEnds()
    {
        long began = _node.Time.GetTimestamp();
        bool isNoted = TryHold(began) && TryNote(PointStep.NoteOffsets) && TryNote(PointStep.NoteEnds);
        bool hasLasted = Ask(PointStep.Release, "its coordinator has changed, or could not hold its commits for long enough") is not null;
        if (_topics.PartitionsIn(PointStep.Hold).Any()) HoldDuration = _node.Time.GetElapsedTime(began);
        return isNoted && hasLasted;
    }

    private bool TryHold(long began)
    {
        while (Ask(PointStep.Hold, "its coordinator is starting, or a commit waits for one of its partitions") is null)
        {
            TimeSpan waited = _node.Time.GetElapsedTime(began);
            if (waited >= HoldLimit) return false;
            Obstacle = null;
            context.Replicas.Pause(ShortestPause + (waited / PauseDivisor), cancellation);
        }

        return true;
    }

    private bool TryNote(PointStep step)
    {
        if (Ask(step, NoLeader) is not { } noted) return false;
        foreach ((PartitionId partition, NotedPartition end) in noted) _ends[partition] = end;
        return true;
    }

    /// <summary>
    /// False if the partitions have changed: a commit before the hold may have written to a new one. Also false if another node has become
    /// the controller, because its points must be later than this one.
    /// </summary>
    private bool HasSameTopics()
    {
        PartitionView view = metadata.View;
        bool isCurrent = view.IsLeader && view.Epoch.Value == id.Epoch
            && context.Replicas.Await(metadata, _ => _node.Metadata.Latest.End >= view.HighWatermark, HoldLimit, cancellation);
        if (isCurrent && new PointTopics(_node).PartitionCounts.SequenceEqual(_topics.PartitionCounts)) return true;
        Fail(PartitionId.Metadata, "the topics or the controller have just changed");
        return false;
    }

    /// <summary>Has the leaders do a step. Sets <see cref="Obstacle"/> and returns null if the step fails.</summary>
    private Dictionary<PartitionId, NotedPartition>? Ask(PointStep step, string cause)
    {
        if (!_topics.PartitionsIn(step).Any()) return [];
        PointRequest request = new(step, id) { HoldMs = (int)HoldLimit.TotalMilliseconds };
        return Collect(step, context.Replicas.AskForPoint(request, _leaders, cancellation), cause);
    }

    /// <summary>
    /// Sets <see cref="Obstacle"/> unless exactly one node has done the step for each partition. Null if there is any obstacle.
    /// </summary>
    /// <param name="cause">The obstacle to report for a partition without an answer.</param>
    private Dictionary<PartitionId, NotedPartition>? Collect(PointStep step, IReadOnlyList<PointAnswer> answers, string cause)
    {
        Dictionary<PartitionId, NotedPartition> noted = [];
        foreach (NotedPartition entry in answers.SelectMany(answer => answer.Partitions))
        {
            PartitionId partition = new(new TopicId(entry.Topic), entry.Partition);
            if (!noted.TryAdd(partition, entry)) Fail(partition, "its leader has just changed");
            if (entry.Obstacle is { } obstacle) Fail(partition, obstacle);
        }

        foreach (PartitionId partition in _topics.PartitionsIn(step).Where(entry => !noted.ContainsKey(entry))) Fail(partition, cause);
        return Obstacle is null ? noted : null;
    }

    private void Fail(PartitionId partition, string cause) => Obstacle ??= new PointObstacle(_topics.NameOf(partition), cause);
}
