using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Standalone;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

public sealed class ImportUpgradeTests
{
    [OldBuildFact]
    [Trait("Tier", "3")]
    public async Task An_import_that_the_last_release_began_is_finished_at_its_level()
    {
        await using BrokerProcess source = new();
        await using BrokerProcess target = new() { File = Requirements.OldBuild! };
        await Task.WhenAll(source.StartAsync(), target.StartAsync());
        await Shell.RunAsync(Shell.Chronik, "topic", "create", "prices", "-p", "1", "-c", "cleanup.policy=compact", "-b", source.Bootstrap);
        await WriteAsync(source, "before");
        using (Background old = new(Requirements.OldBuild!, Import("run"))) await old.PrintsAsync("caught up");
        await WriteAsync(source, "after");

        await target.SignalAsync("TERM");
        target.File = Shell.Chronik;
        await target.StartAsync();
        using Background importer = new(Shell.Chronik, Import("run"));
        await Shell.RunAsync(Shell.Chronik, Import("finish"));

        await importer.SucceedsAsync();
        Assert.Equal("prices\t2\tequal", (await Shell.RunAsync(Shell.Chronik, Import("verify"))).Trim());
        Assert.StartsWith("prices\tfinished", await Shell.RunAsync(Shell.Chronik, Import("status")), StringComparison.Ordinal);
        await WriteAsync(target, "here");

        string[] Import(string verb) => ["import", verb, "prices", "--from", source.Bootstrap, "-b", target.Bootstrap];
    }

    private static async Task WriteAsync(BrokerProcess broker, string key)
    {
        using IProducer<string, string> producer =
            new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = broker.Bootstrap }).Build();
        await producer.ProduceAsync("prices", new() { Key = key, Value = "1" }).WaitAsync(Eventually.Timeout);
    }
}
