namespace Chronik.Clients;

/// <summary>
/// Keeps a member in its share group, and runs a reader for each leader of its partitions. The readers put the acquired records into <see
/// cref="Jobs"/>, from which the application takes its work.
/// </summary>
/// <param name="timeout">How long to wait for an answer.</param>
/// <param name="report">Gets each failure, on any thread. The member always tries again, so the caller decides when to stop.</param>
internal sealed class ShareConsumer(IDialer dialer, TimeSpan timeout, ShareOptions options, Action<string> warn, Action<Exception> report)
{
    private static readonly TimeSpan HeartbeatPauseMax = TimeSpan.FromSeconds(1); // Short, because heartbeats bring new partitions.
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<(int Leader, Guid Topic), (ShareLeaderReader Reader, Task Running)> _readers = [];
    private volatile ShareLeaderReader[] _readersIfComplete = []; // All readers; empty while a partition has no reader.
    private int _hasFailed; // 1 after a failure, so that the leaders are looked up again.

    public ShareOptions Options => options;

    public JobQueue Jobs { get; } = new(options, warn);

    /// <summary>Lets one reader fetch at a time.</summary>
    public FetchTurns Turns => LazyInitializer.EnsureInitialized(ref field, () => new FetchTurns(Jobs.Wake));

    /// <summary>True if no leader has a record for this member at the moment.</summary>
    public bool IsDrained => _readersIfComplete is [_, ..] readers && readers.All(reader => reader.IsDrained);

    public void Warn(string problem) => warn(problem);

    public void Report(Exception failure)
    {
        _hasFailed = 1;
        report(failure);
    }

    /// <summary>Runs until it is stopped. Then sends the last acknowledgements, and leaves the group.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource abort = new();
        await using CancellationTokenRegistration leaving = stop.Register(() => abort.CancelAfter(LeaveTimeout));
        using KafkaCluster cluster = new(dialer, timeout, abort.Token);
        ShareGroupMember member = new(cluster, options.Group, options.Topic);
        TopicLeaders leaders = new(cluster, options.Topic, timeout);
        while (!stop.IsCancellationRequested)
        {
            TimeSpan pause = HeartbeatPauseMax;
            if (Interlocked.Exchange(ref _hasFailed, 0) == 1) leaders.Invalidate();

            // The second step runs even if the heartbeat fails, because leaders serve a member also while its coordinator is away.
            await AttemptAsync(async () => pause = await member.HeartbeatAsync(), stop);
            await AttemptAsync(async () =>
            {
                ILookup<int, int> byLeader = await leaders.GroupByLeaderAsync(member.Partitions);
                foreach (int partition in byLeader.SelectMany(led => led)) leaders.OnSuccess(partition); // It no longer counts as failing.
                UpdateReaders(cluster, member, byLeader, stop);
            }, stop);
            await Task.Delay(pause < HeartbeatPauseMax ? pause : HeartbeatPauseMax, stop).Quietly();
        }

        await Task.WhenAll(_readers.Values.Select(one => one.Running));
        await member.LeaveAsync().Quietly(); // If this fails, the coordinator removes the member after its session timeout.
    }

    private async Task AttemptAsync(Func<Task> step, CancellationToken stop)
    {
        try
        {
            await step();
        }
        catch (TopicRecreatedException e)
        {
            warn(e.Message); // The group knows where it begins in the new topic.
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) Report(e);
        }
    }

    private void UpdateReaders(KafkaCluster cluster, ShareGroupMember member, ILookup<int, int> byLeader, CancellationToken stop)
    {
        Guid topicId = member.TopicId;
        foreach (((int Leader, Guid Topic) key, (ShareLeaderReader reader, Task running)) in _readers)
        {
            reader.Partitions = key.Topic == topicId ? [.. byLeader[key.Leader]] : [];
            if (running.IsCompleted) _readers.Remove(key);
        }

        foreach (IGrouping<int, int> led in byLeader.Where(led => !_readers.ContainsKey((led.Key, topicId))))
        {
            ShareLeaderReader reader = new(this, topicId) { Partitions = [.. led] };
            _readers[(led.Key, topicId)] = (reader, AttemptAsync(() => ReadAsync(reader, led.Key), stop));
        }

        bool isComplete = byLeader.Sum(led => led.Count()) == member.Partitions.Count;
        _readersIfComplete = isComplete ? [.. _readers.Values.Select(one => one.Reader)] : [];

        // A share session ends with its connection. So the reader borrows a connection for its whole life, and shares it with no heartbeat.
        async Task ReadAsync(ShareLeaderReader reader, int leader)
        {
            ClientConnection connection = await cluster.Pool.BorrowAsync(cluster.AddressOf(leader));
            try
            {
                await reader.RunAsync(new ShareFetcher(connection, member, topicId), stop);
            }
            catch when (stop.IsCancellationRequested && Jobs.FindDue(reader, out _, out _).Count > 0)
            {
                warn($"{options.Topic}: the last answers have not reached {connection.Address}, so their records may come again");
            }
            finally
            {
                Turns.Remove(reader);
                Jobs.LoseLocks(reader);
                cluster.Pool.Close(connection);
            }
        }
    }
}
