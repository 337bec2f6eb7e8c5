using Chronik.Cli.Tests;

namespace Chronik.Registry.Tests;

public sealed class SchemasTopicTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task No_id_is_given_while_the_default_of_the_brokers_makes_the_topic_relaxed()
    {
        int size = 0;
        await chronik.OutputAsync("topic create _schemas");
        await chronik.OutputAsync("topic config _schemas --reset durability");
        await chronik.OutputAsync("cluster config durability=relaxed");
        await Eventually.GetAsync(RegisterAsync, answer => answer.Errors.Contains("with durability=fsync", StringComparison.Ordinal));
        await chronik.OutputAsync("topic config _schemas durability=fsync");
        await Eventually.GetAsync(RegisterAsync, answer => answer.Code == 0);
        Assert.NotEqual(0, (await chronik.RunAsync("topic config _schemas --reset durability")).Code);

        Task<Answer> RegisterAsync() =>
            chronik.RunAsync($"schema register s{++size} - --type avro", $$"""{"type":"fixed","name":"Code","size":{{size}}}""");
    }
}
