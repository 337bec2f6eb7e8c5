using System.Collections.Concurrent;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Three clients schedule records, and Java's share consumer rejects all that arrive.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class DeliveryTests(ITestOutputHelper output)
{
    private readonly ConcurrentDictionary<string, long> _due = [];
    private volatile bool _isOver;

    [ClientFact(Client.Java)]
    public async Task Each_record_arrives_once_and_gets_one_letter_while_each_node_is_killed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, Scenario.Settings);
        await cluster.Client.CreateTopicAsync("jobs", 1, replicas: 3);
        await cluster.Client.CreateTopicAsync("later", 3, replicas: 3, ("schedule.target", "jobs"));
        await cluster.Client.CreateTopicAsync("dlq.jobs", 1, replicas: 3, ("errors.deadletterqueue.group.enable", "true"));
        using ThreeProducers producers = new(cluster);
        await JavaAsync(
            "kafka.admin.ConfigCommand", "--alter", "--add-config", "share.auto.offset.reset=earliest,"
            + "errors.deadletterqueue.topic.name=dlq.jobs,errors.deadletterqueue.copy.record.enable=true");
        Task member = JavaAsync(
            "org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--topic", "jobs", "--reject", "--timeout-ms", "35000");
        Task[] writers = [.. producers.All.Select(WriteAsync)];
        try
        {
            foreach (NodeProcess node in cluster.Nodes)
            {
                await ProgressAsync();
                node.Kill();
                await ProgressAsync();
                node.Start();
                await node.ReadyAsync();
            }
        }
        finally
        {
            _isOver = true;
        }

        await Task.WhenAll([.. writers, member]);
        foreach (string topic in (string[])["jobs", "dlq.jobs"])
        {
            string[][] records = await ReadAsync(topic);
            Assert.Equal(_due.Keys.Order(), records.Select(record => record[0]).Order());
            Assert.All(records, record => Assert.InRange(long.Parse(record[1], null), _due[record[0]], long.MaxValue));
            Assert.All(records, record => Assert.StartsWith("chronik.deliver.at=", record[2], StringComparison.Ordinal));
        }

        output.WriteLine($"{_due.Count} records");

        Task JavaAsync(params string[] arguments) => Shell.RunAsync(
            "java", [.. Installed.JavaOptions, .. arguments, "--group", "workers", "--bootstrap-server", producers.Brokers],
            limit: 3 * Shell.DefaultTimeout);

        async Task<string[][]> ReadAsync(string topic)
        {
            string lines = await Shell.RunAsync("kcat", "-C", "-b", producers.Brokers, "-t", topic, "-e", "-f", "%s %T %h\n");
            return [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' '))];
        }

        Task ProgressAsync() => Shell.RunAsync("kcat", "-C", "-b", producers.Brokers, "-t", "dlq.jobs", "-o", "end", "-c", "20");
    }

    private async Task WriteAsync(Func<HeaderRecord, Task<string>> send, int client)
    {
        for (int number = 0; !_isOver; number++)
        {
            string value = $"{client}-{number}";
            DateTimeOffset due = DateTimeOffset.UtcNow.AddMilliseconds(Random.Shared.Next(3_000));
            _due[value] = due.ToUnixTimeMilliseconds();
            Assert.Equal(ThreeProducers.Written, await send(new HeaderRecord("later", value, value, "chronik.deliver.at", $"{due:O}")));
        }
    }
}
