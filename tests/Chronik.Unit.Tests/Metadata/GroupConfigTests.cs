using Chronik.Model;
using static Chronik.Metadata.ConfigOperation;

namespace Chronik.Metadata.Tests;

/// <summary>Configs of groups, and of subscriptions to metrics of clients.</summary>
public sealed class GroupConfigTests
{
    private static readonly ConfigResource Group = ConfigResource.OfGroup("g");
    private static readonly ConfigResource Subscription = ConfigResource.OfClientMetrics("m");
    private readonly World _world = new();

    [Fact]
    public void Settings_of_Kafka_without_an_effect_are_not_unknown()
    {
        World.Granted(_world.Change(Group, ("streams.num.warmup.replicas", Set, "1")));
        Assert.Null(TopicConfigs.Refusal("remote.copy.lag.ms", "1000"));
        foreach (string key in (string[])["num.network.threads", "group.streams.assignors"])
            World.Refused(_world.Change(ConfigResource.AllBrokers, (key, Set, "6")), KafkaError.InvalidRequest, "has no effect");
    }

    [Fact]
    public void A_group_without_configs_has_Kafkas_defaults() => Assert.Equal(GroupConfig.Default, Config());

    [Fact]
    public void A_group_takes_the_brokers_value_unless_it_has_its_own()
    {
        World world = new(settings: new BrokerSettings([new("group.share.heartbeat.interval.ms", "7000")]));
        Assert.Equal(7_000, Config(world).Share.HeartbeatIntervalMs);
        World.Granted(world.Change(Group, ("share.heartbeat.interval.ms", Set, "8000"), ("share.auto.offset.reset", Set, "earliest")));
        Assert.Equal((8_000, ShareOffsetReset.Earliest), (Config(world).Share.HeartbeatIntervalMs, Config(world).ShareOffsetReset));
        Assert.Equal(7_000, GroupConfigs.Parse(world.Image, "h", default, world.Context.Settings).Share.HeartbeatIntervalMs);
        ConfigDescription shown = GroupConfigs.Describe(world.Image, "g", world.Context.Self, world.Context.Settings)
            .Single(config => config.Key.Name == "share.heartbeat.interval.ms");
        Assert.Equal(("8000", ConfigSource.DynamicGroup), (shown.Value, shown.Source));
        Assert.Equal(
            ["share.heartbeat.interval.ms=8000", "group.share.heartbeat.interval.ms=7000", "group.share.heartbeat.interval.ms=5000"],
            shown.Synonyms.Select(synonym => $"{synonym.Name}={synonym.Value}"));
        World.Granted(world.Replace(Group));
        Assert.Empty(world.Image.GroupConfigs);
    }

    [Fact]
    public void The_broker_says_whether_groups_with_members_may_change_their_protocol()
    {
        BrokerSettings settings = new([new(GroupConfig.MigrationKey, "upgrade")]);
        Assert.Equal(GroupMigration.Upgrade, Config(new World(settings: settings)).Migration);
    }

    [Fact]
    public void All_configs_reach_the_coordinator()
    {
        World.Granted(_world.Replace(
            Group, ("consumer.session.timeout.ms", "46000"), ("consumer.heartbeat.interval.ms", "6000"),
            ("consumer.assignment.interval.ms", "0"), ("share.record.lock.duration.ms", "20000"), ("share.delivery.count.limit", "3"),
            ("share.partition.max.record.locks", "200"), ("share.auto.offset.reset", "by_duration:P1DT2H"),
            ("share.isolation.level", "read_committed"), ("share.renew.acknowledge.enable", "FALSE"), ("streams.num.standby.replicas", "2"),
            ("streams.initial.rebalance.delay.ms", "0")));
        GroupConfig expected = new()
        {
            Consumer = new GroupTimings { SessionTimeoutMs = 46_000, HeartbeatIntervalMs = 6_000, AssignmentIntervalMs = 0 },
            ShareLockDurationMs = 20_000,
            ShareDeliveryCountLimit = 3,
            SharePartitionMaxLocks = 200,
            ShareOffsetReset = ShareOffsetReset.ByDuration,
            ShareResetAge = TimeSpan.FromHours(26),
            ShareReadsCommitted = true,
            ShareAllowsRenewal = false,
            StreamsStandbyReplicas = 2,
            StreamsInitialRebalanceDelayMs = 0,
        };
        Assert.Equal(expected, Config());
    }

