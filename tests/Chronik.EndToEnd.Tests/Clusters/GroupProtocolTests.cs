using System.Collections.Concurrent;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Confluent.Kafka;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Consumers of Confluent.Kafka with both protocols in one group: no partition has two owners, no record comes twice.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class GroupProtocolTests : IAsyncLifetime
{
    private const string Topic = "orders";
    private const string Group = "billing";
    private const int Partitions = 6;

    private readonly TestCluster _cluster = new(
        3, null,
        [
            .. Scenario.Settings,
            "--set", "chronik.broker.group.consumer.min.heartbeat.interval.ms=200",
            "--set", "chronik.broker.group.consumer.heartbeat.interval.ms=200",
        ]);

    private readonly List<Member> _members = [];
    private readonly ConcurrentDictionary<int, Member> _owners = [];
    private readonly ConcurrentDictionary<(int Partition, long Offset), bool> _read = [];
    private readonly ConcurrentQueue<string> _findings = [];

    private string Bootstrap => string.Join(',', _cluster.Nodes.Select(node => $"{node.Kafka.Host}:{node.Kafka.Port}"));

    public Task InitializeAsync() => _cluster.StartAllAsync();

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_members.Select(member => member.StopAsync()));
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_group_changes_to_the_consumer_protocol_and_back_and_loses_its_coordinator_in_between()
    {
        await _cluster.Client.CreateTopicAsync(Topic, Partitions, replicas: 3);
        using IProducer<Null, string> producer =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = Bootstrap, EnableIdempotence = true })
                .SetLogHandler((_, _) => { }).Build();
        try
        {
            Member classic = Start(GroupProtocol.Classic);
            await WorksAsync(producer, isConsumerGroup: false);
            Member[] consumers = [Start(GroupProtocol.Consumer), Start(GroupProtocol.Consumer)];
            await WorksAsync(producer, isConsumerGroup: true);
            await classic.StopAsync();
            await WorksAsync(producer, isConsumerGroup: true);

            NodeId? coordinator = null;
            await Eventually.TrueAsync(
                async () => (coordinator = (await _cluster.Client.CoordinatorAsync(Group))?.Node) is not null, "a coordinator");
            _cluster[coordinator!.Value].Kill();
            Start(GroupProtocol.Classic);
            await WorksAsync(producer, isConsumerGroup: true);
            foreach (Member consumer in consumers) await consumer.StopAsync();
            await WorksAsync(producer, isConsumerGroup: false);
        }
        catch (TimeoutException e)
        {
            throw new XunitException($"{e.Message}\n{string.Join('\n', _findings)}\n{_cluster.Story()}", e);
        }

        Assert.Empty(_findings);
    }

    private Member Start(GroupProtocol protocol)
    {
        _members.Add(new Member(this, protocol));
        return _members[^1];
    }

    /// <summary>Writes records until the members share the partitions evenly, and waits until they have read all.</summary>
    private async Task WorksAsync(IProducer<Null, string> producer, bool isConsumerGroup)
    {
        List<DeliveryResult<Null, string>> written = [];
        Member[] running = [.. _members.Where(member => member.IsRunning)];
        await Eventually.TrueAsync(async () =>
        {
            written.AddRange(await Task.WhenAll(Enumerable.Range(0, Partitions).Select(
                i => producer.ProduceAsync(new Confluent.Kafka.TopicPartition(Topic, i), new Message<Null, string> { Value = "order" }))));
            return running.All(member => _owners.Values.Count(owner => owner == member) == Partitions / running.Length)
                && await IsConsumerGroupAsync() == isConsumerGroup;
        }, $"{running.Length} members share the partitions");
        await Eventually.TrueAsync(
            () => Task.FromResult(written.TrueForAll(record => _read.ContainsKey((record.Partition, record.Offset)))),
            "all records are read");
    }

    private async Task<bool?> IsConsumerGroupAsync()
    {
        if (await _cluster.Client.CoordinatorAsync(Group) is not { } coordinator) return null;
        using Connection connection = await Connection.OpenAsync(coordinator.Address);
        ListGroupsResponse answer = await connection.CallAsync(new ListGroupsRequest(), 5);
        return answer.Groups.Find(group => group.GroupId == Group) is { } found ? found.GroupType == "consumer" : null;
    }

    /// <summary>Reads on a thread of its own. The library commits what was read before it gives a partition back.</summary>
    private sealed class Member
    {
        private readonly GroupProtocolTests _test;
        private readonly Task _reading;
        private volatile bool _mustStop;

        public Member(GroupProtocolTests test, GroupProtocol protocol)
        {
            _test = test;
            ConsumerConfig config = new()
            {
                BootstrapServers = test.Bootstrap,
                GroupId = Group,
                GroupProtocol = protocol,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                FetchWaitMaxMs = 50,
            };
            if (protocol == GroupProtocol.Classic) config.HeartbeatIntervalMs = 200;
            _reading = Task.Factory.StartNew(() => Read(config), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        public bool IsRunning => !_mustStop;

        public Task StopAsync()
        {
            _mustStop = true;
            return _reading;
        }

        private void Read(ConsumerConfig config)
        {
            using IConsumer<Ignore, Ignore> consumer = new ConsumerBuilder<Ignore, Ignore>(config)
                .SetLogHandler((_, _) => { })
                .SetPartitionsAssignedHandler((_, partitions) => partitions.ForEach(one => Take(one.Partition)))
                .SetPartitionsRevokedHandler((_, all) => all.ForEach(one => _test._owners.TryRemove(new(one.Partition, this))))
                .SetPartitionsLostHandler((_, partitions) => _test._findings.Enqueue($"a member has lost {partitions.Count} partitions"))
                .Build();
            consumer.Subscribe(Topic);
            while (!_mustStop)
                if (consumer.Consume(50) is { } record && !_test._read.TryAdd((record.Partition, record.Offset), true))
                    _test._findings.Enqueue($"{record.TopicPartitionOffset} is read twice");
            consumer.Close();
        }

        private void Take(int partition)
        {
            if (!_test._owners.TryAdd(partition, this)) _test._findings.Enqueue($"partition {partition} has two owners");
        }
    }
}
