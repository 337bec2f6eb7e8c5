namespace Chronik.Client;

/// <summary>
/// Tells callers when a broadcast has reached the ends that its topic had after their call. Callers share a round, so they cost no memory
/// while the cluster is away. The first round begins without a caller. Only WaitAsync and Fail are thread-safe.
/// </summary>
/// <param name="offsets">The next offset, by partition. All earlier records are handled.</param>
internal sealed class CatchUp(string topic, IReadOnlyDictionary<int, long> offsets)
{
    private readonly Lock _lock = new();
    private TaskCompletionSource? _next = NewRound();
    private TaskCompletionSource? _current;
    private Dictionary<int, long>? _ends; // Null until the leaders have answered for the current round.
    private int? _held; // A partition whose last answer has ended at an open transaction.
    private Exception? _failure;

    public string Progress =>
        $"at most {Left} records are left" + (_held is { } held ? $", and {topic}-{held} has an open transaction" : "");

    /// <summary>How many offsets are left in this round. Markers and removed records count, too.</summary>
    private long Left => _ends?.Sum(end => Math.Max(0, end.Value - offsets.GetValueOrDefault(end.Key))) ?? 0;

    public Task WaitAsync()
    {
        lock (_lock) return _failure is null ? (_next ??= NewRound()).Task : Task.FromException(_failure);
    }

    /// <summary>Begins a round if a caller waits for one.</summary>
    public async ValueTask BeginAsync(KafkaCluster connections)
    {
        lock (_lock)
        {
            if (_current is null) (_current, _next) = (_next, null);
        }

        if (_current is null || _ends is not null) return;
        int[] partitions = (await connections.TopicAsync(topic)).ChoosePartitions(named: null);
        _ends = await ListEndsAsync(connections, partitions);
    }

    /// <summary>An end goes back if compaction removes the last records after a restore (docs/decisions/shown-batches.md).</summary>
    public async ValueTask CheckEndAsync(KafkaCluster connections, FetchedPartition answer)
    {
        if (_held == answer.Partition) _held = null;
        if (_ends?.Find(answer.Partition) is not { } end || answer.StableEnd >= end || !answer.Bytes.IsEmpty) return;

        // The fetch alone proves nothing: it may be older than the round, or come from a leader that has just started.
        _ends[answer.Partition] = Math.Min(end, (await ListEndsAsync(connections, [answer.Partition]))[answer.Partition]);
        if (answer.StableEnd < _ends[answer.Partition]) _held = answer.Partition;
    }

    /// <summary>Ends the round if it has reached its ends.</summary>
    /// <param name="beforeCallers">Runs before the callers continue. Returns their failure, or null.</param>
    public void EndIfReached(Func<Exception?> beforeCallers)
    {
        if (_ends is null || Left > 0) return;
        Exception? failure = beforeCallers();
        lock (_lock)
        {
            if (failure is null) _current!.TrySetResult();
            else Fail(_current, failure);
            (_current, _ends) = (null, null);
        }
    }

    /// <summary>Fails all waiting and later callers.</summary>
    public void Fail(Exception failure)
    {
        lock (_lock)
        {
            _failure = failure;
            Fail(_current, failure);
            Fail(_next, failure);
        }
    }

    private static void Fail(TaskCompletionSource? round, Exception failure)
    {
        if (round?.TrySetException(failure) == true) _ = round.Task.Exception; // A round may have no caller to observe it.
    }

    private static TaskCompletionSource NewRound() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Committed records may lie behind an open transaction, so the ends include open ones.
    private Task<Dictionary<int, long>> ListEndsAsync(KafkaCluster connections, int[] partitions) =>
        PartitionOffsets.ListAsync(connections, topic, partitions, PartitionOffsets.End);
}
