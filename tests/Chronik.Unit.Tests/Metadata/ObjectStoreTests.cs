using Chronik.Model;

namespace Chronik.Metadata.Tests;

/// <summary>Topics that are copied to an object store, or restored from one.</summary>
public sealed class ObjectStoreTests
{
    private static readonly BrokerSettings WithStore = new() { HasObjectStore = true };
    private static readonly TopicId Id = new(new Guid("01234567-89ab-cdef-0123-456789abcdef"));

    [Fact]
    public void A_topic_is_copied_where_brokers_have_a_store()
    {
        World.Refused(
            new World().Create("a", 1, 1, ("remote.storage.enable", "true")), KafkaError.InvalidConfig, "chronik.remote.store");
        World world = new(1, WithStore);
        World.Granted(world.Create("a", 1, 1, ("remote.storage.enable", "true")));
        World.Granted(world.Create("b", 1, 1, ("remote.storage.enable", "false")));
        World.Granted(world.Create(TopicNames.ConsumerOffsets, 1, 1, ("cleanup.policy", "compact")));
        Assert.Equal(
            [true, false, true], ((string[])["a", "b", TopicNames.ConsumerOffsets]).Select(topic => world.Config(topic).IsRemote));
    }

    [Fact]
    public void A_store_that_is_only_named_gets_a_topic_but_shortens_no_local_retention_and_refuses_no_setting()
    {
        World world = new(1, WithStore);
        World.Granted(world.Create("a", 1, 1, ("local.retention.ms", "1")));
        World.Granted(world.Create("b", 1, 1, ("local.retention.ms", "1"), ("cleanup.policy", "compact")));
        Assert.True(world.Config("a") is { IsRemote: true, LocalRetentionMs: -1, LocalRetentionBytes: -1 });
        IReadOnlyList<ConfigDescription> shown = TopicConfigs.Describe(world.Image, world.Image.Topics["a"], world.Context.Self, WithStore);
        Assert.Equal("true", shown.Single(row => row.Key.Name == "remote.storage.enable").Value);

        World.Granted(world.Change(ConfigResource.OfTopic("a"), ("remote.storage.enable", ConfigOperation.Set, "true")));

        Assert.Equal(1, world.Config("a").LocalRetentionMs);
    }

    [Fact]
    public void Letters_targets_and_snapshots_follow_their_source_unless_they_are_excluded_themselves()
    {
        (string, string?) copied = ("remote.storage.enable", "true"), letters = ("errors.deadletterqueue.group.enable", "true");
        World world = new(1, new BrokerSettings([new("log.remote.storage.enable", "false")]) { HasObjectStore = true });
        foreach (string topic in (string[])["due", "secret", "shop-snapshots", "other-snapshots"]) World.Granted(world.Create(topic, 1, 1));
        foreach (string topic in (string[])["dlq.jobs", "dlq.due", "dlq.secret", "dlq.all"])
            World.Granted(world.Create(topic, 1, 1, letters));
        World.Granted(world.Create("dlq.later", 1, 1, letters, ("remote.storage.enable", "false")));
        Assert.Empty(Copied());

        World.Granted(world.Create("jobs", 1, 1, copied));
        World.Granted(world.Create("later", 1, 1, copied, ("schedule.target", "due")));
        World.Granted(world.Create("shop-events", 1, 1, copied, ("key.index", "versions")));

        Assert.Equal(["dlq.all", "dlq.due", "dlq.jobs", "due", "jobs", "later", "shop-events", "shop-snapshots"], Copied());

        string[] Copied() => [.. world.Image.Topics.Keys.Where(topic => world.Config(topic).IsRemote).Order(StringComparer.Ordinal)];
    }

    [Fact]
    public void Compacted_topics_schemas_and_the_brokers_default_are_copied()
    {
        (string, string?)[] both = [("remote.storage.enable", "true"), ("cleanup.policy", "compact")];
        World world = new(1, new BrokerSettings([new("log.remote.storage.enable", "true")]) { HasObjectStore = true });
        string[] topics = ["plain", TopicNames.Schemas, TopicNames.TransactionState];
        foreach (string topic in topics) World.Granted(world.Create(topic, 1, 1));
        World.Granted(world.Create("state", 1, 1, both));
        Assert.Equal([true, true, false], topics.Select(topic => world.Config(topic).IsRemote));
    }

    [Fact]
    public void The_default_needs_a_store_and_keeps_no_compacted_topic_from_being_created()
    {
        (string, ConfigOperation, string?) all = ("log.remote.storage.enable", ConfigOperation.Set, "true");
        World.Refused(new World().Change(ConfigResource.AllBrokers, all), KafkaError.InvalidRequest, "chronik.remote.store");
        World world = new(1, WithStore);
        World.Granted(world.Change(ConfigResource.AllBrokers, all, ("log.local.retention.ms", ConfigOperation.Set, "1000")));

        World.Granted(world.Create("state", 1, 1, ("cleanup.policy", "compact")));

        Assert.Equal((true, -1), (world.Config("state").IsRemote, world.Config("state").LocalRetentionMs));
    }

