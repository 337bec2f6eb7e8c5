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

    public NodeNote(NodeContext node, LocalPartitions partitions, PointRequest request, Action<PartitionId, HoldRequest> tellCoordinator)
    {
        _partitions = partitions;
        _tellCoordinator = tellCoordinator;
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

    public PartitionNote? Find(PartitionId id) => _notes.GetValueOrDefault(id);

    /// <summary>Does a step for each partition that this node still leads. Returns the partitions for which it is done.</summary>
    public List<NotedPartition> RunStep(PointRequest request)
    {
        List<NotedPartition> done = [];
        bool isForCoordinators = request.Step is PointStep.Hold or PointStep.Release;
        foreach ((PartitionId id, PartitionNote note) in _notes)
        {
            if (_partitions.Find(id) is not { } partition || !PointTopics.TakesPart(partition.Name.Topic, request.Step)) continue;
            PartitionView view = partition.View;
            if (!note.IsValid(partition, view)) continue;
            if (request.Step == PointStep.Hold) Hold(id, view.Epoch, request.HoldMs);
            if (!isForCoordinators) done.Add(request.Step == PointStep.NotePositions ? note.NotePositions(view) : note.NoteEnd(view));
            else if (_holds.GetValueOrDefault(id) is { Hold.IsQuiet: true }) done.Add(new NotedPartition(id.Topic.Value, id.Partition));
        }

        if (request.Step == PointStep.Release) Release();
        return done;
    }

    private void Hold(PartitionId id, LeaderEpoch epoch, int limitMs)
    {
        if (_holds.ContainsKey(id)) return;
        _holds[id] = new HoldRequest(new CommitHold(limitMs), epoch);
        _tellCoordinator(id, _holds[id]);
    }

    private void Release()
    {
        foreach ((PartitionId id, HoldRequest hold) in _holds) _tellCoordinator(id, hold with { IsRelease = true });
    }
}
