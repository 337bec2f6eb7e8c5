using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// An application that never cleans up after its clients. Each deployment brings new producers, groups and transactional ids, and a topic
/// with a share group. All deployments do the same amount of work, so whatever grows has been left behind.
/// </summary>
internal sealed class Shop(TestCluster cluster, FastClock clock)
{
    public const int Partitions = 3;

    /// <summary>The topic that is kept for ever, in the object store.</summary>
    public const string Archive = "archive";

    public const string Events = "events";

    private const string Prices = "prices";
    private const string Jobs = "jobs";
    private const string Release = "release-";
    private const int Producers = 90;
    private const int Groups = 60;
    private const int BusyCommits = 140;
    private const int Transactions = 18;
    private const int KeptReleases = 2;

    /// <summary>The default for records and for offsets.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);

    private readonly Promises _promises = new();
    private readonly JobQueue _queue = new("workers", Jobs);
    private readonly Queue<string> _releases = new();
    private int _deployments;

    public async Task OpenAsync()
    {
        await cluster.Client.CreateTopicAsync(Events, Partitions, 3);
        await cluster.Client.CreateTopicAsync(
            Archive, Partitions, 3, ("retention.ms", "-1"), ("local.retention.ms", $"{Retention.TotalMilliseconds}"));
        await cluster.Client.CreateTopicAsync(Prices, 1, 3, ("cleanup.policy", "compact"));
        await cluster.Client.CreateTopicAsync(Jobs, 1, 3);
        await _queue.BeginAsync(cluster.Client);
    }

    public Task DeployAsync()
    {
        _deployments++;
        Func<Caller, Task>[] parts = [ProduceAsync, ConsumeAsync, CommitOftenAsync, TransactAsync, QueueAsync, ReleaseAsync];
        return Task.WhenAll(parts.Select(async part =>
        {
            using Caller caller = new(cluster.Client);
            await part(caller);
        }));
    }

    /// <summary>A producer ends in the middle of a transaction. Until that has timed out, no backup is complete.</summary>
    public async Task CrashAsync()
    {
        using Caller caller = new(cluster.Client);
        await BeginTransactionAsync(caller, $"crashed-{_deployments:00}", _deployments % Partitions);
    }

    /// <summary>Requires that a restored cluster has all that was acknowledged and has not expired. Returns a summary.</summary>
    public async Task<string> CompareAsync(TestCluster restored)
    {
        MetadataResponse all = await restored.Client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
        IEnumerable<string> names = all.Topics.Select(topic => topic.Name!);
        Assert.Equal(_releases, names.Where(name => name.StartsWith(Release, StringComparison.Ordinal)).Order(StringComparer.Ordinal));
        DateTimeOffset since = clock.Now - Retention + TimeSpan.FromHours(1); // Nothing since then expires during the comparison.
        int archived = await _promises.CompareAsync(restored, Archive, Partitions, DateTimeOffset.MinValue);
        int others = await _promises.CompareKeysAsync(restored, Prices) + await _promises.CompareAsync(restored, Jobs, 1, since);
        foreach (string topic in (string[])[Events, _releases.Last()])
            others += await _promises.CompareAsync(restored, topic, Partitions, since);
        int groups = await _promises.CompareOffsetsAsync(restored, since);
        int jobs = await _queue.WorkAsync(restored.Client);
        return $"{archived} archived records, {others} other records, the offsets of {groups} groups, {jobs} waiting jobs";
    }

    private static IEnumerable<string> Keys(int count) => Enumerable.Range(0, count).Select(number => $"k{number}");

    private async Task ProduceAsync(Caller caller)
    {
        for (int i = 0; i < Producers; i++) await WriteAsync(caller, Events, i % Partitions, records: 20);
        await WriteAsync(caller, Prices, 0, records: 500);
    }

    /// <summary>Every second group has a member, which never leaves.</summary>
    private async Task ConsumeAsync(Caller caller)
    {
        for (int i = 0; i < Groups; i++)
        {
            string group = $"readers-{_deployments:00}-{i:00}";
            await CommitAsync(caller, group, _deployments + i, metadata: "");
            if (i % 2 == 0) continue;
            ConsumerGroupHeartbeatRequest join = new()
            {
                GroupId = group,
                MemberId = $"{Guid.NewGuid()}",
                RebalanceTimeoutMs = 300_000,
                SubscribedTopicNames = [Events],
                TopicPartitions = [],
            };
            await caller.AskGroupAsync(group, join, 1, answer => answer.ErrorCode);
        }
    }

