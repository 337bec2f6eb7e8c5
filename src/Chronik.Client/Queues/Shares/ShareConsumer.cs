using Chronik.Model;

namespace Chronik.Client;

/// <summary>
/// Keeps a member in its share group, and runs a reader for each leader of its partitions. The readers put the acquired records into <see
/// cref="Jobs"/>, from which the application takes its work.
/// </summary>
/// <remarks>Heartbeats have a loop of their own: a silent coordinator must not keep locks from their new leader.</remarks>
/// <param name="timeout">How long to wait for an answer.</param>
/// <param name="report">Gets each failure, on any thread. The member always tries again, so the caller decides when to stop.</param>
internal sealed class ShareConsumer(IDialer dialer, TimeSpan timeout, ShareOptions options, Action<string> warn, Action<Exception> report)
{
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DeadlineInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProblemDelay = TimeSpan.FromSeconds(10); // Longer than a change of leaders.

    private readonly Dictionary<(int Leader, Guid Topic), (ShareLeaderReader Reader, Task Running)> _readers = [];
    private readonly Rounds _lookups = new();
    private volatile ShareLeaderReader[] _readersIfComplete = []; // All readers; empty while a partition has no reader.
    private volatile ShareAssignment? _assignment; // Null until the member has joined, and may fetch.
    private volatile string? _lastFailure;
    private volatile bool _hasHeartbeatFailed;
    private Deadline _heartbeatMissedAt = Deadline.In(ProblemDelay);
    private Deadline _problemAt = Deadline.In(ProblemDelay);

    public ShareOptions Options => options;

    /// <summary>Must succeed once before the member joins. Its failures are reported and retried like all others.</summary>
    public Func<KafkaCluster, Task> Prepare { get; init; } = _ => Task.CompletedTask;

    public KnownGroupSettings GroupSettings { get; } = new(options, warn);

    public JobQueue Jobs { get; } = new(options, warn);

    /// <summary>Lets one reader fetch at a time.</summary>
    public FetchTurns Turns => LazyInitializer.EnsureInitialized(ref field, () => new FetchTurns(Jobs.Wake));

    /// <summary>True if no leader has a record for this member at the moment.</summary>
    public bool IsDrained => _readersIfComplete is [_, ..] readers && readers.All(reader => reader.IsDrained);

    /// <summary>Why the member has not joined, or has not reached its group or one of its leaders for a while; otherwise null.</summary>
    public string? Problem => _assignment is null ? _lastFailure ?? "the worker has not joined the group yet"
        : _problemAt.HasPassed ? _lastFailure ?? "a broker does not answer, or a partition has no leader" : null;

    private JobLocks Locks => Jobs.Locks;

    public string NameOf(int partition) => $"{options.Topic}-{partition}";

    /// <summary>Lets the member look up the leaders soon.</summary>
    public void FindLeaders() => _lookups.OnFailure();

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
        ShareGroupMember member = new(cluster, options.Group, options.Topic, options.WorkerName);
        using LeaderLookup leaders = new(dialer, options.Topic, timeout, abort.Token);
        await using Timer deadlines = new(_ => Jobs.CheckDeadlines(), null, DeadlineInterval, DeadlineInterval);
        Task heartbeats = StayInGroupAsync(cluster, member, stop);
        while (!stop.IsCancellationRequested)
        {
            await AttemptAsync(FollowLeadersOrRecreateAsync, stop);
            if (await _lookups.PauseAsync(Rounds.PauseMax, stop)) leaders.Invalidate();
            else NoteGoodRound();

            // A frozen leader closes no connection. Its successor may be known long before a request to it times out.
            foreach (((int leader, _), (ShareLeaderReader reader, Task running)) in _readers)
                if (reader.IsSilent && !running.IsCompleted) leaders.Invalidate(leader);
        }

        await Task.WhenAll(_readers.Values.Select(one => one.Running));
        while (Locks.HasAnswers && !abort.IsCancellationRequested) // A leader has just changed.
        {
            await Task.Delay(RetryTimeout.Backoff, CancellationToken.None);
            leaders.Invalidate();
            await AttemptAsync(FollowLeadersAsync, stop);
            await Task.WhenAll(_readers.Values.Select(one => one.Running));
        }

