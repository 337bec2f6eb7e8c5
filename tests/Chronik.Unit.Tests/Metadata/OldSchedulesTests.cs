using Chronik.Model;
using static Chronik.Metadata.Tests.World;

namespace Chronik.Metadata.Tests;

public sealed class OldSchedulesTests
{
    private static readonly ConfigResource Later = ConfigResource.OfTopic("later");

    private World _world = new();

    [Fact]
    public void A_schedule_of_level_5_keeps_its_ids_and_a_new_one_shares_them()
    {
        CreateAt(5);
        Assert.Matches("schedule.id.scope=topic.*: later.$", Migrate());
        Granted(_world.Create("newer", 3, 1, (ScheduleConfigs.Target, "due")));

        Assert.Equal((false, true), (SharesIds("later"), SharesIds("newer")));
        Assert.Empty(_world.Image.Topics["due"].Configs);
    }

    [Fact]
    public void A_schedule_with_one_partition_keeps_its_settings()
    {
        CreateAt(5, partitions: 1);
        Assert.Null(Migrate());
        Assert.DoesNotContain(ScheduleConfigs.IdScope, _world.Image.ConfigsOf(Later).Keys);
    }

    [Fact]
    public void A_schedule_of_level_6_goes_on_sharing_its_ids()
    {
        CreateAt(6);
        Assert.Null(Migrate());
        Assert.True(SharesIds("later"));
    }

    [Fact]
    public void Only_a_change_that_names_the_scope_ends_it()
    {
        CreateAt(5);
        (string, string?)[] known = [.. _world.Image.ConfigsOf(Later).Select(config => (config.Key, (string?)config.Value))];
        Migrate();
        Granted(_world.Replace(Later, known));
        Assert.False(SharesIds("later"));
        Granted(_world.Replace(Later, [.. known, (ScheduleConfigs.IdScope, "topic")]));
        Assert.True(SharesIds("later"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_restored_schedule_has_the_scope_of_its_backup(bool hasSettings)
    {
        NewTopic topic = new()
        {
            Name = "later",
            PartitionCount = 3,
            ReplicationFactor = 1,
            Configs = [new(ScheduleConfigs.Target, "due"), .. ScheduleConfigs.Implied.Select(one => new KeyValuePair<string, string?>(
                one.Key, one.Value))],
        };
        _world.Do(new RestoreTopics([new(new TopicId(Guid.NewGuid()), topic)], 1, 0)
        {
            Settings = hasSettings ? new([], MetadataImage.NoConfigs) : null,
        });
        Assert.Equal(hasSettings, SharesIds("later"));
    }

    private void CreateAt(int level, int partitions = 3)
    {
        _world = new World(brokers: 0, level: level);
        _world.Apply([new BrokerRegistered(new NodeId(0), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null)]);
        Granted(_world.Create("due", 3));
        Granted(_world.Create("later", partitions, 1, (ScheduleConfigs.Target, "due")));
    }

    private string? Migrate()
    {
        Draft draft = new(_world.Image, _world.Context);
        string? note = ClusterCommands.AdoptLevel(draft, FeatureLevel.Oldest);
        _world.Apply(draft.Records);
        Assert.Equal(FeatureLevel.Oldest, _world.Image.Level);
        return note;
    }

    private bool SharesIds(string topic) => ScheduleConfigs.SharesIds(_world.Image.Topics[topic]);
}
