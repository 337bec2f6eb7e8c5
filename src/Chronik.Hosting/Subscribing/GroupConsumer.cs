using Chronik.Client;
using Chronik.Model;

namespace Chronik.Hosting;

/// <summary>
/// The member of a consumer group behind a subscription or a source. It fetches, commits and sends heartbeats in the background, so a slow
/// application stays in its group.
/// </summary>
internal sealed class GroupConsumer(IActorCluster cluster, string topic, string group, int maxInFlight, ReadProblems problems)
{
    /// <summary>After this time without an Ack, the log names the record.</summary>
    public const int AckWarningSeconds = 60;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Deliveries Deliveries { get; } = new(maxInFlight);

    /// <summary>Completes after <see cref="StopAsync"/>, when the member has committed and left, or has tried that for too long.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <param name="path">Names the member. It is the same after a restart, so the member gets the same partitions again.</param>
    public void Start(string path)
    {
        string name = $"{cluster.InstanceName}{path}".Replace('/', '.').Replace('$', '_');
        Completion = cluster.Subscriptions.RunInTurn(name, () => RunAsync(name));
    }

    /// <param name="drainTimeout">How long records that the application has taken may still be acknowledged.</param>
    public async Task StopAsync(TimeSpan drainTimeout)
    {
        await Deliveries.DrainAsync().WaitAsync(drainTimeout).Quietly();
        _stopped.TrySetResult();
        await Completion.ConfigureAwait(false);
    }

    /// <summary>Deserializes a record. Tries again while the failure may be temporary, and the partition belongs to this member.</summary>
    public async ValueTask<ReadMessage> ReadAsync(MessageReader messages, Delivery delivery, int maxAttempts = int.MaxValue)
    {
        ReadRecord record = delivery.Record;
        for (int attempt = 1; ; attempt++)
        {
            ReadMessage read = await messages.ReadAsync(record).ConfigureAwait(false);
            if (read.Failure is not { } failure || !ValueFormat.MayBeTemporary(failure) || attempt >= maxAttempts) return read;
            problems.Warn($"{topic}-{record.Partition}: offset {record.Offset} is unreadable, so it is tried again: {failure.Message}");
            await Task.Delay(FailedRecords.PauseAfter(attempt)).ConfigureAwait(false);
            if (delivery.Partition.IsRevoked) return read; // A stop revokes all partitions, too.
        }
    }

    private async Task RunAsync(string name)
    {
        using CancellationTokenSource stop = new();
        Task running = Task.WhenAll(FetchAsync(stop.Token), KeepMembershipAsync(name, stop.Token));
        await _stopped.Task;
        await stop.CancelAsync();

        // A member that is still joining may outlast this wait. It then leaves the group in the background, because it would otherwise keep
        // its partitions until its session times out.
        await running.WaitAsync(LeaveTimeout).Quietly();
        if (Deliveries.FindUncommitted(out _).Count > 0)
            problems.Warn($"{topic}: the last acknowledged records could not be committed, and may be delivered again");
        Deliveries.Close();
    }

    private async Task KeepMembershipAsync(string name, CancellationToken stop)
    {
        using KafkaCluster connections = new(cluster.Dialer, IDialer.AnswerTimeout, CancellationToken.None);
        GroupMember member = new(connections, group, topic, name);
        bool isMember = false;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                // The commit and the heartbeat return false if the member must join again.
                isMember = isMember && await CommitAsync(member) && await member.HeartbeatIfDueAsync();
                if (!isMember) await JoinAsync(member);
                isMember = true;
                Deliveries.SetPaused(false);
            }
            catch (Exception e)
            {
                Deliveries.SetPaused(true);
                if (!stop.IsCancellationRequested) problems.Report(e);
            }

            await Task.Delay(Interval, stop).Quietly();
        }

        await CommitAsync(member).Quietly();
        await member.LeaveAsync().Quietly();
    }

    private async Task JoinAsync(GroupMember member)
    {
        Deliveries.SetPaused(true);
        await CommitAsync(member);
        int[] partitions = await member.JoinAsync();
        Deliveries.KeepOnly([.. partitions]);
        Deliveries.Assign(await member.CommittedAsync(partitions));
    }

    // Returns false if the member must join again.
    private async Task<bool> CommitAsync(GroupMember member)
    {
        List<UncommittedOffset> done = Deliveries.FindUncommitted(out Guid fetchedTopicId);
        if (done.Count == 0) return true;

        // A commit names its topic only by name. In a topic that was created again, these offsets would skip records.
        if (fetchedTopicId != Guid.Empty && await member.FindTopicIdAsync() != fetchedTopicId) return true;
        try
        {
            if (!await member.CommitAsync([.. done.Select(entry => KeyValuePair.Create(entry.Number, entry.Done))])) return false;
            foreach ((_, AssignedPartition partition, long offset) in done) partition.CommittedOffset = offset;
        }
        catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
        {
            // The topic is deleted. Heartbeats must continue, because a rebalance takes its partitions away.
        }

        return true;
    }

    // Fetches even while no partition needs records, so that a missing, forbidden or recreated topic is noticed soon.
    private async Task FetchAsync(CancellationToken stop)
    {
        using KafkaCluster connections = new(cluster.Dialer, IDialer.AnswerTimeout, stop);
        Fetcher fetcher = new(connections, topic, ClientHealth.RetryGracePeriod);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                (int generation, Dictionary<int, long> positions) = await Deliveries.NextFetchAsync(Interval, stop);
                Queue<ReadRecord> page = new();
                IReadOnlyList<FetchedPartition> answers = await fetcher.FetchAsync(positions);
                Dictionary<int, long> nextOffsets = answers.ToDictionary(answer => answer.Partition, answer => ReadIntoPage(answer, page));
                Deliveries.Add(generation, fetcher.TopicId, page, nextOffsets);
            }
            catch (TopicRecreatedException e)
            {
                problems.Warn($"{e.Message}: continuing with its oldest record");
                Deliveries.Restart(fetcher.TopicId);
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                problems.Report(e);
                if (e is not PartitionsUnavailableException) await Task.Delay(Interval, stop);
            }
        }
    }

    /// <summary>Adds the answer's records to the page. Returns the offset to fetch next.</summary>
    private long ReadIntoPage(FetchedPartition answer, Queue<ReadRecord> page)
    {
        if (answer.RestartAt is not null)
            problems.Warn($"{topic}-{answer.Partition} no longer has offset {answer.From}: continuing with its oldest record");
        return answer.Read((in _, in record) =>
        {
            page.Enqueue(ReadRecord.Of(answer.Partition, record));
            return true;
        });
    }
}
