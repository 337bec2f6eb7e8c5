using Chronik.Model;
using static Chronik.Metadata.Tests.World;

namespace Chronik.Metadata.Tests;

/// <summary>A restore brings back more than topics.</summary>
public sealed class RestoreSettingsTests
{
    private static readonly TopicId Id = new(Guid.NewGuid());
    private static readonly AclRule Rule = new(
        AclResourceType.Topic, "t", AclPatternType.Literal, "User:shop", "*", AclOperation.Read, AclPermission.Allow);

    private readonly World _old = new(settings: new BrokerSettings([new("log.retention.ms", "-1")]));
    private readonly World _new = new();

    [Fact]
    public void Settings_of_all_brokers_and_of_groups_and_acls_come_back_but_not_those_of_one_broker()
    {
        Granted(Set(_old, ConfigResource.AllBrokers, "message.max.bytes", "5000000"));
        Granted(Set(_old, ConfigResource.OfBroker(_old.Context.Self), "message.max.bytes", "7"));
        Granted(Set(_old, ConfigResource.OfGroup("workers"), "share.auto.offset.reset", "earliest"));
        foreach (World world in (World[])[_old, _new]) Granted(world.Do(new CreateAcls([Rule])).Results.Single());
        Granted(_old.Do(new CreateAcls([Rule with { Principal = "User:bank" }])).Results.Single());

        Assert.Equal(KafkaError.None, Restore().Error);

        Assert.Equal(MetadataBackup.RecordsOf(_old.Image), MetadataBackup.RecordsOf(_new.Image));
        Assert.Equal(4, MetadataBackup.RecordsOf(_new.Image).Count());
        Assert.Equal(5_000_000, _new.Config("t").MaxMessageBytes);
    }

    [Fact]
    public void A_default_from_a_lost_file_is_set_on_the_topics_that_used_it()
    {
        Assert.Equal("retention.ms=-1 is set, because the new cluster has another default: t.", Restore().Message);
        Assert.Equal([new("retention.ms", "-1")], _new.Image.Topics["t"].Configs);
    }

    [Theory]
    [InlineData("604800000", "false", -1)]
    [InlineData("9", "false", 9)]
    [InlineData("9", "true", -1)]
    public void The_old_retention_deletes_nothing_that_it_had_spared(string oldDefault, string takesLetters, long retentionMs)
    {
        World world = new(settings: new BrokerSettings([new("log.retention.ms", "5")]));
        SettingsToRestore settings = new([], new Dictionary<string, string> { ["retention.ms"] = oldDefault });
        TopicToRestore topic = Topic([new(DeadLetterConfigs.Consent, takesLetters)]);
        Assert.Equal(KafkaError.None, world.Do(new RestoreTopics([topic], 1, 0) { Settings = settings }).Results.Single().Error);
        Assert.Equal(retentionMs, world.Config("t").RetentionMs);
    }

    [Fact]
    public void A_controller_without_a_store_does_not_turn_off_the_copy_that_is_being_restored()
    {
        Restore(Topic([new("remote.storage.enable", "true")]));
        Assert.Equal("true", _new.Image.Topics["t"].Configs["remote.storage.enable"]);
    }

    [Fact]
    public void A_topic_keeps_its_own_value_and_drops_what_the_new_cluster_lacks()
    {
        TopicToRestore topic = Topic(new("retention.ms", "5"), new("leader.datacenter", "fra"), new("remote.storage.enable", "true"));
        ItemResult result = Restore(topic with { Source = new("/backup", topic.Id, ["{}"]) });

        Assert.Equal([new("retention.ms", "5")], _new.Image.Topics["t"].Configs);
        Assert.Equal(
            "leader.datacenter=fra is dropped, because no broker is in this data centre: t.\n"
            + "remote.storage.enable=true is dropped, because the new cluster has no object store: t.",
            result.Message);
    }

    [Fact]
    public void A_user_of_the_new_cluster_gets_no_old_password_for_any_mechanism()
    {
        ScramChanged[] old =
            [User("admin", ScramMechanism.Sha256), User("admin", ScramMechanism.Sha512), User("shop", ScramMechanism.Sha256)];
        ScramChanged own = User("admin", ScramMechanism.Sha512);
        RestoreTopics restore = new([], 1, 0) { Settings = new([.. old.Select(MetadataRecordCodec.ToBytes)], MetadataImage.NoConfigs) };

        Decision decision = MetadataMachine.Decide(_new.Image.Apply(own), restore, _new.Context);

        Assert.Equal("shop", Assert.IsType<ScramChanged>(Assert.Single(decision.Records)).User.Name);
        Assert.Equal("The new cluster keeps its own value: the password of admin.", decision.Results[0].Message);

        static ScramChanged User(string name, ScramMechanism mechanism) =>
            new(new ScramUser(name, mechanism), new ScramCredential(new byte[1], 4096, new byte[2], new byte[3]));
    }

    [Theory]
    [InlineData(new byte[] { 5 })]
    [InlineData(new byte[] { 8, 0 })] // Would cancel all metadata.
    public void A_record_that_is_damaged_or_no_setting_refuses_the_restore(byte[] record)
    {
        Decision decision = _new.Do(new RestoreTopics([], 1, 7) { Settings = new([record], MetadataImage.NoConfigs) });
        Refused(decision.Results.Single(), KafkaError.InvalidRequest, "The settings cannot be restored");
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void The_source_of_a_trial_survives_the_log_and_its_restatement()
    {
        RestoreSource source = new("/backup", Topic().Id, ["""{"ranges":[],"from":3}"""]);
        Granted(_new.Do(new RestoreTopics([Topic() with { Source = source }], 1, 0)).Results.Single());

        MetadataImage read = _new.Image.ToRecords().Select(record => MetadataRecordCodec.Read(MetadataRecordCodec.ToBytes(record)))
            .Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));

        Assert.True(read.HasRestoreSources);
        Assert.Equal("/backup", read.Topics["t"].RestoreSource!.Store);
        Assert.Equal(source.Partitions, read.Topics["t"].RestoreSource!.Partitions);
        Refused(Restore(), KafkaError.InvalidRequest, "has the topic t"); // A trial cannot go on to take the store.
    }

    private static ConfigResult Set(World world, ConfigResource resource, string key, string value) =>
        world.Change(resource, (key, ConfigOperation.Set, value));

    private static TopicToRestore Topic(params KeyValuePair<string, string?>[] configs) =>
        new(Id, new NewTopic { Name = "t", PartitionCount = 1, ReplicationFactor = 1, Configs = configs });

    private ItemResult Restore(TopicToRestore? topic = null)
    {
        SettingsToRestore settings =
            new([.. MetadataBackup.RecordsOf(_old.Image)], MetadataBackup.TopicDefaultsOf(_old.Image, _old.Context.Settings));
        return _new.Do(new RestoreTopics([topic ?? Topic()], 1, 0) { Settings = settings }).Results.Single();
    }
}
