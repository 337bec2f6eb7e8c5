using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.Benchmarks;

/// <summary>Measures reads by key over HTTP, the memory of the index, and the time until it serves again after a kill.</summary>
internal static class KeyRounds
{
    private const string Topic = "keys";
    private const int Reads = 10_000;
    private const int Restarts = 3;
    private const int RecordsPerFlush = 50_000; // Half of the producer's queue.

    private static readonly TimeSpan UntilIndexIsSaved = TimeSpan.FromSeconds(75);

    public static async Task RunAsync(ChronikProcess chronik, int keys)
    {
        long emptyBytes = chronik.ResidentBytes();
        await FillAsync(chronik, keys);
        await ReadAsync(chronik, keys); // Warms up.
        double[] reads = await ReadAsync(chronik, keys);
        Console.WriteLine($"ms to read one of {keys} keys: median {reads[Reads / 2]:N2}, p99 {reads[Reads * 99 / 100]:N2}");

        string metric = (await chronik.Http.GetStringAsync("/metrics")).Split('\n')
            .Single(line => line.StartsWith("chronik_memory_used", StringComparison.Ordinal) && line.Contains("key-index"));
        double accounted = double.Parse(metric.Split("} ")[1].Split(' ')[0]);
        Console.WriteLine($"bytes a key, by chronik_memory_used: {accounted / keys:N0}");

        Console.WriteLine($"seconds from a restart soon after the load to the first read: {await RestartAsync(chronik, keys):N2}");
        await Task.Delay(UntilIndexIsSaved);
        List<double> restarts = [];
        for (int i = 0; i < Restarts; i++) restarts.Add(await RestartAsync(chronik, keys));
        Machine.Print("the same after a quiet minute", restarts);
        Console.WriteLine($"bytes a key, by resident memory after a restart: {(chronik.ResidentBytes() - emptyBytes) / keys}");
    }

    private static async Task<double> RestartAsync(ChronikProcess chronik, int keys)
    {
        chronik.Kill();
        return (await Machine.TimeAsync(() => chronik.StartAsync(untilServes: RouteOf(keys - 1)))).TotalSeconds;
    }

    private static string KeyOf(int number) => $"key-{number:D12}";

    private static string RouteOf(int number) => $"/api/v1/topics/{Topic}/keys/{KeyOf(number)}";

    private static async Task<double[]> ReadAsync(ChronikProcess chronik, int keys)
    {
        double[] times = new double[Reads];
        for (int i = 0; i < Reads; i++)
            times[i] = (await Machine.TimeAsync(() => chronik.Http.GetStringAsync(RouteOf(Random.Shared.Next(keys))))).TotalMilliseconds;
        return [.. times.Order()];
    }

    private static async Task FillAsync(ChronikProcess chronik, int keys)
    {
        using IProducer<string, byte[]> producer = chronik.NewProducer(batchBytes: 16_384); // The default of Kafka's Java client.
        using IAdminClient admin = new DependentAdminClientBuilder(producer.Handle).Build();
        TopicSpecification topic = new() { Name = Topic, NumPartitions = 1, Configs = new() { ["key.index"] = "on" } };
        await admin.CreateTopicsAsync([topic]);
        foreach (int[] numbers in Enumerable.Range(0, keys).Chunk(RecordsPerFlush))
        {
            foreach (int number in numbers) producer.Produce(Topic, new() { Key = KeyOf(number), Value = Writer.Event });
            producer.Flush(Machine.Timeout);
        }

        chronik.RequireRecords(Topic, keys);
    }
}
