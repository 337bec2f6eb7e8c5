using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>Measures the progress of moves, and estimates the remaining time from their pace.</summary>
internal sealed class MoveTracker(TimeProvider time)
{
    /// <summary>The pace is measured over a series of moves. After this time without a move, a new series begins.</summary>
    private static readonly TimeSpan PauseThatEndsSeries = TimeSpan.FromSeconds(10);

    /// <summary>A series begins slowly, because few partitions move until their sizes are known.</summary>
    private static readonly TimeSpan TimeToFindPace = TimeSpan.FromSeconds(10);

    private readonly Dictionary<PartitionId, Move> _moves = [];
    private long _version = -1; // The image that was read last.
    private long _seriesBeganAt; // When the current series of moves began.
    private int _completed; // In this series.
    private long _movedAt; // When the last move was seen.

    public int Count => _moves.Count;

    public IReadOnlyCollection<PartitionId> Groups => _moves.Keys;

    /// <summary>Forgets everything, because another node is the controller.</summary>
    public void Clear()
    {
        _moves.Clear();
        _version = -1;
        _completed = 0;
    }

    public void UpdateFrom(MetadataImage image)
    {
        if (_version == image.Version) return;
        _version = image.Version;
        HashSet<PartitionId> moving = [];
        foreach (TopicImage topic in image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
                if (topic.Partitions[i].IsMoving) moving.Add(new PartitionId(topic.Id, i));
        }

        if (_moves.Count == 0 && moving.Count > 0 && !IsSeriesRunning)
        {
            _seriesBeganAt = time.GetTimestamp();
            _completed = 0;
        }

        if (_moves.Count > 0) _movedAt = time.GetTimestamp();
        foreach (PartitionId gone in _moves.Keys.Where(partitionId => !moving.Contains(partitionId)).ToList())
        {
            _moves.Remove(gone);
            _completed++;
        }

        foreach (PartitionId partitionId in moving) _moves.TryAdd(partitionId, new Move());
        if (moving.Count > 0) _movedAt = time.GetTimestamp();
    }

    public void RecordProgress(MoveProgress progress)
    {
        if (!_moves.TryGetValue(new PartitionId(progress.Topic, progress.Partition), out Move? move)) return;
        if (move.Last is null)
        {
            move.FirstAt = time.GetTimestamp();
            move.FirstDone = progress.Done;
        }

        move.Last = progress;
    }

    /// <summary>Sorted by topic and partition.</summary>
    public IReadOnlyList<MoveStatus> Moves(MetadataImage image)
    {
        List<MoveStatus> moves = [];
        foreach ((PartitionId partitionId, Move move) in _moves)
        {
            if (!image.TopicsById.TryGetValue(partitionId.Topic, out TopicImage? topic) || partitionId.Partition >= topic.Partitions.Length)
                continue;
            PartitionImage partition = topic.Partitions[partitionId.Partition];
            long recordsLeft = move.Last is { } last ? Math.Max(0, last.Total - last.Done) : -1; // -1 until the first report.
            moves.Add(new MoveStatus(
                topic.Name, partitionId.Partition, partition.Origin, partition.Target, FractionDone(move.Last), recordsLeft,
                SecondsOf(move, recordsLeft)));
        }

        return [.. moves.OrderBy(move => move.Topic, StringComparer.Ordinal).ThenBy(move => move.Partition)];
    }

    /// <summary>
    /// The estimated time for the current moves and <paramref name="more"/> others; null while the pace is unknown.
    /// </summary>
    public double? SecondsLeft(int more)
    {
        TimeSpan elapsed = time.GetElapsedTime(_seriesBeganAt);
        if (_completed == 0 || elapsed < TimeToFindPace) return null;
        bool isIdle = Count == 0 && (more == 0 || !IsSeriesRunning);
        if (isIdle) return null;
        double secondsPerMove = elapsed.TotalSeconds / _completed;
        return secondsPerMove * (Count + more);
    }

    private bool IsSeriesRunning => time.GetElapsedTime(_movedAt) < PauseThatEndsSeries;

    private static double? FractionDone(MoveProgress? progress)
    {
        if (progress is null) return null;
        return progress.Total == 0 ? 1 : Math.Clamp((double)progress.Done / progress.Total, 0, 1);
    }

    private double? SecondsOf(Move move, long recordsLeft)
    {
        if (recordsLeft == 0) return 0;
        if (recordsLeft < 0) return null;
        double elapsed = time.GetElapsedTime(move.FirstAt).TotalSeconds;
        long done = move.Last!.Done - move.FirstDone;
        return done > 0 && elapsed > 0 ? recordsLeft / (done / elapsed) : null;
    }

    /// <summary>The timestamp and the copied records of a move's first progress report, and its latest report.</summary>
    private sealed class Move
    {
        public long FirstAt { get; set; }

        public long FirstDone { get; set; }

        public MoveProgress? Last { get; set; }
    }
}