    [Theory]
    [InlineData("consumer.session.timeout.ms", "44999", "at least 45000", "group.consumer.min.session.timeout.ms")]
    [InlineData("share.session.timeout.ms", "60001", "at most 60000", "group.share.max.session.timeout.ms")]
    [InlineData("streams.heartbeat.interval.ms", "15001", "at most 15000", "group.streams.max.heartbeat.interval.ms")]
    [InlineData("share.record.lock.duration.ms", "14999", "at least 15000")]
    [InlineData("share.delivery.count.limit", "1", "at least 2")]
    [InlineData("share.partition.max.record.locks", "99", "at least 100")]
    [InlineData("streams.num.standby.replicas", "3", "at most 2", "group.streams.max.standby.replicas")]
    [InlineData("streams.initial.rebalance.delay.ms", "-1", "at least 0")]
    [InlineData("consumer.session.timeout.ms", "soon", "INT")]
    [InlineData("share.auto.offset.reset", "LATEST", "latest")]
    [InlineData("share.auto.offset.reset", "by_duration:-PT1H", "by_duration")]
    [InlineData("share.auto.offset.reset", "by_duration:P1M", "by_duration")]
    [InlineData("share.isolation.level", "READ_COMMITTED", "read_committed")]
    [InlineData("retention.ms", "1", "Unknown group config")]
    public void Wrong_configs_of_groups_are_refused(string key, string value, params string[] reasons) =>
        World.Refused(_world.Change(Group, (key, Set, value)), KafkaError.InvalidConfig, [key, .. reasons]);

    [Fact]
    public void A_value_outside_of_new_limits_of_the_broker_is_not_used()
    {
        World.Granted(_world.Change(Group, ("consumer.session.timeout.ms", Set, "60000")));
        _world.Context = _world.Context with { Settings = new BrokerSettings([new("group.consumer.max.session.timeout.ms", "50000")]) };
        Assert.Equal(50_000, Config().Consumer.SessionTimeoutMs);
    }

    [Fact]
    public void Members_send_several_heartbeats_in_the_shortest_session()
    {
        World world = new(settings: new BrokerSettings(
            [new("group.consumer.min.session.timeout.ms", "3000"), new("group.consumer.session.timeout.ms", "3000")]));
        Assert.Equal((3_000, 1_000), (Config(world).Consumer.SessionTimeoutMs, Config(world).Consumer.HeartbeatIntervalMs));
    }

    [Fact]
    public void Subscriptions_are_described_with_their_values()
    {
        World.Granted(_world.Change(
            Subscription, ("metrics", Set, "org.apache.kafka.,*"), ("match", Set, "client_id = a.*,client_source_port=9[0-9]+")));
        Assert.Equal(
            ["interval.ms=300000 Default", "match=client_id = a.*,client_source_port=9[0-9]+ DynamicClientMetrics",
                "metrics=org.apache.kafka.,* DynamicClientMetrics"],
            ClientMetricsConfigs.Describe(_world.Image, "m").Select(config => $"{config.Key.Name}={config.Value} {config.Source}"));
        World.Granted(_world.Change(Subscription, ("metrics", Delete, null), ("match", Delete, null)));
        Assert.Empty(_world.Image.ClientMetrics);
    }

    [Theory]
    [InlineData("metrics", "a,,b", "empty")]
    [InlineData("interval.ms", "99", "at least 100")]
    [InlineData("interval.ms", "3600001", "at most 3600000")]
    [InlineData("match", "client_id", "NAME=EXPRESSION")]
    [InlineData("match", "user=a", "client_id")]
    [InlineData("match", "client_id=a=b", "NAME=EXPRESSION")]
    [InlineData("match", "client_id=a)|(b", "regular expression")]
    [InlineData("match", "client_id=(a)\\1", "regular expression")]
    [InlineData("matches", "a", "did you mean match")]
    public void Wrong_configs_of_subscriptions_are_refused(string key, string value, string reason) =>
        World.Refused(_world.Change(Subscription, (key, Set, value)), KafkaError.InvalidConfig, key, reason);

    [Fact]
    public void Groups_and_subscriptions_need_a_name()
    {
        World.Refused(_world.Change(ConfigResource.OfGroup("")), KafkaError.InvalidRequest, "Default group");
        World.Refused(_world.Change(ConfigResource.OfClientMetrics("")), KafkaError.InvalidRequest, "empty");
        World.Refused(_world.Change(ConfigResource.OfGroup(new string('g', 1_001))), KafkaError.InvalidRequest, "1001", "1000");
    }

    [Fact]
    public void A_group_with_the_name_of_a_broker_does_not_change_the_broker()
    {
        World.Granted(_world.Change(ConfigResource.OfGroup("0"), ("consumer.session.timeout.ms", Set, "50000")));
        Assert.Empty(_world.Image.BrokerConfigs);
    }

    [Fact]
    public void The_number_of_subscriptions_has_a_limit()
    {
        for (int i = 0; i < 1_000; i++) World.Granted(_world.Change(ConfigResource.OfClientMetrics($"{i}"), ("metrics", Set, "*")));
        World.Refused(_world.Change(Subscription, ("metrics", Set, "*")), KafkaError.PolicyViolation, "1000");
        World.Granted(_world.Change(ConfigResource.OfClientMetrics("5"), ("metrics", Set, "a")));
    }

    private GroupConfig Config() => Config(_world);

    private static GroupConfig Config(World world) => GroupConfigs.Parse(world.Image, "g", world.Context.Self, world.Context.Settings);
}
