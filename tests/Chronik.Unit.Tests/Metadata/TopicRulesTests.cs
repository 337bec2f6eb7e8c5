using Chronik.Model;
using static Chronik.Metadata.Tests.World;

namespace Chronik.Metadata.Tests;

/// <summary>Combinations of settings, through the commands. Settings are written as KEY=VALUE, with spaces between them.</summary>
public sealed class TopicRulesTests
{
    private const string Validates = "confluent.value.schema.validation=true";

    private readonly World _world = new(settings: new BrokerSettings { HasObjectStore = true, HasRegistry = true });
    private readonly World _restored = new(settings: new BrokerSettings { HasObjectStore = true });

    public TopicRulesTests() => Granted(Create("target"));

    [Theory]
    [InlineData("min.compaction.lag.ms=9", "max.compaction.lag.ms=8", "(9) > max.compaction.lag.ms (8)")]
    [InlineData("remote.storage.enable=true local.retention.ms=1", "cleanup.policy=compact", "needs all its records on the brokers")]
    [InlineData("remote.storage.enable=true local.retention.ms=1", "key.index=on", "key.index needs all its records")]
    [InlineData("remote.storage.enable=true schedule.target=target", "local.retention.bytes=1", "schedule.target needs all its records")]
    [InlineData("remote.storage.enable=true retention.ms=5", "local.retention.ms=6", "must not be above retention.ms")]
    [InlineData("", "chronik.schema.validation=payload", "would check nothing")]
    [InlineData("", "schedule.max.records=1", "needs schedule.target")]
    [InlineData("schedule.target=target", "cleanup.policy=compact", "needs cleanup.policy=delete")]
    [InlineData("schedule.target=target schedule.delay.ms=9", "schedule.max.delay.ms=8", "must not be above schedule.max.delay.ms")]
    public void Only_a_restore_makes_a_topic_whose_settings_conflict(string valid, string added, string reason)
    {
        string both = $"{valid} {added}";
        Refused(Create("t", both), KafkaError.InvalidConfig, reason);
        Granted(Restore(("t", both)));
        Granted(Create("t", valid));
        Refused(Set("t", added), KafkaError.InvalidConfig, reason);
    }

    [Theory]
    [InlineData("t", "", "schedule.target=target", "chosen when a topic is created")]
    [InlineData("t", "schedule.target=target", "schedule.delay.ms=1", "chosen when a topic is created")]
    [InlineData("t", "remote.storage.enable=true", "remote.storage.enable=false", "remote.log.delete.on.disable")]
    [InlineData("t", "key.index=on", "key.index=versions", "chosen when a topic is created")]
    [InlineData("t", "key.index=versions", "cleanup.policy=compact", "keeps its cleanup.policy")]
    [InlineData("_schemas", "cleanup.policy=compact", "durability=relaxed", "durability=fsync")]
    public void Some_settings_stay(string topic, string created, string changed, string reason)
    {
        Granted(Create(topic, created));
        Refused(Set(topic, changed), KafkaError.InvalidConfig, reason);
        Granted(Set(topic, "segment.ms=100000"));
    }

    [Theory]
    [InlineData("t", "key.index=on", KafkaError.None)]
    [InlineData("t", "key.index=versions", KafkaError.InvalidPartitions)]
    [InlineData("_schemas", "cleanup.policy=compact", KafkaError.PolicyViolation)]
    internal void Some_topics_keep_their_partitions(string topic, string settings, KafkaError error)
    {
        Granted(Create(topic, settings));
        Assert.Equal(error, _world.Extend(topic, 2).Error);
    }

    [Theory]
    [InlineData(Validates, "validates schemas")]
    [InlineData("key.index=versions", "has key.index=versions")]
    [InlineData("schedule.target=target", "has a schedule.target itself")]
    public void Only_a_restored_schedule_may_have_an_unfit_target(string settings, string reason)
    {
        Granted(Create("early", "schedule.target=missing"));
        Refused(Create("missing", settings), KafkaError.InvalidConfig, reason);
        Granted(Create("unfit", settings));
        Refused(Create("later", "schedule.target=unfit"), KafkaError.InvalidConfig, reason);
        Granted(Restore(("later", "schedule.target=unfit"), ("unfit", settings)));
    }

    [Fact]
    public void A_target_gets_no_validation_while_its_schedule_exists()
    {
        Granted(Create("later", "schedule.target=target"));
        Refused(Set("target", Validates), KafkaError.InvalidConfig, "schedule.target of later", "validates schemas");
        Granted(Set("target", "cleanup.policy=compact key.index=on"));
        Granted(Create("other", Validates));
        Granted(_world.Delete("later"));
        Granted(Set("target", Validates));
    }

    [Fact]
    public void A_target_that_is_created_again_must_suit_its_schedule()
    {
        Granted(Create("later", "schedule.target=target"));
        Granted(_world.Delete("target"));
        Refused(Create("target", "key.index=versions"), KafkaError.InvalidConfig, "schedule.target of later");
        Granted(Create("target"));
    }

    [Fact]
    public void The_topic_of_the_registry_is_created_only_with_settings_that_suit_it()
    {
        foreach (string setting in (string[])["cleanup.policy=delete", "durability=relaxed", "key.index=versions"])
            Refused(Create("_schemas", setting), KafkaError.InvalidConfig, "The schema registry needs");
        Refused(_world.Create(Topic("_schemas", "") with { PartitionCount = 2 }), KafkaError.InvalidConfig, "1 partition");
        Granted(_world.Create(new NewTopic { Name = "_schemas" }));
        Assert.Equal(["compact", "fsync", "8388608"], _world.Image.Topics["_schemas"].Configs.Values);
    }