    [Fact]
    public void Copying_ends_only_with_the_deletion_of_the_copies()
    {
        World world = new(1, WithStore);
        World.Granted(world.Create("a", 1, 1, ("remote.storage.enable", "true")));
        ConfigResource topic = ConfigResource.OfTopic("a");
        World.Refused(
            world.Change(topic, ("remote.storage.enable", ConfigOperation.Set, "false")), KafkaError.InvalidConfig,
            "The object store has records of this topic");
        World.Granted(world.Replace(topic)); // The default copies it, too.
        World.Refused(
            world.Replace(topic, ("remote.storage.enable", "false")), KafkaError.InvalidConfig, "The object store has records of this");
        World.Granted(world.Change(topic, ("remote.log.copy.disable", ConfigOperation.Set, "true")));
        Assert.True(world.Config("a").IsCopyDisabled);
        World.Granted(world.Change(
            topic, ("remote.storage.enable", ConfigOperation.Set, "false"), ("remote.log.delete.on.disable", ConfigOperation.Set, "true")));
        Assert.False(world.Config("a").IsRemote);
    }

    [Theory]
    [InlineData("local.retention.ms", "retention.ms", "1001")]
    [InlineData("local.retention.bytes", "retention.bytes", "-1")]
    public void Local_retention_cannot_exceed_the_topics_retention(string local, string all, string value)
    {
        World world = new(1, WithStore);
        World.Granted(world.Create("a", 1, 1, (all, "1000"), (local, value))); // As in Kafka, the value has no effect there.
        World.Refused(
            world.Create("b", 1, 1, ("remote.storage.enable", "true"), (all, "1000"), (local, value)), KafkaError.InvalidConfig,
            $"Invalid value {value} for configuration {local}: it must not be above {all}, which is 1000.");
        World.Refused(
            world.Change(ConfigResource.OfTopic("a"), ("remote.storage.enable", ConfigOperation.Set, "true")), KafkaError.InvalidConfig,
            $"Invalid value {value} for configuration {local}");
        World.Granted(world.Create("c", 1, 1, ("remote.storage.enable", "true"), (all, "1000")));
        TopicConfig config = world.Config("c");
        Assert.Equal((config.RetentionMs, config.RetentionBytes), (config.LocalRetentionMs, config.LocalRetentionBytes));
    }

    [Fact]
    public void Topics_are_restored_together_with_their_ids_and_only_once()
    {
        World world = new(1, WithStore);
        RestoreTopics restore = new([Topic(Id, "a", 3), Topic(new TopicId(Guid.NewGuid()), "b", 1)], 1_007, 2_000_000);
        Assert.Empty(world.Do(restore with { ValidateOnly = true }).Records);
        Assert.Equal(new ItemResult(KafkaError.None, "The replication factor is lowered to 1: a, b."), world.Do(restore).Results.Single());
        TopicImage restored = world.Image.Topics["a"];
        Assert.Equal((Id, 1_007, 3, 1), (restored.Id, restored.RestoredEpoch, restored.RestoredPartitions, restored.ReplicationFactor));
        Assert.Equal((1_007, 3), (world.Config("a").RestoredEpoch, world.Config("a").RestoredPartitions));
        Assert.Equal(2_000_000, world.Image.NextProducerId);

        World.Granted(world.Delete("b"));
        Assert.Empty(world.Do(restore).Records);
        MetadataImage restated = world.Image.ToRecords().Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));
        Assert.Equal(1_007, restated.Topics["a"].RestoredEpoch);
    }

    [Fact]
    public void Nothing_is_restored_when_something_cannot_be()
    {
        World world = new(1, WithStore);
        RestoreTopics restore = new([Topic(Id, "a", 1), Topic(new TopicId(Guid.NewGuid()), "b", 20_000)], 1_007, 17);
        Decision decision = world.Do(restore);
        World.Refused(decision.Results.Single(), KafkaError.PolicyViolation, "The topic b cannot be restored");
        Assert.Empty(decision.Records);

        World.Granted(world.Create("other", 1, 1));
        World.Refused(world.Do(restore).Results.Single(), KafkaError.InvalidRequest, "has the topic other");
    }

    private static TopicToRestore Topic(TopicId id, string name, int partitions) =>
        new(id, new NewTopic { Name = name, PartitionCount = partitions, ReplicationFactor = 3 });
}
