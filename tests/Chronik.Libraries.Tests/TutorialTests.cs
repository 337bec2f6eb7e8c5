using System.Threading.Channels;
using Chronik.Testing;
using Xunit.Sdk;

namespace Chronik.Hosting.Tests;

/// <summary>Runs the code of docs/start/tutorial.md. A cluster in this process stands in for <c>chronik local</c>.</summary>
public sealed class TutorialTests
{
    private const string Producer = "Write a producer";
    private const string Consumer = "Write a consumer";
    private const string Test = "Write a test";
    private const int PartitionOfAnna = 0; // librdkafka takes the key's CRC-32, modulo the 3 partitions.

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_producer_and_the_consumer_print_what_the_page_says_and_survive_a_killed_node()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3);
        await cluster.CreateTopicAsync("orders", partitions: 3);
        Assert.Equal(OutputOf(Producer), await ProduceAsync(cluster));

        Channel<string> shipped = Channel.CreateUnbounded<string>();
        TaskCompletionSource<string> enter = new();
        Task consumer = DocumentCode.RunProgramAsync(
            CodeOf(Consumer), [cluster.BootstrapServers], line => shipped.Writer.TryWrite(line), () => enter.Task.Result);
        try
        {
            await ExpectShipmentsAsync();
            await cluster.LoseNodeAsync(await cluster.LeaderOfAsync("orders", PartitionOfAnna));
            Assert.Equal(["ordered tea at offset 3", "ordered cups at offset 4", "ordered milk at offset 5"], await ProduceAsync(cluster));
            await ExpectShipmentsAsync();
        }
        finally
        {
            enter.SetResult(string.Empty);
            await consumer.WaitAsync(StepTimeout);
        }

        async Task ExpectShipmentsAsync()
        {
            foreach (string line in OutputOf(Consumer))
                Assert.Equal(line, await shipped.Reader.ReadAsync().AsTask().WaitAsync(StepTimeout));
        }
    }

    [Fact]
    public Task The_test_passes() => DocumentCode.RunTestAsync(CodeOf(Test));

    [Fact]
    public Task The_test_fails_without_idempotence() => Assert.ThrowsAsync<EqualException>(() =>
        DocumentCode.RunTestAsync(CodeOf(Test).Replace("EnableIdempotence = true", "EnableIdempotence = false", StringComparison.Ordinal)));

    private static async Task<List<string>> ProduceAsync(ChronikCluster cluster)
    {
        List<string> lines = [];
        await DocumentCode.RunProgramAsync(CodeOf(Producer), [cluster.BootstrapServers], lines.Add, () => string.Empty)
            .WaitAsync(StepTimeout);
        return lines;
    }

    private static string CodeOf(string heading) => Block(heading, "csharp");

    private static string[] OutputOf(string heading) => Block(heading, "text").TrimEnd().Split('\n');

    private static string Block(string heading, string language) =>
        Assert.Single(DocumentCode.Blocks(DocumentCode.Section("docs/start/tutorial.md", heading), language));
}
