using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>A cluster whose clients use all features at once.</summary>
internal sealed class AllFeatures : IAsyncDisposable
{
    private const int Partitions = 4;

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-features-").FullName;
    private readonly CopierLog _copierLog = new();
    private readonly Workload _workload;
    private readonly List<FeatureLoad> _loads;

    /// <param name="more">Further options of the nodes.</param>
    public AllFeatures(int nodes, ITestOutputHelper output, params string[] more)
    {
        Directory.CreateDirectory(Store);
        File.WriteAllText(PasswordFile, NodeProcess.AdminPassword);
        Cluster = new TestCluster(
            nodes, _ => TestCluster.OnLoopback() with { RegistryPort = FreePort.Next(), LoginPort = FreePort.Next() },
            [.. Settings, .. more]);
        _workload = new Workload(Cluster.Client, replicas: 3, Partitions, keptTopics: 4);
        Scenario = new Scenario(Cluster, _workload, output);

        // They start and finish in this order, so each comes after the one whose records it reads.
        _loads =
        [
            new TransactionLoad(Cluster, Partitions, _workload, _copierLog), new CompactionLoad(Cluster), new VersionLoad(Cluster),
            new ScheduleLoad(Cluster), new ShareLoad(Cluster), new SchemaLoad(Cluster), new BulkLoad(Cluster), new AclLoad(Cluster),
        ];
    }

    public TestCluster Cluster { get; }

    public Scenario Scenario { get; }

    /// <summary>The folder that serves as the object store.</summary>
    public string Store => Path.Combine(_folder, "store");

    private string PasswordFile => Path.Combine(_folder, "password");

    private string[] Settings =>
    [
        .. Scenario.Settings, "--set", $"chronik.remote.store={Store}", "--set", "chronik.remote.upload-interval=3s",
        "--set", "chronik.retention-check-interval=2s", "--set", "chronik.storage.wal-max-bytes=128MiB",
        "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.allow.everyone.if.no.acl.found=true",
        "--set", "chronik.broker.super.users=User:admin", "--set", $"chronik.admin-password-file={PasswordFile}",
        "--set", "chronik.broker.auto.create.topics.enable=false", "--set", "chronik.balancer.enabled=false",
    ];

    /// <summary>Starts the nodes and the clients, runs the events, and checks each feature's promise.</summary>
    /// <param name="name">The folder in TestResults that gets the logs and the history after a failure.</param>
    /// <param name="events">What happens to the cluster.</param>
    public async Task RunAsync(string name, Func<Task> events)
    {
        try
        {
            await StartAsync();
            await events();
            Scenario.Say(await _workload.CheckAsync());
            foreach (FeatureLoad load in _loads) Scenario.Say(await load.FinishAsync());
        }
        catch (Exception e)
        {
            throw new XunitException($"The logs are in {FailureLogs.Keep(name, Cluster, _copierLog, _workload.Findings)}. {e.Message}", e);
        }
    }

    /// <summary>Waits until each feature has done more work.</summary>
    public async Task ProgressAsync()
    {
        await Task.WhenAll([_workload.ProgressAsync(), .. _loads.Select(load => load.ProgressAsync())]);
        Assert.All(Cluster.Nodes, node => Assert.False(node.HasEndedUnkilled, $"node {node.Id} has ended by itself"));
    }

    public async ValueTask DisposeAsync()
    {
        _workload.Abandon();
        foreach (FeatureLoad load in _loads) await load.DisposeAsync();
        await Cluster.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task StartAsync()
    {
        await Cluster.StartAllAsync();

        // With these settings, the workload's last check reads most numbers from the object store.
        await Cluster.Client.CreateTopicAsync(
            Workload.Topic, Partitions, 3, ("remote.storage.enable", "true"), ("segment.ms", "10000"), ("local.retention.ms", "10000"));
        await _workload.StartAsync();
        foreach (FeatureLoad load in _loads) await load.StartAsync();
        await ProgressAsync();
    }
}
