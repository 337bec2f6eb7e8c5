using Amazon.S3;
using Amazon.S3.Model;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.ObjectStore.Tests;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>Processes with the default upload interval, so that only a command or a stop copies new records.</summary>
[Trait("Tier", "2")]
public sealed class DefaultBackupTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-default-backup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [MinioFact]
    public async Task A_backup_on_demand_survives_the_loss_of_all_disks()
    {
        using MinioServer server = await MinioServer.StartAsync();
        await server.Client.PutBucketVersioningAsync(new PutBucketVersioningRequest
        {
            BucketName = MinioServer.Bucket,
            VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
        });
        string store = $"{server.Address}{MinioServer.Bucket}/default";
        await using (TestCluster old = await TestCluster.StartAsync(3, "--set", $"chronik.remote.store={store}"))
        {
            NodeProcess node = await FillAsync(old);
            Assert.Matches(@"backup: \S+ is \d+ s behind", await node.RunAsync("cluster status"));
            await node.RunAsync("topic create people -c key.index=versions -c key.erase.ms=86400000");

            Assert.StartsWith("the backup has everything", await old.Nodes[1].RunAsync("cluster backup"), StringComparison.Ordinal);

            await Eventually.GetAsync(() => node.RunAsync("cluster status"), text => text.Contains("keeps old versions of objects"));
            foreach (NodeProcess lost in old.Nodes) lost.Kill();
        }

        await RequireRestoredAsync(store);
    }

    [LinuxFact]
    public async Task Nodes_that_stop_one_after_the_other_copy_their_last_records()
    {
        await using (TestCluster old = await TestCluster.StartAsync(3, "--set", $"chronik.remote.store={_folder}"))
        {
            await FillAsync(old);
            foreach (NodeProcess node in old.Nodes) Assert.Equal(0, await node.StopAsync());
        }

        await RequireRestoredAsync(_folder);
    }

    [LinuxFact]
    public async Task A_single_broker_copies_its_last_records_when_it_stops()
    {
        await using (TestCluster old = await TestCluster.StartAsync(1, "--set", $"chronik.remote.store={_folder}"))
            Assert.Equal(0, await (await FillAsync(old)).StopAsync());

        await RequireRestoredAsync(_folder);
    }

    /// <summary>Afterwards, the store lacks the last records.</summary>
    private static async Task<NodeProcess> FillAsync(TestCluster cluster)
    {
        NodeProcess node = cluster.Nodes[0];
        await node.RunAsync("topic create orders -p 6");
        await node.RunAsync("cluster backup");
        await node.RunAsync("produce orders -K :", string.Concat(Enumerable.Range(0, 60).Select(i => $"{i}:tea\n")));
        return node;
    }

    private static async Task RequireRestoredAsync(string store)
    {
        await using TestCluster fresh = await TestCluster.StartAsync(1, "--set", $"chronik.remote.store={store}");
        await fresh.Nodes[0].RunAsync("cluster restore --force");
        Assert.Equal(60, (await fresh.Nodes[0].RunAsync("consume orders")).Split('\n').Count(line => line.EndsWith("tea")));
    }
}
