using Chronik.Broker.Coordinators;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Transactions;

namespace Chronik.Broker.Backup;

/// <summary>
/// What one node records about the partitions that it leads, during a <see cref="PointAttempt"/>. It no longer changes once the restore
/// point is published.
/// </summary>
/// <remarks>
/// A "hold" asks a transaction coordinator to decide no commit while the partitions' ends are recorded. The hold is "quiet" from when all
/// decided commits have their markers until the hold ends.
/// </remarks>
internal sealed class NodeNote
{
    private readonly LocalPartitions _partitions;
    private readonly Action<PartitionId, HoldRequest> _tellCoordinator;
    private readonly Dictionary<PartitionId, PartitionNote> _notes = [];
    private readonly Dictionary<PartitionId, HoldRequest> _holds = [];
    private readonly HashSet<string> _uncopied;
    private readonly HashSet<string> _overdue;
    private HashSet<string> _leftOut = [];

    public NodeNote(NodeContext node, LocalPartitions partitions, PointRequest request, Action<PartitionId, HoldRequest> tellCoordinator)
    {
        _partitions = partitions;
        _tellCoordinator = tellCoordinator;
        _uncopied = [.. request.Uncopied ?? []];
        _overdue = [.. request.Overdue ?? []];
        Id = request.Id;
        BeganAt = node.Time.GetTimestamp();
        foreach (Partition partition in partitions.All)
        {
            bool isInPoint = partition.Id.Partition < request.Topics!.GetValueOrDefault(partition.Id.Topic.Value);
            if (!isInPoint) continue;
            PartitionView view = partition.View;
            if (PartitionNote.CanBeTaken(partition, view)) _notes[partition.Id] = new PartitionNote(node, partition, view);
        }
    }

    public PointId Id { get; }

    /// <summary>The point has all that this node had seen at this timestamp.</summary>
    public long BeganAt { get; }

    /// <summary>Each action releases a deletion that has waited for this point.</summary>
    public required IReadOnlyList<Action> Deletions { get; init; }

    /// <summary>False if the point leaves out any partition, also of another node.</summary>
    public bool IsComplete => _leftOut.Count == 0;

    public PartitionNote? Find(PartitionId id) => _notes.GetValueOrDefault(id);

    public bool LeavesOut(Partition partition) => !IsComplete && _leftOut.Contains($"{partition.Name}");

    /// <summary>Forgets the noted ends of partitions that the published point does not have.</summary>
    public void LeaveOut(IEnumerable<string> partitions)
    {
        _leftOut = [.. partitions];
        if (IsComplete) return;
        foreach (PartitionId id in _notes.Keys.Where(id => _partitions.Find(id) is not { } partition || LeavesOut(partition)).ToList())
            _notes.Remove(id);
    }

    /// <summary>Does a step for each partition that this node still leads. Returns the noted state of each.</summary>
    public List<NotedPartition> RunStep(PointRequest request)
    {
        List<NotedPartition> done = [];
        bool isForCoordinators = request.Step is PointStep.Hold or PointStep.Release;
        foreach ((PartitionId id, PartitionNote note) in _notes)
        {
            if (_partitions.Find(id) is not { } partition || !PointTopics.TakesPart(partition.Name.Topic, request.Step)) continue;
            if (request.Step == PointStep.NoteCompacted && !request.Topics!.ContainsKey(id.Topic.Value)) continue;
            PartitionView view = partition.View;
            if (!note.IsValid(partition, view)) continue;
            if (request.Step == PointStep.Hold) Hold(id, view.Epoch, request.HoldMs);
            if (!isForCoordinators) done.Add(request.Step == PointStep.NotePositions ? note.NotePositions(view) : note.NoteEnd(view));
            else if (_holds.GetValueOrDefault(id) is { } held) done.Add(Describe(id, held.Hold, request.Step));
        }

        if (request.Step == PointStep.Release) Release();
        return done;
    }

    private NotedPartition Describe(PartitionId coordinator, CommitHold hold, PointStep step)
    {
        bool isQuiet = hold.IsQuiet; // Read first: later, fewer partitions lack their markers.
        IEnumerable<TopicPartition> unmarked = step == PointStep.Hold ? hold.Unmarked.Where(one => !_uncopied.Contains(one.Topic)) : [];
        return new NotedPartition(coordinator.Topic.Value, coordinator.Partition)
        {
            Obstacle = isQuiet ? null : PointAttempt.CauseOf(step),
            Unmarked = [.. unmarked.Select(partition => $"{partition}")],
        };
    }

    private bool NeedsMarker(TopicPartition partition) => !_uncopied.Contains(partition.Topic) && !_overdue.Contains($"{partition}");

    private void Hold(PartitionId id, LeaderEpoch epoch, int limitMs)
    {
        if (_holds.ContainsKey(id)) return;
        _holds[id] = new HoldRequest(new CommitHold(limitMs) { NeedsMarker = NeedsMarker }, epoch);
        _tellCoordinator(id, _holds[id]);
    }

    private void Release()
    {
        foreach ((PartitionId id, HoldRequest hold) in _holds) _tellCoordinator(id, hold with { IsRelease = true });
    }
}
