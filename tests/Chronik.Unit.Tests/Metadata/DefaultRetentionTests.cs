namespace Chronik.Metadata.Tests;

/// <summary>A retention that was chosen is obeyed. The default spares unfinished work, and never ends for state.</summary>
public sealed class DefaultRetentionTests
{
    private const long Week = 7 * TimeSpan.MillisecondsPerDay;

    [Theory]
    [InlineData("", "", Week, true)]
    [InlineData("", "retention.ms=604800000", Week, false)]
    [InlineData("log.retention.hours=168", "", Week, false)]
    [InlineData("", "key.index=on", -1, true)]
    [InlineData("", "key.index=versions", -1, true)]
    [InlineData("", "key.index=versions retention.ms=5", 5, false)]
    [InlineData("log.retention.ms=5", "key.index=on", 5, false)]
    [InlineData("log.retention.ms=5", "errors.deadletterqueue.group.enable=true", 5, true)]
    [InlineData("", "errors.deadletterqueue.group.enable=true retention.ms=5", 5, false)]
    public void The_settings_decide(string broker, string topic, long retentionMs, bool spares)
    {
        World world = new(settings: new BrokerSettings(Pairs(broker).Select(one => KeyValuePair.Create(one.Key, one.Value!))));
        World.Granted(world.Create("t", configs: Pairs(topic)));
        Assert.Equal((retentionMs, spares), (world.Config("t").RetentionMs, world.Config("t").SparesUnfinished));
    }

    [Fact]
    public void A_retention_for_all_brokers_counts_as_chosen_while_it_is_set()
    {
        World world = new();
        world.Create("t");
        world.Change(ConfigResource.AllBrokers, ("log.retention.ms", ConfigOperation.Set, "5"));
        Assert.False(world.Config("t").SparesUnfinished);
        world.Change(ConfigResource.AllBrokers, ("log.retention.ms", ConfigOperation.Delete, null));
        Assert.True(world.Config("t").SparesUnfinished);
    }

    private static (string Key, string? Value)[] Pairs(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(one => (one.Split('=')[0], (string?)one.Split('=')[1]))];
}
