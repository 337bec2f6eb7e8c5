using Chronik.Broker.Coordinators;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>A node's side of restore points: it answers the controller, and knows its own part of the newest point. Thread-safe.</summary>
/// <param name="wake">Makes the scheduler look for work.</param>
internal sealed class NodePoints(NodeContext node, LocalPartitions partitions, Action wake)
{
    private readonly Lock _lock = new();
    private NodeNote? _attempt;
    private long _requestedAt = long.MinValue;

    /// <summary>Sends a request to the transaction coordinator of a partition, if this node runs it.</summary>
    public Action<PartitionId, HoldRequest> TellCoordinator { get; set; } = (_, _) => { };

    /// <summary>The deletions that wait for a point, as of the scheduler's last scan.</summary>
    public IReadOnlyList<Action> Deletions { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    public PublishedPoint Published { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = new(node, null);

    /// <summary>The controller's last report: the newest restore point, and what delays the next one.</summary>
    public PointReport ControllerReport { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } =
        PointReport.None;

    public bool NeedsPoint
    {
        get
        {
            PublishedPoint point = Published;
            return point.IsOutdated || !point.Covers(Volatile.Read(ref _requestedAt));
        }
    }

    /// <summary>Asks for a point at once. Returns the timestamp that it must cover.</summary>
    public long RequestPoint()
    {
        long now = node.Time.GetTimestamp();
        lock (_lock) _requestedAt = Math.Max(_requestedAt, now);
        wake();
        return now;
    }

    public PointAnswer Answer(PointRequest request)
    {
        lock (_lock)
        {
            if (request.Step == PointStep.Poll) return AnswerPoll(request.News!);
            if (request.Step == PointStep.NotePositions && request.Id.IsAfter(_attempt?.Id ?? default)) Begin(request);
            return new PointAnswer(node.Self, IsRunning(request.Id) ? _attempt!.RunStep(request) : []);
        }
    }

    private bool IsRunning(PointId id) => _attempt?.Id == id && _attempt != Published.Note;

    private void Begin(PointRequest request)
    {
        // Read first: the point may release only the deletions that were waiting before the attempt began.
        IReadOnlyList<Action> deletionsBeforeAttempt = Deletions;
        _attempt = new NodeNote(node, partitions, request, TellCoordinator) { Deletions = deletionsBeforeAttempt };
    }

    private PointAnswer AnswerPoll(PointReport news)
    {
        ControllerReport = news;
        // If the controller names the running attempt as its newest point, that attempt has been published.
        if (IsRunning(news.Id))
        {
            _attempt!.LeaveOut(news.LeftOut?.Select(obstacle => obstacle.Partition) ?? []);
            Published = new PublishedPoint(node, _attempt);
            wake();
        }

        return new PointAnswer(node.Self, []) { NeedsPoint = NeedsPoint };
    }
}