    /// <summary>A group that stays all year writes so much that its coordinator must cut its log every two months.</summary>
    private async Task CommitOftenAsync(Caller caller)
    {
        string metadata = new('x', 4_000);
        for (int i = 0; i < BusyCommits; i++) await CommitAsync(caller, "busy", (_deployments * BusyCommits) + i, metadata);
    }

    private async Task CommitAsync(Caller caller, string group, long offset, string metadata)
    {
        OffsetCommitRequest commit = new() { GroupId = group, MemberId = "", Topics = [new() { Name = Events }] };
        for (int partition = 0; partition < Partitions; partition++)
            commit.Topics[0].Partitions.Add(new() { PartitionIndex = partition, CommittedOffset = offset, CommittedMetadata = metadata });
        await caller.AskGroupAsync(group, commit, 9, answer => answer.Topics[0].Partitions.Max(one => one.ErrorCode));
        _promises.AddOffset(group, offset, clock.Now);
    }

    /// <summary>Every second transaction is aborted.</summary>
    private async Task TransactAsync(Caller caller)
    {
        for (int i = 0; i < Transactions; i++)
        {
            string id = $"till-{_deployments:00}-{i:00}";
            (Producer producer, List<Entry> written) = await BeginTransactionAsync(caller, id, i % Partitions);
            EndTxnRequest end = new()
            {
                TransactionalId = id,
                ProducerId = producer.Id,
                ProducerEpoch = producer.Epoch,
                Committed = i % 2 == 0,
            };
            await caller.AskTransactionAsync(id, end, 3, answer => answer.ErrorCode);
            if (end.Committed) _promises.Add(written);
        }
    }

    private async Task<(Producer Producer, List<Entry> Written)> BeginTransactionAsync(Caller caller, string id, int partition)
    {
        Producer producer = await caller.NewProducerAsync(id);
        AddPartitionsToTxnRequest add = new()
        {
            V3AndBelowTransactionalId = id,
            V3AndBelowProducerId = producer.Id,
            V3AndBelowProducerEpoch = producer.Epoch,
            V3AndBelowTopics = [new() { Name = Events, Partitions = [partition] }, new() { Name = Archive, Partitions = [partition] }],
        };
        await caller.AskTransactionAsync(
            id, add, 3, answer => answer.ResultsByTopicV3AndBelow.Max(topic => topic.ResultsByPartition[0].PartitionErrorCode));
        List<Entry> written = await caller.WriteAsync(producer, Events, partition, Keys(5), clock.Now);
        written.AddRange(await caller.WriteAsync(producer, Archive, partition, Keys(5), clock.Now));
        return (producer, written);
    }

    /// <summary>The new jobs wait for the next deployment, so the queue's position must outlast restarts and the restore.</summary>
    private async Task QueueAsync(Caller caller)
    {
        await _queue.WorkAsync(cluster.Client);
        _queue.Expect(await WriteAsync(caller, Jobs, 0, records: 100));
    }

    private async Task ReleaseAsync(Caller caller)
    {
        string topic = $"{Release}{_deployments:00}";
        await cluster.Client.CreateTopicAsync(topic, Partitions, 3);
        _releases.Enqueue(topic);
        JobQueue queue = new($"testers-{_deployments:00}", topic);
        await queue.BeginAsync(cluster.Client);
        queue.Expect(await WriteAsync(caller, topic, 0, records: 50));
        for (int partition = 1; partition < Partitions; partition++) await WriteAsync(caller, topic, partition, records: 500);
        await queue.WorkAsync(cluster.Client);
        if (_releases.Count > KeptReleases) await cluster.Client.DeleteTopicAsync(_releases.Dequeue());
    }

    private async Task<List<Entry>> WriteAsync(Caller caller, string topic, int partition, int records)
    {
        List<Entry> written = await caller.WriteAsync(await caller.NewProducerAsync(), topic, partition, Keys(records), clock.Now);
        _promises.Add(written);
        return written;
    }
}
