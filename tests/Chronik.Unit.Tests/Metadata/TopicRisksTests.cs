using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class TopicRisksTests
{
    /// <param name="racks">A letter for each broker; a dash for one without a rack.</param>
    /// <param name="replicas">The brokers of the topic's second partition, and of its first in reverse order.</param>
    [Theory]
    [InlineData("-", "0", 1, null)]
    [InlineData("--", "0", 1, "node: it has 1 replica; a third node is missing: chronik cluster add")]
    [InlineData("---", "0", 1, "node: it has 1 replica: chronik topic replicas t 3")]
    [InlineData("---", "01", 1, "node: it has 2 replicas, and a majority needs both: chronik topic replicas t 3")]
    [InlineData("---", "012", 2, null)]
    [InlineData("---", "012", 3, "node: it has 3 replicas, and min.insync.replicas=3: chronik topic config t min.insync.replicas=2")]
    [InlineData("aaa", "012", 2, null)]
    [InlineData("abc", "012", 2, null)]
    [InlineData("aab", "012", 2, "rack: partition 0 has 2 of its 3 replicas in rack a; a third rack is missing: chronik cluster add")]
    [InlineData("aabc", "012", 2, "rack: partition 0 has 2 of its 3 replicas in rack a: chronik cluster balance")]
    [InlineData("aabc", "0123", 2, "rack: partition 0 has 2 of its 4 replicas in rack a: chronik topic replicas t 3")]
    [InlineData("aabbc", "01234", 3, null)]
    public void A_topic_is_at_risk_if_one_loss_leaves_too_few_replicas(string racks, string replicas, int minInSync, string? expected)
    {
        World world = new(0);
        for (int id = 0; id < racks.Length; id++) world.Register(id, racks[id] == '-' ? null : $"{racks[id]}");
        int[] brokers = [.. replicas.Select(digit => digit - '0')];
        NewTopic topic = World.Assigned("t", [.. Enumerable.Reverse(brokers)], brokers);
        World.Granted(world.Create(topic with { Configs = [new(TopicConfigs.MinInsyncReplicas, $"{minInSync}")] }));

        TopicRisk? risk = new TopicRisks(world.Image, world.Context.Settings).All().SingleOrDefault();

        Assert.Equal(expected, risk is null ? null : $"{risk.Loss}: {risk.Reason}: {risk.Cure}");
    }

    [Fact]
    public void A_single_broker_with_a_standby_has_no_risks()
    {
        World world = new(2);
        World.Granted(world.Do(new DrainBroker(new NodeId(1), true) { AsStandby = true }).Results.Single());
        World.Granted(world.Create("t"));

        Assert.Empty(new TopicRisks(world.Image, world.Context.Settings).All());
    }

    [Fact]
    public void An_image_is_searched_once()
    {
        World world = new(2);
        BrokerSettings settings = world.Context.Settings;
        IReadOnlyList<TopicRisk> before = new TopicRisks(world.Image, settings).All();
        Assert.Same(before, new TopicRisks(world.Image, settings).All());

        World.Granted(world.Create("t"));
        Assert.Equal(before.Count + 1, new TopicRisks(world.Image, settings).All().Count);
    }
}
