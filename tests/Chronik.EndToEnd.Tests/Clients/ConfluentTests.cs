using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.EndToEnd.Tests.Clients;

[Collection(BrokerCollection.Name)]
[Trait("Tier", "2")]
public sealed class ConfluentTests
{
    private readonly string _topic = BrokerFixture.NewName("confluent");
    private readonly string _bootstrap;

    public ConfluentTests(BrokerFixture broker) => _bootstrap = broker.Bootstrap;

    [Fact]
    public async Task An_idempotent_producers_values_arrive_once_and_in_order()
    {
        using (IProducer<string, string> producer =
            Producer(new() { EnableIdempotence = true, LingerMs = 2, CompressionType = CompressionType.Zstd }))
        {
            for (int i = 0; i < 5000; i++)
            {
                producer.Produce(_topic, Message(i));
            }

            Assert.Equal(0, producer.Flush(Eventually.Timeout));
        }

        Assert.Equal(Enumerable.Range(0, 5000).Select(i => $"v{i}"), await ReadAsync(BrokerFixture.NewName("group"), 5000));
    }

    [Fact]
    public async Task Two_members_share_the_partitions_of_a_topic()
    {
        using IAdminClient admin = Admin();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = _topic, NumPartitions = 4 }]);
        string group = BrokerFixture.NewName("group");
        using IConsumer<string, string> first = Consumer(group, PartitionAssignmentStrategy.CooperativeSticky);
        using IConsumer<string, string> second = Consumer(group, PartitionAssignmentStrategy.CooperativeSticky);
        first.Subscribe(_topic);
        second.Subscribe(_topic);

        // Members take part in a rebalance only while they poll.
        await Eventually.TrueAsync(() =>
        {
            first.Consume(50);
            second.Consume(50);
            return first.Assignment.Count == 2 && second.Assignment.Count == 2;
        });

        Assert.Equal([0, 1, 2, 3], first.Assignment.Concat(second.Assignment).Select(p => p.Partition.Value).Order());
        first.Close();
        second.Close();
    }

    [Fact]
    public async Task Members_of_the_consumer_protocol_share_a_topic_and_continue_at_their_offsets()
    {
        using IAdminClient admin = Admin();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = _topic, NumPartitions = 4 }]);
        await ProduceAsync(20);
        string group = BrokerFixture.NewName("group");
        List<string> read = [];
        using (IConsumer<string, string> first = Member(group))
        using (IConsumer<string, string> second = Member(group))
        {
            await Eventually.TrueAsync(() =>
            {
                foreach (IConsumer<string, string> member in (IConsumer<string, string>[])[first, second])
                {
                    if (member.Consume(50) is not { } record) continue;
                    read.Add(record.Message.Value);
                    member.Commit(record);
                }

                return first.Assignment.Count == 2 && second.Assignment.Count == 2 && read.Count >= 20;
            });

            Assert.Equal([0, 1, 2, 3], first.Assignment.Concat(second.Assignment).Select(p => p.Partition.Value).Order());
            ConsumerGroupDescription described =
                (await admin.DescribeConsumerGroupsAsync([group])).ConsumerGroupDescriptions.Single();
            Assert.Equal((2, ConsumerGroupState.Stable), (described.Members.Count, described.State));
            first.Close();
            second.Close();
        }

        Assert.Equal(Enumerable.Range(0, 20).Select(i => $"v{i}").Order(), read.Order());
        await ProduceAsync(1);
        using IConsumer<string, string> third = Member(group);
        Assert.Equal("v0", third.Consume(Eventually.Timeout).Message.Value);
        third.Close();
    }

    [Fact]
    public async Task A_group_continues_at_its_committed_offsets()
    {
        await ProduceAsync(10);
        string group = BrokerFixture.NewName("group");
        Assert.Equal(["v0", "v1", "v2"], await ReadAsync(group, 3));
        Assert.Equal(["v3", "v4"], await ReadAsync(group, 2));

        using IAdminClient admin = Admin();
        List<ListConsumerGroupOffsetsResult> offsets =
            await admin.ListConsumerGroupOffsetsAsync([new ConsumerGroupTopicPartitions(group, null)]);
        Assert.Equal(5, Assert.Single(offsets[0].Partitions).Offset.Value);
        await admin.DeleteGroupsAsync([group]);
    }

    [Fact]
    public async Task Settings_are_described_and_altered()
    {
        using IAdminClient admin = Admin();
        await admin.CreateTopicsAsync(
        [
            new TopicSpecification { Name = _topic, Configs = new() { ["retention.ms"] = "3600000" } },
        ]);
        ConfigResource resource = new() { Type = ResourceType.Topic, Name = _topic };
        Assert.Equal("3600000", (await admin.DescribeConfigsAsync([resource]))[0].Entries["retention.ms"].Value);
        await admin.IncrementalAlterConfigsAsync(new()
        {
            [resource] = [new ConfigEntry { Name = "retention.ms", Value = "7200000", IncrementalOperation = AlterConfigOpType.Set }],
        });
        Assert.Equal("7200000", (await admin.DescribeConfigsAsync([resource]))[0].Entries["retention.ms"].Value);
    }

    [Fact]
    public async Task Deleting_records_keeps_the_offsets_of_the_others()
    {
        await ProduceAsync(10);
        using IAdminClient admin = Admin();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset(_topic, 0, 6)]);
        ListOffsetsResult start = await admin.ListOffsetsAsync(
            [new TopicPartitionOffsetSpec { TopicPartition = new(_topic, 0), OffsetSpec = OffsetSpec.Earliest() }]);
        Assert.Equal(6, start.ResultInfos[0].TopicPartitionOffsetError.Offset.Value);
        Assert.Equal(["v6", "v7"], await ReadAsync(BrokerFixture.NewName("group"), 2));
        await admin.DeleteTopicsAsync([_topic]);
    }

    [Fact]
    public async Task Timestamps_find_offsets()
    {
        await ProduceAsync(5);
        using IConsumer<string, string> consumer = Consumer(BrokerFixture.NewName("group"));
        TopicPartitionTimestamp asked = new(_topic, 0, new Timestamp(1003, TimestampType.CreateTime));
        List<TopicPartitionOffset> found = consumer.OffsetsForTimes([asked], Eventually.Timeout);
        Assert.Equal(3, found[0].Offset.Value);
    }

    [Fact]
    public async Task kcat_L_lists_the_metadata_of_all_topics()
    {
        await ProduceAsync(1);
        using IAdminClient admin = Admin();
        Confluent.Kafka.Metadata metadata = admin.GetMetadata(Eventually.Timeout);
        Assert.Contains(_bootstrap, metadata.Brokers.Select(broker => $"{broker.Host}:{broker.Port}"));
        Assert.Single(metadata.Topics.Single(topic => topic.Topic == _topic).Partitions);
        Assert.Equal([_topic], admin.GetMetadata(_topic, Eventually.Timeout).Topics.Select(topic => topic.Topic));
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task A_subscription_by_expression_reads_every_topic_that_matches(GroupProtocol protocol)
    {
        string[] topics = [$"{_topic}-a", $"{_topic}-b"];
        foreach (string topic in topics)
        {
            await ProduceAsync(1, topic);
        }

        string group = BrokerFixture.NewName("group");
        string expression = $"^{_topic}-.*";
        using IConsumer<string, string> consumer = protocol == GroupProtocol.Consumer ? Member(group, expression) : Consumer(group);
        if (protocol == GroupProtocol.Classic) consumer.Subscribe(expression);
        string?[] read = [consumer.Consume(Eventually.Timeout)?.Topic, consumer.Consume(Eventually.Timeout)?.Topic];
        Assert.True(
            topics.SequenceEqual(read.Order()), $"read [{string.Join(", ", read)}], assigned [{string.Join(", ", consumer.Assignment)}]");
        consumer.Close();
    }

    private static Message<string, string> Message(int i) =>
        new() { Key = "k", Value = $"v{i}", Timestamp = new Timestamp(1000 + i, TimestampType.CreateTime) };

    private async Task ProduceAsync(int count, string? topic = null)
    {
        using IProducer<string, string> producer = Producer(new ProducerConfig());
        for (int i = 0; i < count; i++)
        {
            await producer.ProduceAsync(topic ?? _topic, Message(i));
        }
    }

    private async Task<List<string>> ReadAsync(string group, int count)
    {
        using IConsumer<string, string> consumer = Consumer(group);
        consumer.Subscribe(_topic);
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        List<string> values =
            await Task.Run(() => Enumerable.Range(0, count).Select(_ => consumer.Consume(timeout.Token).Message.Value).ToList());
        consumer.Commit();
        consumer.Close();
        return values;
    }

    private IProducer<string, string> Producer(ProducerConfig config)
    {
        config.BootstrapServers = _bootstrap;
        return new ProducerBuilder<string, string>(config).Build();
    }

    private IConsumer<string, string> Consumer(
        string group, PartitionAssignmentStrategy strategy = PartitionAssignmentStrategy.Range)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = _bootstrap,
            GroupId = group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
            PartitionAssignmentStrategy = strategy,
        };
        return new ConsumerBuilder<string, string>(config).Build();
    }

    /// <summary>A member that has subscribed to the topic with the consumer protocol (KIP-848).</summary>
    private IConsumer<string, string> Member(string group, string? subscription = null)
    {
        IConsumer<string, string> member = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = _bootstrap,
            GroupId = group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
            GroupProtocol = GroupProtocol.Consumer,
        }).Build();
        member.Subscribe(subscription ?? _topic);
        return member;
    }

    private IAdminClient Admin() => new AdminClientBuilder(new AdminClientConfig { BootstrapServers = _bootstrap }).Build();
}
