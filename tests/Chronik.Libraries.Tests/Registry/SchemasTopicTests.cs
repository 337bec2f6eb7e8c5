using Chronik.Cli.Tests;

namespace Chronik.Registry.Tests;

public sealed class SchemasTopicTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task The_default_of_the_brokers_does_not_make_the_topic_relaxed()
    {
        int size = 0;
        await chronik.OutputAsync("topic create _schemas");
        await chronik.OutputAsync("topic config _schemas --reset durability");
        await chronik.OutputAsync("cluster config durability=relaxed");
        await chronik.OutputAsync("topic config _schemas max.message.bytes=9000000");
        await Eventually.GetAsync(RegisterAsync, answer => answer.Code == 0);
        Assert.Contains("durability\tfsync", await chronik.OutputAsync("topic config _schemas"));
        Assert.NotEqual(0, (await chronik.RunAsync("topic config _schemas durability=relaxed")).Code);

        Task<Answer> RegisterAsync() =>
            chronik.RunAsync($"schema register s{++size} - --type avro", $$"""{"type":"fixed","name":"Code","size":{{size}}}""");
    }
}
