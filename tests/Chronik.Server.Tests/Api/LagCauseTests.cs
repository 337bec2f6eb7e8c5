using System.Text.Json;
using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Broker;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Server.Tests.Metrics;
using Chronik.WebConsole;
using Confluent.Kafka;
using Microsoft.Extensions.Time.Testing;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary>Each cause of a lag, staged on a real broker. A fake clock stands in for the waiting.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class LagCauseTests(ConsoleBroker broker)
{
    private static long HourAgo => DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();

    [Fact]
    public async Task A_storm_needs_attention_without_lag_and_names_its_client()
    {
        await broker.CreateAsync("stormy");
        using KafkaCluster kafka = Connect(broker.Host);
        for (int i = 0; i < 7; i++)
        {
            GroupMember member = new(kafka, "storms", "stormy", instance: null);
            await member.JoinAsync();
            await member.CommitAsync([new(0, 0)]);
            await member.LeaveAsync();
        }

        GroupReport group = Assert.Single((await new Watch(broker.Host, "storms").PageAsync()).Attention!.Worst);
        Assert.Equal((LagCondition.Rebalancing, 0), (group.Condition, group.Lag));
        Assert.Matches("^The client chronik-console at .* has made it rebalance 6 times in a row. Last cause: left", group.Reason);
        JsonElement page = await broker.Api.GetAsync("groups/storms");
        Assert.Equal("Rebalancing left joined", page.Texts("condition", "rebalances.0.cause", "rebalances.1.cause"));
        Assert.StartsWith("The group rebalances again and again.", page.Text("findings.0.text"));
        await Eventually.GetAsync(
            () => Scrape.OfAsync(broker.Host), scrape => scrape.Text.Contains("""chronik_group_rebalance_repeats{group="storms"} 6"""));
        await broker.Api.CallAsync("DELETE", "groups/storms");
    }

    [Fact]
    public async Task An_open_transaction_is_named_only_if_the_group_waits_at_it_and_the_caller_may_see_it()
    {
        await broker.CreateAsync("refunds");
        using IProducer<string, string> producer = await BeginTransactionAsync("refund-job", "refunds");
        producer.CommitTransaction();
        producer.BeginTransaction();
        await producer.ProduceAsync("refunds", new Message<string, string> { Value = "open" });
        using KafkaCluster kafka = Connect(broker.Host);
        GroupMember member = new(kafka, "ledger", "refunds", instance: null);
        await member.JoinAsync();
        await member.CommitAsync([new(0, 0)]);
        Watch watch = new(broker.Host, "ledger");
        watch.Time.Advance(TimeSpan.FromSeconds(100));
        Assert.StartsWith("A consumer may hang", (await watch.RowAsync()).Advice);

        await member.CommitAsync([new(0, 1)]); // The marker of the first transaction is next.
        watch = new(broker.Host, "ledger");
        Assert.Null((await watch.PageAsync()).Attention);
        watch.Time.Advance(TimeSpan.FromSeconds(50));
        GroupReport held = Assert.Single((await watch.PageAsync()).Attention!.Worst);
        Assert.StartsWith("The transaction refund-job of the client refunder at 127.0.0.1 has been open for ", held.Reason);
        Assert.Equal((LagCondition.Stuck, "chronik transaction list"), (held.Condition, held.Command));
        GroupPage restricted = await watch.PageAsync(AclResourceType.Cluster, AclResourceType.TransactionalId);
        Assert.StartsWith("A transaction has been open for ", restricted.Rows[0].Reason);
        await Eventually.GetAsync(
            () => Scrape.OfAsync(broker.Host), scrape => Regex.IsMatch(scrape.Text, "chronik_transactions_oldest_age_seconds{.*} [1-9]"));

        producer.AbortTransaction();
        await Eventually.GetAsync(() => watch.PageAsync(), page => page.Attention is null);
        await member.LeaveAsync();
        await broker.Api.CallAsync("DELETE", "groups/ledger");
    }

    [Fact]
    public Task A_transactions_client_is_shown_only_to_those_who_may_describe_the_cluster() => WhileHeldAsync("secret", async (_, _) =>
    {
        Watch watch = new(broker.Host, "secret");
        watch.Time.Advance(TimeSpan.FromSeconds(50));
        Assert.StartsWith("The transaction secret has been open", (await watch.PageAsync(AclResourceType.Cluster)).Rows[0].Reason);
        Assert.Contains("secret of the client refunder", (await watch.PageAsync(AclResourceType.TransactionalId)).Rows[0].Reason);
    });

    [Fact]
    public Task A_group_gets_time_to_commit_after_a_long_transaction_has_ended() => WhileHeldAsync("freed", async (kafka, producer) =>
    {
        Watch watch = new(broker.Host, "freed");
        await watch.RowAsync();
        watch.Time.Advance(TimeSpan.FromSeconds(100));
        Assert.StartsWith("The transaction freed", (await watch.RowAsync()).Reason);

        producer.CommitTransaction();
        await Eventually.GetAsync(
            () => PartitionOffsets.ListAsync(kafka, "freed", [0], PartitionOffsets.End, isCommitted: true), ends => ends[0] > 0);
        watch.Time.Advance(TimeSpan.FromSeconds(100));
        Assert.Null((await watch.RowAsync()).Advice);
        watch.Time.Advance(TimeSpan.FromSeconds(89));
        Assert.Null((await watch.RowAsync()).Advice);
        watch.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.StartsWith("A consumer may hang", (await watch.RowAsync()).Advice);
    });

    [Fact]
    public Task A_groups_description_names_an_old_transaction_that_it_has_reached() => WhileHeldAsync("till", async (kafka, _) =>
    {
        GroupDetails group = await GroupDescription.OfAsync(kafka, "till");
        DateTimeOffset began = (await KnownTransactions.DescribeAsync(kafka, "till")).Began!.Value;
        Assert.Null(await TransactionWait.DescribeAsync(kafka, group, began.AddSeconds(44)));
        Assert.Equal(
            "The transaction till has been open for 45 s. Consumers of committed records stop at offset 0 of till-0. "
            + "Next: chronik transaction describe till",
            await TransactionWait.DescribeAsync(kafka, group, began.AddSeconds(45)));

        // A group that has read past the transaction's first record does not wait for commits.
        GroupDetails past = group with { Partitions = [group.Partitions[0] with { Committed = 1, End = 2, Lag = 1 }] };
        Assert.Null(await TransactionWait.DescribeAsync(kafka, past, began.AddSeconds(45)));
    });

    [Theory]
    [InlineData("hot", 1000, 100, "This partition is hot: it gets far more records than the others.")]
    [InlineData("even", 1000, 1000, "reads it, and is slower than the other members.")]
    [InlineData("quiet", 1, 1, "waiting in spread-quiet-0.")] // Old records tell nothing about today's writes.
    [InlineData("burst", 100, 100, "waiting in spread-burst-0.", 25_000, 150)] // The member reads more than arrives.
    public async Task A_hot_partition_is_told_from_a_slow_member_and_from_a_burst(
        string name, int records, int othersRecords, string cause, int backlog = 1000, int read = 1)
    {
        name = $"spread-{name}";
        await broker.CreateAsync(name, partitions: 2);
        await WriteAsync(broker.Host, name, 0, Enumerable.Repeat(Record("k", "v", HourAgo), backlog));
        using KafkaCluster kafka = Connect(broker.Host);
        using KafkaCluster other = Connect(broker.Host);
        GroupMember first = new(kafka, name, name, instance: null);
        GroupMember second = new(other, name, name, instance: null);
        await first.JoinAsync();
        Task joining = second.JoinAsync();
        await Eventually.GetAsync(first.HeartbeatAsync, isStable => !isStable);
        await Task.WhenAll(first.JoinAsync(), joining);
        await first.CommitAsync([new(0, 1), new(1, 0)]);
        Watch watch = new(broker.Host, name);
        await watch.RowAsync();
        await WriteAsync(broker.Host, name, 0, Enumerable.Repeat(Record("k", "v"), records));
        await WriteAsync(broker.Host, name, 1, Enumerable.Repeat(Record("k", "v"), othersRecords));
        watch.Time.Advance(TimeSpan.FromSeconds(15));
        await first.CommitAsync([new(0, 1 + read), new(1, othersRecords)]);
        GroupReport group = await watch.RowAsync();
        Assert.EndsWith(cause, group.Reason);
        Assert.DoesNotContain("Add members", group.Advice);
        await first.LeaveAsync();
        await second.LeaveAsync();
        await broker.Api.CallAsync("DELETE", $"groups/{name}");
    }

    [Fact]
    public async Task A_quota_is_named_instead_of_the_member()
    {
        await broker.CreateAsync("rationed");
        await broker.WriteAsync("rationed", Record("k", new string('v', 20_000), HourAgo));
        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = "rationed", limits = new { consumer_byte_rate = "100" } });
        ConsumerConfig config = new()
        {
            BootstrapServers = $"{broker.Host.KafkaEndpoints[0]}",
            GroupId = "rationed",
            ClientId = "rationed",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
        };
        using (IConsumer<string, string> consumer = new ConsumerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build())
        {
            consumer.Subscribe("rationed");
            Assert.NotNull(consumer.Consume(Eventually.Timeout));
            Watch watch = new(broker.Host, "rationed");
            await watch.RowAsync();
            watch.Time.Advance(TimeSpan.FromSeconds(100));
            GroupReport group = await watch.RowAsync();
            Assert.EndsWith("A quota throttles the client rationed at 127.0.0.1.", group.Reason);
            Assert.Equal("chronik quota list", group.Command);
            consumer.Close();
        }

        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = "rationed", limits = new { consumer_byte_rate = (string?)null } });
        await broker.Api.CallAsync("DELETE", "groups/rationed");
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_partition_that_stays_offline_is_named()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, ("chronik.broker.offsets.topic.num.partitions", "1"));
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "single", partitions: 3, replicas: 1);
        using KafkaCluster kafka = Connect(cluster[1]);
        await new GroupMember(kafka, "waits", "single", instance: null).JoinAsync();
        int coordinator = (await new Watch(cluster[1], "waits").RowAsync()).Coordinator;
        await cluster.StopAsync(cluster[1].Node!.Metadata.Topics["single"].Partitions.Select(one => one.Replicas[0].Value)
            .Last(node => node != coordinator));

        // Only the coordinator's node counts the time. On a busy machine, the coordinator may move, or miss a look.
        GroupAttention? attention = await Eventually.GetAsync(
            async () => (await Task.WhenAll(cluster.Hosts.Select(LookTwiceAsync))).OfType<GroupAttention>().FirstOrDefault(),
            found => found is not null);
        Assert.Matches("^single-. has had no leader that answers for 30 s.$", Assert.Single(attention!.Worst).Reason);

        static async Task<GroupAttention?> LookTwiceAsync(ChronikHost host)
        {
            Watch watch = new(host, "waits");
            Assert.Null((await watch.PageAsync()).Attention);
            watch.Time.Advance(TimeSpan.FromSeconds(30));
            return (await watch.PageAsync()).Attention;
        }
    }

    private async Task<IProducer<string, string>> BeginTransactionAsync(string id, string topic)
    {
        ProducerConfig config = new()
        {
            BootstrapServers = $"{broker.Host.KafkaEndpoints[0]}",
            TransactionalId = id,
            ClientId = "refunder",
            RetryBackoffMs = 10,
        };
        IProducer<string, string> producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync(topic, new Message<string, string> { Value = "first" });
        return producer;
    }

    /// <summary>Runs a test while a group waits at an open transaction. The group, the topic and the transaction share a name.</summary>
    private async Task WhileHeldAsync(string name, Func<KafkaCluster, IProducer<string, string>, Task> test)
    {
        await broker.CreateAsync(name);
        using IProducer<string, string> producer = await BeginTransactionAsync(name, name);
        using KafkaCluster kafka = Connect(broker.Host);
        GroupMember member = new(kafka, name, name, instance: null);
        await member.JoinAsync();
        await member.CommitAsync([new(0, 0)]);
        await test(kafka, producer);
        if (await KnownTransactions.DescribeAsync(kafka, name) is { State: "Ongoing" }) producer.AbortTransaction();
        await member.LeaveAsync();
        await broker.Api.CallAsync("DELETE", $"groups/{name}");
    }

    /// <summary>Looks at one group as the console does, with a clock of its own.</summary>
    private sealed class Watch
    {
        private readonly ClusterGroups _groups;
        private readonly string _group;

        public Watch(ChronikHost host, string group)
        {
            _group = group;
            ChronikNode node = host.Console!.Api.Node;
            _groups = new ClusterGroups(node, new NodeGroups(node, Time), Time);
        }

        public FakeTimeProvider Time { get; } = new(DateTimeOffset.UtcNow);

        public async Task<GroupReport> RowAsync() => (await PageAsync()).Rows[0];

        /// <param name="hidden">What the caller may not describe.</param>
        public Task<GroupPage> PageAsync(params AclResourceType[] hidden)
        {
            _groups.Forget();
            return _groups.PageAsync(new ListQuery(_group, "condition", 0, 5), topic: null, (type, _) => !hidden.Contains(type));
        }
    }
}
