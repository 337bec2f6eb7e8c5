using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Recovery;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Two brokers, and a finished import between them. Each partition of the topic has gaps, and ends with a marker.</summary>
public sealed class ImportedTopic : IAsyncLifetime
{
    public const string Name = "orders";

    /// <summary>Each value begins with this, so that it differs from a client's other output.</summary>
    public const string Prefix = "value-";

    internal static readonly string[] Committed = [$"{Prefix}a", $"{Prefix}b", $"{Prefix}c", $"{Prefix}d"];
    internal static readonly TopicPartition[] Partitions = [new(Name, 0), new(Name, 1), new(Name, 2)];

    internal static readonly string[] Settings =
    [
        "--set", "chronik.broker.offsets.topic.num.partitions=1", "--set", "chronik.broker.transaction.state.log.num.partitions=1",
        "--set", "chronik.broker.group.initial.rebalance.delay.ms=0",
    ];

    internal TestCluster Source { get; } = new(1, null, Settings);

    internal TestCluster Copy { get; } = new(1, null, Settings);

    public async Task InitializeAsync()
    {
        await Task.WhenAll(Source.StartAllAsync(), Copy.StartAllAsync());
        await Source.Nodes[0].RunAsync($"topic create {Name} -p {Partitions.Length}");
        await WriteAsync();
        using Background importer = new(Shell.Chronik, "import", "run", "--from", Source.Brokers, "-b", Copy.Brokers);
        await importer.PrintsAsync("caught up");
        await Eventually.GetAsync(
            () => Copy.Nodes[0].RunAsync($"import status --from {Source.Brokers}"), text => text == $"{Name}\timporting\t0\t0\n");
        await Copy.Nodes[0].RunAsync($"import finish {Name} --quiet-for 0s --from {Source.Brokers}");
        await importer.SucceedsAsync();
    }

    public async Task DisposeAsync()
    {
        await Source.DisposeAsync();
        await Copy.DisposeAsync();
    }

    /// <summary>Partition 0 begins late and ends with a commit, 1 begins and ends with an abort, and 2 has only aborts.</summary>
    private async Task WriteAsync()
    {
        using IProducer<string, string?> producer = Transactions.NewProducer(new() { BootstrapServers = Source.Brokers }, "writer");
        await producer.WriteAsync(isCommit: true, $"{Prefix}deleted", Partitions[0]);
        foreach ((int index, string value) in Committed.Index())
        {
            await producer.WriteAsync(isCommit: false, $"{Prefix}aborted", Partitions);
            await producer.WriteAsync(isCommit: true, value, Partitions[1 - (index % 2)]);
        }

        using IAdminClient admin = new DependentAdminClientBuilder(producer.Handle).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset(Partitions[0], 2)]);
    }
}