        if (Locks.HasAnswers) WarnOfLastAnswers();
        await heartbeats;
        await member.LeaveAsync().Quietly(); // If this fails, the coordinator removes the member after its session timeout.

        async Task FollowLeadersOrRecreateAsync()
        {
            try
            {
                await FollowLeadersAsync();
            }
            catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition && options.RecreateTopic is { } recreate)
            {
                await recreate(stop);
                FindLeaders();
            }
        }

        async Task FollowLeadersAsync()
        {
            if (_assignment is not { } assignment) return;
            ILookup<int, int> byLeader = await leaders.GroupByLeaderAsync([.. assignment.Partitions.Union(Locks.LockedPartitions)]);
            UpdateReaders(cluster.Pool, member, assignment, leaders, byLeader, stop);
        }
    }

    private async Task StayInGroupAsync(KafkaCluster cluster, ShareGroupMember member, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && !await AttemptAsync(PrepareAsync, stop)) await Task.Delay(Rounds.PauseMax, stop).Quietly();
        Rounds rounds = new();
        while (!stop.IsCancellationRequested)
        {
            TimeSpan pause = Rounds.PauseMax;
            _hasHeartbeatFailed = !await AttemptAsync(async () => pause = await HeartbeatAsync(cluster, member), stop);
            if (_hasHeartbeatFailed) rounds.OnFailure();
            await rounds.PauseAsync(pause, stop);
        }

        async Task PrepareAsync()
        {
            using KafkaCluster own = new(dialer, timeout, stop); // Unlike the heartbeats, it ends at once.
            await Prepare(own);
        }
    }

    private async Task<TimeSpan> HeartbeatAsync(KafkaCluster cluster, ShareGroupMember member)
    {
        TimeSpan pause = await member.HeartbeatAsync();
        _heartbeatMissedAt = Deadline.In(ProblemDelay);
        if (!member.HasJoined) return pause;

        // Before the first fetch, which may already bring a suspect.
        await GroupSettings.RefreshAsync(cluster);
        if (options.HasHandler) Jobs.SetDeliveryLimit(GroupSettings.DeliveryLimit);
        if (ReferenceEquals(_assignment, member.Assignment)) return pause;
        _assignment = member.Assignment;
        _lookups.Wake();
        return pause;
    }

    private void WarnOfLastAnswers() =>
        warn($"{options.Topic}: the last answers have not reached their leader, so their records may come again");

    private void NoteGoodRound()
    {
        if (_hasHeartbeatFailed || _assignment is not { } assignment) return;
        bool lacksLeader = assignment.Partitions.Count > 0 && _readersIfComplete.Length == 0;
        if (lacksLeader || _readersIfComplete.Any(reader => reader.IsSilent)) return;
        _problemAt = _heartbeatMissedAt;
        _lastFailure = null;
    }

    /// <summary>Returns false if the step has failed.</summary>
    private async Task<bool> AttemptAsync(Func<Task> step, CancellationToken stop)
    {
        try
        {
            await step();
            return true;
        }
        catch (TopicRecreatedException e)
        {
            warn(e.Message); // The group knows where it begins in the new topic.
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) Report(e);
        }

        return false;
    }

    /// <param name="byLeader">The assigned partitions, and those in which the member still has locks.</param>
    private void UpdateReaders(
        ConnectionPool pool, ShareGroupMember member, ShareAssignment assignment, LeaderLookup leaders, ILookup<int, int> byLeader,
        CancellationToken stop)
    {
        Guid topicId = leaders.TopicId;
        HashSet<int> assigned = assignment.TopicId == topicId ? [.. assignment.Partitions] : [];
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

        Locks.MoveLocks(topicId, byPartition); // Before new readers start: one without partitions and locks would end at once.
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
                connection = await pool.BorrowAsync(leaders.AddressOf(leader));
                await reader.RunAsync(new ShareFetcher(connection, member, topicId), stop);
            }
            catch when (stop.IsCancellationRequested && Locks.TakeDue(reader, out _, out _).Exists(one => !one.Job.Lock.IsMovable))
            {
                WarnOfLastAnswers();
            }
            finally
            {
                Turns.Remove(reader);
                Locks.OnLeaderLost(reader);
                if (connection is not null) pool.Close(connection);
            }
        }
    }
}
