using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>Measures the progress of moves, and estimates the remaining time from their pace.</summary>
internal sealed class MoveTracker(TimeProvider time)
{
    /// <summary>After a pause of this length, the pace is measured again.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Dictionary<PartitionId, Move> _moves = [];
    private long _version = -1; // The image that was read last.
    private long _began; // When the current series of moves began.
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

    public void Follow(MetadataImage image)
    {
        if (_version == image.Version) return;
        _version = image.Version;
        HashSet<PartitionId> now = [];
        foreach (TopicImage topic in image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
                if (topic.Partitions[i].IsMoving) now.Add(new PartitionId(topic.Id, i));
        }

        if (_moves.Count == 0 && now.Count > 0 && !HasPace)
        {
            _began = time.GetTimestamp();
            _completed = 0;
        }

        if (_moves.Count > 0) _movedAt = time.GetTimestamp();
        foreach (PartitionId gone in _moves.Keys.Where(partitionId => !now.Contains(partitionId)).ToList())
        {
            _moves.Remove(gone);
            _completed++;
        }

        foreach (PartitionId partitionId in now) _moves.TryAdd(partitionId, new Move());
        if (now.Count > 0) _movedAt = time.GetTimestamp();
    }

    public void Note(MoveProgress progress)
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
            long left = move.Last is { } last ? Math.Max(0, last.Total - last.Done) : -1;
            moves.Add(new MoveStatus(
                topic.Name, partitionId.Partition, partition.Origin, partition.Target, FractionDone(move.Last), left,
                SecondsOf(move, left)));
        }

        return [.. moves.OrderBy(move => move.Topic, StringComparer.Ordinal).ThenBy(move => move.Partition)];
    }

    /// <summary>
    /// The estimated time for the current moves and <paramref name="more"/> others; null before the first move has ended.
    /// </summary>
    public double? SecondsLeft(int more)
    {
        if (_completed == 0) return null;
        bool isIdle = Count == 0 && (more == 0 || !HasPace);
        if (isIdle) return null;
        double secondsPerMove = time.GetElapsedTime(_began).TotalSeconds / _completed;
        return secondsPerMove * (Count + more);
    }

    private bool HasPace => time.GetElapsedTime(_movedAt) < Pause;

    private static double? FractionDone(MoveProgress? progress)
    {
        if (progress is null) return null;
        return progress.Total == 0 ? 1 : Math.Clamp((double)progress.Done / progress.Total, 0, 1);
    }

    private double? SecondsOf(Move move, long left)
    {
        if (left == 0) return 0;
        if (left < 0) return null;
        double elapsed = time.GetElapsedTime(move.FirstAt).TotalSeconds;
        long done = move.Last!.Done - move.FirstDone;
        return done > 0 && elapsed > 0 ? left / (done / elapsed) : null;
    }

    private sealed class Move
    {
        public long FirstAt { get; set; }

        public long FirstDone { get; set; }

        public MoveProgress? Last { get; set; }
    }
}
