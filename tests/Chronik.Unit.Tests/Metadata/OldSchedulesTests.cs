using Chronik.Model;
using static Chronik.Metadata.Tests.World;

namespace Chronik.Metadata.Tests;

public sealed class OldSchedulesTests
{
    private static readonly ConfigResource Later = ConfigResource.OfTopic("later");

    private readonly World _world = new();

    [Theory]
    [InlineData(FeatureLevel.Recoverable)]
    [InlineData(FeatureLevel.Newest)]
    public void A_schedule_of_level_5_keeps_its_ids_and_a_new_one_shares_them(int level)
    {
        CreateAt(FeatureLevel.RecordAware);
        string? foretold = _world.Do(new ChangeLevel(level, ValidateOnly: true)).Results.Single().Message;
        Assert.Matches("schedule.id.scope=topic.*: later.$", foretold);
        Assert.DoesNotContain(ScheduleConfigs.IdScope, _world.Image.ConfigsOf(Later).Keys);

        Assert.Equal(foretold, Raise(level).Message);
        Granted(_world.Create("newer", 3, 1, (ScheduleConfigs.Target, "due")));

        Assert.Equal((false, true), (SharesIds("later"), SharesIds("newer")));
        Assert.Empty(_world.Image.Topics["due"].Configs);
    }

    [Fact]
    public void A_schedule_of_level_6_goes_on_sharing_its_ids()
    {
        CreateAt(FeatureLevel.Recoverable);
        Granted(Raise(FeatureLevel.Newest));
        Assert.True(SharesIds("later"));
    }

    [Fact]
    public void Only_a_change_that_names_the_scope_ends_it()
    {
        CreateAt(FeatureLevel.RecordAware);
        (string, string?)[] known = [.. _world.Image.ConfigsOf(Later).Select(config => (config.Key, (string?)config.Value))];
        Raise(FeatureLevel.Newest);
        Granted(_world.Replace(Later, known));
        Assert.False(SharesIds("later"));
        Granted(_world.Replace(Later, [.. known, (ScheduleConfigs.IdScope, "topic")]));
        Assert.True(SharesIds("later"));
    }

    [Theory]
    [InlineData(FeatureLevel.RecordAware, false)]
    [InlineData(FeatureLevel.Newest, false)]
    [InlineData(FeatureLevel.Newest, true)]
    public void A_restored_schedule_has_the_scope_of_its_backup(int level, bool hasSettings)
    {
        Granted(Raise(level));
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
        Raise(FeatureLevel.Newest);
        Assert.Equal(hasSettings, SharesIds("later"));
    }

    private void CreateAt(int level)
    {
        Granted(Raise(level));
        Granted(_world.Create("due", 3));
        Granted(_world.Create("later", 3, 1, (ScheduleConfigs.Target, "due")));
    }

    private ItemResult Raise(int level) => _world.Do(new ChangeLevel(level)).Results.Single();

    private bool SharesIds(string topic) => ScheduleConfigs.SharesIds(_world.Image, _world.Image.Topics[topic]);
}
