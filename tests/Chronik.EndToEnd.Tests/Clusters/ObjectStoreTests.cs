using System.Globalization;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.EndToEnd.Tests.Recovery;
using Chronik.ObjectStore.Tests;
using Chronik.Protocol.Messages;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>A cluster loses all its disks, and another one restores its records from the object store.</summary>
[Collection(Scenario.Collection)]
public sealed class ObjectStoreTests(ITestOutputHelper output)
{
    private const string Topic = "orders";
    private const string Group = "accounting";
    private const int Partitions = 3;

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_cluster_that_lost_its_disks_is_restored_from_a_folder()
    {
        DirectoryInfo store = Directory.CreateTempSubdirectory("chronik-store-");
        try
        {
            await LoseAndRestoreAsync(store.FullName);
        }
        finally
        {
            store.Delete(recursive: true);
        }
    }

    [MinioFact]
    [Trait("Tier", "3")]
    public async Task A_cluster_that_lost_its_disks_is_restored_from_its_bucket()
    {
        using MinioServer server = await MinioServer.StartAsync();
        await LoseAndRestoreAsync($"{server.Address}{MinioServer.Bucket}/one");
    }

    private async Task LoseAndRestoreAsync(string store)
    {
        string[] settings = ["--set", $"chronik.remote.store={store}", "--set", "chronik.remote.upload-interval=500ms"];
        Findings findings = new();
        long[] ends;
        long[] committed;
        await using (TestCluster old = await TestCluster.StartAsync(3, settings))
        {
            await old.Client.CreateTopicAsync(Topic, Partitions, 3, ("remote.storage.enable", "true"));
            List<Writer> writers = [.. Enumerable.Range(0, Partitions).Select(i => new Writer(old.Client, Topic, i, findings))];
            Task writing = Task.WhenAll(writers.Select(writer => writer.RunAsync()));
            await UploadsAsync(old, writers);
            NodeProcess victim = old[(await old.Client.LeaderAsync(Topic, 0)).Leader];
            victim.Kill(); // During its uploads.
            await UploadsAsync(old, writers);
            victim.Start();
            await victim.ReadyAsync();
            writers.ForEach(writer => writer.Stop());
            await writing;
            ends = [.. writers.Select(writer => writer.AcknowledgedEnd)];
            committed = [.. ends.Select(end => end / 2)];
            await CommitAsync(old.Client, committed);
            await old.Nodes[0].CopiedAsync();

            // A trial has no store of its own, and leaves the running cluster alone.
            await using TestCluster trial = await TestCluster.StartAsync(1, []);
            string[] tried = ["cluster", "restore", "--from", store, "--timeout", "120", "--http", trial.Nodes[0].HttpAddress];
            Assert.Contains("The replication factor is lowered to 1", await Shell.RunAsync(Shell.Chronik, tried), StringComparison.Ordinal);
            await ReadAllAsync(trial, ends, findings);
            Assert.Equal(committed, await CommittedAsync(trial.Client));
        }

        await using TestCluster fresh = await TestCluster.StartAsync(3, settings);
        string http = fresh.Nodes[0].HttpAddress;
        output.WriteLine(await Shell.RunAsync(Shell.Chronik, "cluster", "restore", "--dry-run", "--http", http));
        output.WriteLine(await Shell.RunAsync(Shell.Chronik, "cluster", "restore", "--force", "--no-wait", "--http", http));
        NodeProcess second = fresh.Nodes[1];
        second.Kill(); // During the restore.
        second.Start();
        await second.ReadyAsync();
        output.WriteLine(await Shell.RunAsync(Shell.Chronik, "cluster", "restore", "--timeout", "120", "--http", http));

        await ReadAllAsync(fresh, ends, findings);
        Assert.Equal(committed, await CommittedAsync(fresh.Client));
        findings.AssertNone();
    }

    private static async Task ReadAllAsync(TestCluster cluster, long[] ends, Findings findings)
    {
        Dictionary<int, long> positions = Enumerable.Range(0, Partitions).ToDictionary(i => i, _ => 0L);
        using Reader reader = new(cluster.Client, Topic, i => ends[i], findings);
        await Eventually.TrueAsync(async () =>
        {
            await reader.ReadAsync(positions, 100);
            return positions.All(position => position.Value >= ends[position.Key]);
        }, "every record is read");
    }

    /// <summary>Waits until the nodes have copied more than they had at the call, and each writer has come further.</summary>
    private static async Task UploadsAsync(TestCluster cluster, List<Writer> writers)
    {
        long[] ends = [.. writers.Select(writer => writer.AcknowledgedEnd)];
        await Eventually.TrueAsync(() => writers.Zip(ends).All(one => one.First.AcknowledgedEnd > one.Second + 10));
        double before = await UploadedBytesAsync();
        await Eventually.TrueAsync(async () => await UploadedBytesAsync() > before, "records are uploaded");

        async Task<double> UploadedBytesAsync() => (await Task.WhenAll(cluster.Nodes.Select(node => node.MetricsAsync())))
            .SelectMany(metrics => metrics.Split('\n'))
            .Where(line => line.StartsWith("chronik_remote_uploaded_bytes_total", StringComparison.Ordinal))
            .Sum(line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
    }

    private static Task CommitAsync(ClusterClient client, long[] offsets) => Eventually.TrueAsync(async () =>
    {
        if (await client.CoordinatorAsync(Group) is not { } coordinator) return false;
        using Connection connection = await Connection.OpenAsync(coordinator.Address);
        OffsetCommitResponse answer = await connection.CallAsync(
            new OffsetCommitRequest
            {
                GroupId = Group,
                GenerationIdOrMemberEpoch = -1,
                MemberId = "",
                Topics =
                [
                    new()
                    {
                        Name = Topic,
                        Partitions = [.. offsets.Select((offset, i) => new OffsetCommitRequest.OffsetCommitRequestPartition
                        {
                            PartitionIndex = i,
                            CommittedOffset = offset,
                        })],
                    },
                ],
            },
            7);
        return answer.Topics[0].Partitions.TrueForAll(partition => partition.ErrorCode == 0);
    }, "the group has committed");

    private static async Task<long[]> CommittedAsync(ClusterClient client)
    {
        long[] offsets = [];
        await Eventually.TrueAsync(async () =>
        {
            if (await client.CoordinatorAsync(Group) is not { } coordinator) return false;
            using Connection connection = await Connection.OpenAsync(coordinator.Address);
            OffsetFetchResponse answer = await connection.CallAsync(
                new OffsetFetchRequest
                {
                    GroupId = Group,
                    Topics = [new() { Name = Topic, PartitionIndexes = [.. Enumerable.Range(0, Partitions)] }],
                },
                7);
            if (answer.ErrorCode != 0) return false;
            offsets = [.. answer.Topics[0].Partitions.OrderBy(partition => partition.PartitionIndex).Select(one => one.CommittedOffset)];
            return true;
        }, "the group's offsets are told");
        return offsets;
    }
}
