using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class RestartImportTests
{
    private static readonly (string, string?) AsCopy = (ImportConfigs.Source, "cluster/topic");

    [Fact]
    public void The_new_copy_has_the_old_ones_places_and_settings_and_takes_its_offsets()
    {
        World world = new(brokers: 4);
        TopicId first = world.Create("orders", 3, 3, AsCopy, ("retention.ms", "5"), (ImportConfigs.ExactAt, "7,8")).Id;
        TopicImage before = world.Image.Topics["orders"];

        World.Granted(Restart(world, first));
        TopicId second = world.Image.Topics["orders"].Id;
        World.Granted(Restart(world, second));

        TopicImage after = world.Image.Topics["orders"];
        Assert.Equal(3, new[] { first, second, after.Id }.Distinct().Count());
        Assert.Equal(before.Partitions.SelectMany(one => one.Replicas), after.Partitions.SelectMany(one => one.Replicas));
        Assert.Equal(before.Configs.Remove(ImportConfigs.ExactAt), after.Configs);
        Assert.All([first, second, after.Id, TopicId.None], id => Assert.True(world.Image.TakesOffsetsOf("orders", id)));
    }

    [Fact]
    public void A_topic_that_is_created_again_takes_no_offsets_and_a_repeated_restart_does_nothing()
    {
        World world = new();
        TopicId first = world.Create("orders", 1, 1, AsCopy).Id;
        Restart(world, first);
        Decision repeated = world.Do(new RestartImport("orders", first));
        World.Granted(repeated.Results.Single());
        Assert.Empty(repeated.Records);

        world.Delete("orders");
        Assert.False(world.Image.TakesOffsetsOf("orders", TopicId.None));
        world.Create("orders", 1, 1, AsCopy);

        Assert.False(world.Image.TakesOffsetsOf("orders", first));
        World.Refused(Restart(world, first), KafkaError.UnknownTopicId, "orders");
    }

    [Fact]
    public void An_ordinary_topic_is_refused()
    {
        World world = new();
        World.Refused(Restart(world, world.Create("orders").Id), KafkaError.PolicyViolation, "unfinished copy");

    }

    private static ItemResult Restart(World world, TopicId id) => world.Do(new RestartImport("orders", id)).Results.Single();
}
