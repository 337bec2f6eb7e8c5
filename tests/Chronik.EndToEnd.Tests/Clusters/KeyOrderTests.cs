using System.Collections.Concurrent;
using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Java's share consumer and Chronik.Client work on one queue with order. The test plays their database.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class KeyOrderTests(ITestOutputHelper output)
{
    private const int Keys = 60;
    private const int BacklogMax = 600;

    private readonly int[] _done = new int[Keys]; // How many jobs of each key have succeeded. Lock it to use these three.
    private readonly HashSet<string> _failed = [];
    private readonly int[] _jobsOfKind = new int[2];
    private readonly ConcurrentQueue<string> _early = [];
    private volatile bool _isOver;

    private int Done
    {
        get
        {
            lock (_done) return _done.Sum();
        }
    }

    [ClientFact(Client.Java)]
    public async Task No_job_begins_before_the_last_one_of_its_key_has_succeeded_while_nodes_and_workers_are_killed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, Scenario.Settings);
        await cluster.Client.CreateTopicAsync("orders", 3, replicas: 3);
        await Shell.RunAsync(
            Shell.Chronik, "group", "config", "billing", "-b", cluster.Brokers, "share.ordering=key", "share.auto.offset.reset=earliest",
            "share.retry.backoff.ms=20", "share.delivery.count.limit=10", "share.record.lock.duration.ms=15000");
        Process[] workers = [.. Enumerable.Range(0, 4).Select(i => StartWorker(cluster, i))];
        Task<int> writer = WriteAsync(cluster);
        try
        {
            await Eventually.TrueAsync(() => _jobsOfKind.All(jobs => jobs > 0), "both kinds of worker get jobs");
            foreach ((int i, NodeProcess node) in cluster.Nodes.Index())
            {
                End(workers[i]);
                workers[i] = StartWorker(cluster, i);
                await ProgressAsync();
                node.Kill();
                await ProgressAsync();
                node.Start();
                await node.ReadyAsync();
                await ProgressAsync();
            }

            _isOver = true;
            int written = await writer;
            await Eventually.TrueAsync(() => Done == written || !_early.IsEmpty, "all jobs succeed");
        }
        finally
        {
            _isOver = true;
            foreach (Process worker in workers) End(worker);
        }

        Assert.Empty(_early);
        output.WriteLine($"{Done} jobs; deliveries: {_jobsOfKind[0]} to Java, {_jobsOfKind[1]} to Chronik.Client");
    }

    private static void End(Process worker)
    {
        worker.Kill();
        worker.Dispose();
    }

    private Task ProgressAsync()
    {
        int goal = Done + BacklogMax;
        return Eventually.TrueAsync(() => Done >= goal || !_early.IsEmpty, "the queue goes on");
    }

    private Process StartWorker(TestCluster cluster, int number)
    {
        int kind = number % 2;
        string script = Path.Combine(AppContext.BaseDirectory, "Scripts", "AskingWorker.java");
        string[] queue = [cluster.Brokers, "orders", "billing"];
        ProcessStartInfo start = kind == 0
            ? new("java", [.. Installed.JavaOptions, "-Dlog4j2.level=OFF", script, .. queue])
            : new(Shell.Applications, ["asking", .. queue]);
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        Process worker = Process.Start(start)!;
        _ = Task.Run(async () =>
        {
            while (await worker.StandardOutput.ReadLineAsync() is { } job) await worker.StandardInput.WriteLineAsync(Run(job, kind));
        });
        return worker;
    }

    /// <summary>Every seventh job fails once. A job may come twice.</summary>
    private string Run(string job, int kind)
    {
        int number = int.Parse(job, null);
        (int earlierJobs, int key) = Math.DivRem(number, Keys);
        lock (_done)
        {
            _jobsOfKind[kind]++;
            if (earlierJobs > _done[key]) _early.Enqueue($"job {earlierJobs} of key {key} begins after {_done[key]} have succeeded");
            if (number % 7 == 0 && _failed.Add(job)) return "failed";
            if (earlierJobs == _done[key]) _done[key]++;
            return "ok";
        }
    }

    private async Task<int> WriteAsync(TestCluster cluster)
    {
        using IProducer<string, string> producer =
            new ProducerBuilder<string, string>(new ProducerConfig { BootstrapServers = cluster.Brokers, EnableIdempotence = true })
                .SetLogHandler((_, _) => { }).Build();
        int written = 0;
        while (!_isOver)
        {
            await Eventually.TrueAsync(() => written - Done < BacklogMax || _isOver, "the backlog shrinks");
            await Task.WhenAll(Enumerable.Range(written, 5 * Keys)
                .Select(number => producer.ProduceAsync("orders", new() { Key = $"{number % Keys}", Value = $"{number}" })));
            written += 5 * Keys;
        }

        return written;
    }
}
