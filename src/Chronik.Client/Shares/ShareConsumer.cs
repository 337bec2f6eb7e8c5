namespace Chronik.Client;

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
    private static readonly TimeSpan DeadlineInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProblemDelay = TimeSpan.FromSeconds(10); // Longer than a change of leaders.

    private readonly Dictionary<(int Leader, Guid Topic), (ShareLeaderReader Reader, Task Running)> _readers = [];
    private volatile ShareLeaderReader[] _readersIfComplete = []; // All readers; empty while a partition has no reader.
    private volatile TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously); // Renewed in each round.
    private volatile string? _lastFailure;
    private Deadline _problemAt = Deadline.In(ProblemDelay);
    private volatile ShareGroupMember? _member;

    public ShareOptions Options => options;

    public bool WarnsOfSkippedRecords { get; init; }

    public bool HasJoined => _member is { HasJoined: true };

    public JobQueue Jobs { get; } = new(options, warn);

    /// <summary>Lets one reader fetch at a time.</summary>
    public FetchTurns Turns => LazyInitializer.EnsureInitialized(ref field, () => new FetchTurns(Jobs.Wake));

    /// <summary>True if no leader has a record for this member at the moment.</summary>
    public bool IsDrained => _readersIfComplete is [_, ..] readers && readers.All(reader => reader.IsDrained);

    /// <summary>Why the member has not reached its group or one of its leaders for a while; null if it has.</summary>
    public string? Problem => _problemAt.HasPassed ? _lastFailure ?? "a broker does not answer, or a partition has no leader" : null;

    public string NameOf(int partition) => $"{options.Topic}-{partition}";

    /// <summary>Lets the member look up the leaders soon.</summary>
    public void FindLeaders() => _failed.TrySetResult();

    public void Warn(string problem) => warn(problem);

    public void Report(Exception failure)
    {
        _lastFailure = failure.Message;
        FindLeaders();
        report(failure);
    }

    /// <summary>Runs until it is stopped. Then sends the last acknowledgements, and leaves the group.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource abort = new();
        await using CancellationTokenRegistration leaving = stop.Register(() => abort.CancelAfter(LeaveTimeout));
        using KafkaCluster cluster = new(dialer, timeout, abort.Token);
        NewGroupCheck? check = WarnsOfSkippedRecords ? new(dialer, options, warn) : null;
        ShareGroupMember member = _member = new(cluster, options.Group, options.Topic, options.WorkerName, check);
        TopicLeaders leaders = new(cluster, options.Topic, timeout);
        await using Timer deadlines = new(_ => Jobs.CheckDeadlines(), null, DeadlineInterval, DeadlineInterval);
        TimeSpan backoff = RetryTimeout.Backoff;
        while (!stop.IsCancellationRequested)
        {
            // The second step runs even if the heartbeat fails, because leaders serve a member also while its coordinator is away.
            TimeSpan pause = HeartbeatPauseMax;
            await AttemptAsync(async () => pause = Shorter(await member.HeartbeatAsync(), pause), stop);
            await AttemptAsync(FollowLeadersAsync, stop);

            // A failure ends the pause early, but less so with each further one.
            await Task.WhenAll(_failed.Task, Task.Delay(backoff, stop)).WaitAsync(pause, stop).Quietly();
            bool hasFailed = _failed.Task.IsCompleted;
            _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            backoff = hasFailed ? Shorter(backoff * 2, HeartbeatPauseMax) : RetryTimeout.Backoff;
            if (hasFailed) leaders.Invalidate();
            else NoteGoodRound(member);
        }

        await Task.WhenAll(_readers.Values.Select(one => one.Running));
        while (Jobs.HasAnswers && !abort.IsCancellationRequested) // A leader has just changed.
        {
            await Task.Delay(RetryTimeout.Backoff, CancellationToken.None);
            leaders.Invalidate();
            await AttemptAsync(FollowLeadersAsync, stop);
            await Task.WhenAll(_readers.Values.Select(one => one.Running));
        }

        if (Jobs.HasAnswers) WarnOfLastAnswers();
        await member.LeaveAsync().Quietly(); // If this fails, the coordinator removes the member after its session timeout.

        async Task FollowLeadersAsync()
        {
            ILookup<int, int> byLeader = await leaders.GroupByLeaderAsync([.. member.Partitions.Union(Jobs.LockedPartitions)]);
            foreach (int partition in byLeader.SelectMany(led => led)) leaders.OnSuccess(partition); // It no longer counts as failing.
            UpdateReaders(cluster, member, leaders.TopicId, byLeader, stop);
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private void WarnOfLastAnswers() =>
        warn($"{options.Topic}: the last answers have not reached their leader, so their records may come again");

    private void NoteGoodRound(ShareGroupMember member)
    {
        bool lacksLeader = member.Partitions.Count > 0 && _readersIfComplete.Length == 0;
        if (lacksLeader || _readersIfComplete.Any(reader => reader.IsSilent)) return;
        _problemAt = Deadline.In(ProblemDelay);
        _lastFailure = null;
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

    /// <param name="byLeader">The assigned partitions, and those in which the member still has locks.</param>
    private void UpdateReaders(
        KafkaCluster cluster, ShareGroupMember member, Guid topicId, ILookup<int, int> byLeader, CancellationToken stop)
    {
        HashSet<int> assigned = member.TopicId == topicId ? [.. member.Partitions] : [];
        foreach (((int Leader, Guid Topic) key, (ShareLeaderReader reader, Task running)) in _readers)
        {
            if (key.Topic != topicId || !byLeader.Contains(key.Leader)) reader.Partitions = [];
            if (running.IsCompleted) _readers.Remove(key);
        }

        Dictionary<int, ShareLeaderReader> byPartition = [];
        foreach (IGrouping<int, int> led in byLeader)
        {
            ShareLeaderReader reader = _readers.GetValueOrDefault((led.Key, topicId)).Reader ?? new(this, topicId);
            reader.Partitions = [.. led.Where(assigned.Contains)];
            foreach (int partition in led) byPartition[partition] = reader;
        }

        Jobs.MoveLocks(topicId, byPartition); // Before new readers start: one without partitions and locks would end at once.
        foreach (IGrouping<int, int> led in byLeader.Where(led => !_readers.ContainsKey((led.Key, topicId))))
        {
            ShareLeaderReader reader = byPartition[led.First()];
            _readers[(led.Key, topicId)] = (reader, AttemptAsync(() => ReadAsync(reader, led.Key), stop));
        }

        _readersIfComplete = assigned.All(byPartition.ContainsKey) ? [.. byPartition.Values.Distinct()] : [];

        // A share session ends with its connection. So the reader borrows a connection for its whole life, and shares it with no heartbeat.
        async Task ReadAsync(ShareLeaderReader reader, int leader)
        {
            ClientConnection? connection = null;
            try
            {
                connection = await cluster.Pool.BorrowAsync(cluster.AddressOf(leader));
                await reader.RunAsync(new ShareFetcher(connection, member, topicId), stop);
            }
            catch when (stop.IsCancellationRequested && Jobs.TakeDue(reader, out _, out _).Exists(one => !one.Job.Lock.IsMovable))
            {
                WarnOfLastAnswers();
            }
            finally
            {
                Turns.Remove(reader);
                Jobs.OnLeaderLost(reader);
                if (connection is not null) cluster.Pool.Close(connection);
            }
        }
    }
}