    [Fact]
    public void A_topic_takes_only_the_default_strategy_for_subjects()
    {
        const string Strategy = "confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject.";
        Refused(Create("t", $"{Strategy}RecordNameStrategy"), KafkaError.InvalidConfig, "TopicNameStrategy");
        Granted(Create("t", $"{Strategy}TopicNameStrategy"));
    }

    [Fact]
    public void A_target_that_is_already_unfit_can_be_changed()
    {
        Granted(Restore(("later", "schedule.target=unfit"), ("unfit", Validates)));
        Granted(_restored.Change(ConfigResource.OfTopic("unfit"), ("retention.ms", ConfigOperation.Set, "1000")));
    }

    [Theory]
    [InlineData(Validates)]
    [InlineData("cleanup.policy=compact")]
    public void A_topic_stops_dead_letters_only_by_withdrawing_its_consent(string setting)
    {
        Granted(Create("dlq.t", $"{DeadLetterConfigs.Consent}=true"));
        Granted(_world.Replace(ConfigResource.OfGroup("g"), (DeadLetterConfigs.Topic, "dlq.t")));
        Refused(Set("dlq.t", setting), KafkaError.InvalidConfig, "dead letters of the group g");
        Granted(Create("dlq.unused", $"{DeadLetterConfigs.Consent}=true {setting}"));
        Granted(Set("dlq.t", $"{DeadLetterConfigs.Consent}=false {setting}"));
    }

    [Theory]
    [InlineData("orders", "dlq.orders")]
    [InlineData("eu.orders", "dlq.eu.orders")]
    [InlineData("mails", "dlq.all")]
    public void A_letter_goes_to_the_topic_that_is_named_after_its_source_or_else_to_the_first(string source, string target)
    {
        Granted(_world.Do(new ChangeLevel(FeatureLevel.Newest)).Results.Single());
        foreach (string name in (string[])["dlq.all", "dlq.eu.orders", "dlq.orders"])
            Granted(_world.Change(ConfigResource.OfGroup("g"), (DeadLetterConfigs.Topic, ConfigOperation.Append, name)));
        Assert.Equal(target, DeadLetterConfigs.Parse(_world.Image, "g", source)!.Topic);
        Assert.Equal([ConfigResource.OfGroup("g")], DeliveryTargets.SourcesByTarget(_world.Image)[target]);
        Refused(_world.Replace(ConfigResource.OfGroup("g"), (DeadLetterConfigs.Topic, "dlq.a,target")), KafkaError.InvalidConfig, "dlq.");
    }

    [Theory]
    [InlineData(DeadLetterConfigs.Topic, "dlq.a,dlq.b")]
    [InlineData(QueueKeys.ValueTypes, "orders:placed")]
    public void A_group_gets_no_setting_that_the_last_release_would_misread(string name, string value) =>
        Refused(_world.Replace(ConfigResource.OfGroup("g"), (name, value)), KafkaError.InvalidConfig, "chronik cluster level 9");

    [Theory]
    [InlineData("due", Validates, "", "Choose another name, or delete later")]
    [InlineData("dlq.t", $"{DeadLetterConfigs.Consent}=true {Validates}", "", "dead letters of the group g")]
    [InlineData("_schemas", "cleanup.policy=delete", "cleanup.policy=compact", "The schema registry needs")]
    public void An_undo_takes_a_name_that_is_in_use_only_if_the_topic_suits_it(string name, string unfit, string fit, string reason)
    {
        Granted(Create("later", "schedule.target=due"));
        Granted(_world.Replace(ConfigResource.OfGroup("g"), (DeadLetterConfigs.Topic, "dlq.t")));
        Refused(Undo(name, unfit), KafkaError.InvalidConfig, reason);
        Granted(Undo("other", $"{unfit} min.compaction.lag.ms=9 max.compaction.lag.ms=8"));
        Granted(Undo(name, fit));
    }

    private static KeyValuePair<string, string?>[] Parse(string settings) =>
    [
        .. settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(setting => setting.Split('='))
            .Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1])),
    ];

    private static NewTopic Topic(string name, string settings) =>
        new() { Name = name, PartitionCount = 1, ReplicationFactor = 1, Configs = Parse(settings) };

    private TopicResult Create(string name, string settings = "") => _world.Create(Topic(name, settings));

    private ConfigResult Set(string topic, string settings) =>
        _world.Change(ConfigResource.OfTopic(topic), [.. Parse(settings).Select(one => (one.Key, ConfigOperation.Set, one.Value))]);

    private ItemResult Undo(string name, string settings)
    {
        TopicToRestore topic = new(new(Guid.NewGuid()), Topic(name, settings)) { Source = new(null, new(Guid.NewGuid()), ["{}"]) };
        return _world.Do(new RestoreTopics([topic], Epoch: 1, NextProducerId: 0)).Results.Single();
    }

    /// <summary>Restores to another cluster, which has no topics.</summary>
    private ItemResult Restore(params (string Name, string Settings)[] topics)
    {
        TopicToRestore[] wanted = [.. topics.Select(one => new TopicToRestore(new(Guid.NewGuid()), Topic(one.Name, one.Settings)))];
        SettingsToRestore none = new([], MetadataImage.NoConfigs);
        return _restored.Do(new RestoreTopics(Topics: wanted, Epoch: 1, NextProducerId: 0) { Settings = none }).Results.Single();
    }
}
