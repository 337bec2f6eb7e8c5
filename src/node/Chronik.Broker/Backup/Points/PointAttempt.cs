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
///   NoteCompacted   the ends of compacted topics, in which programs often keep their positions
///   NoteEnds        all other ends; they come last, so they include all that was written before the noted positions and offsets
///   Release         commits go on; the attempt counts only if each coordinator has held its commits until now
/// </code>
/// </remarks>
/// <param name="metadata">The controller's log.</param>
internal sealed class PointAttempt(
    BackupContext context, Partition metadata, PointId id, AttemptObstacles obstacles, CancellationToken cancellation)
{
    private const int DeliveryChecks = 10;
    private const int PauseDivisor = 8; // The pause between two requests to hold grows by 1/8 of the time waited so far.

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(1);

    private readonly NodeContext _node = context.Node;
    private readonly PointTopics _topics = new(context.Node);
    private readonly Dictionary<PartitionId, NotedPartition> _ends = [];
    private Dictionary<PartitionId, NotedPartition> _firstAnswers = []; // From the step NotePositions.
    private readonly DateTimeOffset _time = context.Node.Time.GetUtcNow();
    private IReadOnlyCollection<NodeId>? _leaders; // Null for all nodes.

    public required TimeSpan HoldLimit { get; init; }

    /// <summary>From the first request to hold until the last answer to the release.</summary>
    public TimeSpan HoldDuration { get; private set; }

    /// <summary>The records that the store must get before the point is published.</summary>
    public IEnumerable<NeededRecords> Needed =>
        from entry in _ends
        where entry.Value.Point is { IsPaused: false } && !IsLeftOut(entry.Key)
        select new NeededRecords(entry.Key, _topics.NameOf(entry.Key), _firstAnswers[entry.Key].CopiedTo, entry.Value.Point!.End);

    /// <summary>Why a partition holds a step up, if no leader answers for it, or its coordinator does not hold its commits.</summary>
    public static string CauseOf(PointStep step) => step switch
    {
        PointStep.Hold => "its coordinator is starting, or cannot write",
        PointStep.Release => "its coordinator has changed, or could not hold its commits for long enough",
        _ => "it has no leader that answers",
    };

    /// <summary>Runs all steps. False if the attempt has failed.</summary>
    public bool TryNote() => TryNotePositions() && TryNoteEnds() && HasSameTopics();

    /// <summary>The point that is noted. A partition that is left out stays as it was at the previous point.</summary>
    /// <param name="previous">The last restore point. A partition with a blocked delivery keeps its positions from there.</param>
    /// <param name="described">The topics that the description had before this attempt.</param>
    public RestorePoint ToPoint(RestorePoint? previous, IEnumerable<StoredTopic> described)
    {
        return new RestorePoint
        {
            Id = id,
            Time = _time,
            Topics = _topics.Copied.ToDictionary(topic => topic.Id.Value, topic => PointTopics.PartitionsOf(topic).Select(Join).ToArray()),
            Uncopied = [.. _topics.Uncopied],
            Deleted = [.. described.Select(topic => topic.Id).Where(topic => !_topics.Exists(topic))],
            HasCompactedFirst = true,
            LeftOut = obstacles.LeftOut.Count > 0 ? obstacles.LeftOut : null,
        };

        PartitionPoint? Join(PartitionId partition)
        {
            if (IsLeftOut(partition)) return previous?.Find(partition);
            if (_ends[partition].Point is not { } ends) return _topics.OutlineOf(partition); // It is being restored.
            return ends with { Positions = _firstAnswers[partition].Point!.Positions ?? previous?.Find(partition)?.Positions };
        }
    }

    private bool IsLeftOut(PartitionId partition) =>
        obstacles.LeftOut.Count > 0 && obstacles.LeftOut.ContainsKey(_topics.NameOf(partition));

    private bool TryNotePositions()
    {
        PointRequest request = new(PointStep.NotePositions, id)
        {
            Topics = _topics.PartitionCounts,
            Uncopied = [.. _topics.UncopiedNames],
            Overdue = [.. obstacles.Overdue],
        };
        for (int check = 1; ; check++)
        {
            IReadOnlyList<PointAnswer> answers = context.Replicas.AskForPoint(request, _leaders, cancellation);
            _leaders = [.. answers.Where(answer => answer.Partitions.Count > 0).Select(answer => answer.Node)];
            (_firstAnswers, List<PointObstacle> found) = Collect(request.Step, answers);
            if (!obstacles.TryPass(PointStage.Positions, found)) return false;
            bool awaitsDeliveries = _firstAnswers.Values.Any(partition => partition.Point is { Positions: null });
            if (check == DeliveryChecks || !awaitsDeliveries) return true;
            context.Replicas.Pause(context.Options.CheckInterval / DeliveryChecks, cancellation);
        }
    }

    private bool TryNoteEnds()
    {
        long began = _node.Time.GetTimestamp();
        bool isNoted = TryHold(began) && TryNote(PointStep.NoteOffsets)
            && TryNote(PointStep.NoteCompacted) && TryNote(PointStep.NoteEnds);
        bool hasLasted = obstacles.TryPass(PointStage.Release, Ask(PointStep.Release).Obstacles);
        if (_topics.PartitionsIn(PointStep.Hold).Any()) HoldDuration = _node.Time.GetElapsedTime(began);
        return isNoted && hasLasted;
    }

    /// <summary>Overdue partitions get half the time, so that the other steps still fit into the hold.</summary>
    private bool TryHold(long began)
    {
        while (true)
        {
            List<PointObstacle> found = Ask(PointStep.Hold).Obstacles;
            TimeSpan waited = _node.Time.GetElapsedTime(began);
            TimeSpan limit = found.TrueForAll(obstacle => obstacles.Overdue.Contains(obstacle.Partition)) ? HoldLimit / 2 : HoldLimit;
            if (found.Count == 0 || waited >= limit) return obstacles.TryPass(PointStage.Hold, found);
            context.Replicas.Pause(ShortestPause + (waited / PauseDivisor), cancellation);
        }
    }

    private bool TryNote(PointStep step)
    {
        (Dictionary<PartitionId, NotedPartition> noted, List<PointObstacle> found) = Ask(step);
        foreach ((PartitionId partition, NotedPartition end) in noted) _ends[partition] = end;
        return obstacles.TryPass(PointStage.Ends, found);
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
        obstacles.Fail(new PointObstacle(_topics.NameOf(PartitionId.Metadata), "the topics or the controller have just changed"));
        return false;
    }

    /// <summary>Has the leaders do a step.</summary>
    private (Dictionary<PartitionId, NotedPartition> Noted, List<PointObstacle> Obstacles) Ask(PointStep step)
    {
        if (!_topics.PartitionsIn(step).Any()) return ([], []);
        PointRequest request = new(step, id)
        {
            HoldMs = (int)HoldLimit.TotalMilliseconds,
            Topics = step == PointStep.NoteCompacted ? _topics.CompactedCounts : null,
        };
        return Collect(step, context.Replicas.AskForPoint(request, _leaders, cancellation));
    }

    /// <summary>A partition is an obstacle unless exactly one node has done the step for it, or it is left out already.</summary>
    private (Dictionary<PartitionId, NotedPartition> Noted, List<PointObstacle> Obstacles) Collect(
        PointStep step, IReadOnlyList<PointAnswer> answers)
    {
        Dictionary<PartitionId, NotedPartition> noted = [];
        List<PointObstacle> found = [];
        foreach (NotedPartition entry in answers.SelectMany(answer => answer.Partitions))
        {
            PartitionId partition = new(new TopicId(entry.Topic), entry.Partition);
            if (IsLeftOut(partition)) continue;
            if (!noted.TryAdd(partition, entry)) Add(partition, "its leader has just changed");
            IReadOnlyList<string> unmarked = entry.Unmarked ?? [];
            found.AddRange(unmarked.Select(name => new PointObstacle(name, "it does not take the marker of a committed transaction")));
            // A coordinator that only waits for another partition is not the cause.
            if (entry.Obstacle is { } cause && unmarked.All(obstacles.Overdue.Contains)) Add(partition, cause);
        }

        foreach (PartitionId partition in _topics.PartitionsIn(step).Where(entry => !noted.ContainsKey(entry)))
            Add(partition, CauseOf(step));
        found.RemoveAll(obstacle => obstacles.LeftOut.ContainsKey(obstacle.Partition));
        return (noted, found);

        void Add(PartitionId partition, string cause) => found.Add(new PointObstacle(_topics.NameOf(partition), cause));
    }
}
