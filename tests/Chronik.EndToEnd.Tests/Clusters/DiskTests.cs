using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.Model;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>Lost, damaged and full disks.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "2")]
public sealed class DiskTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_wiped_node_is_restored_and_counts_again() => Scenario.RunAsync(output, async scenario =>
    {
        NodeId victim = await scenario.LeaderAsync();
        await scenario.MeasureAsync("leader killed and wiped", victim, node =>
        {
            node.Kill();
            Directory.Delete(node.Data, recursive: true);
            return Task.CompletedTask;
        });
        await scenario.BringBackAsync(victim);

        // The node's replicas are in sync again when they have all records, and all other members have answered in the leaders' current
        // terms. Then there is a majority without one of the others.
        await scenario.RecoveredAsync(victim);
        NodeId other = scenario.Cluster.Nodes.First(node => node.Id != victim).Id;
        scenario.Cluster[other].Kill();
        await scenario.ProgressAsync();
        await scenario.BringBackAsync(other);
    });

    [Fact]
    public Task A_flipped_bit_in_the_log_of_a_node_is_noticed_and_repaired_by_the_others() => Scenario.RunAsync(output, async scenario =>
    {
        NodeId victim = await scenario.LeaderAsync();
        NodeProcess node = scenario.Cluster[victim];
        await scenario.MeasureAsync("leader killed and its log damaged", victim, _ =>
        {
            node.Kill();

            // In the middle of the written data: not in the last write, which may be torn, and not in the padding of a block.
            string file = Directory.GetFiles(Path.Combine(node.Data, "wal")).Order().First();
            using FileStream wal = new(file, FileMode.Open);
            wal.Position = LastWritten(wal) / 2;
            int value = 0;
            while (value == 0) value = wal.ReadByte();
            wal.Position--;
            wal.WriteByte((byte)(value ^ 0x10));
            return Task.CompletedTask;
        });
        await scenario.BringBackAsync(victim);
        Assert.Contains(node.Lines, line => line.Contains("this node's disk is damaged", StringComparison.Ordinal));
    });

    [MountFact]
    [Trait("Tier", "3")]
    public async Task A_full_disk_stops_only_its_own_node_and_loses_nothing()
    {
        // Enough for the write-ahead log and the test's records.
        const string Size = "1g";
        TestCluster cluster = new(3, null, [.. Scenario.Settings, "--set", "chronik.storage.reserve-bytes=64MiB"]);
        NodeProcess small = cluster.Nodes[1];
        await cluster.MountAsync(small, Size);
        await Scenario.RunAsync(output, async scenario =>
        {
            await scenario.MeasureAsync("disk filled for a while", small.Id, async node =>
            {
                string filler = Path.Combine(node.Data, "filler");
                await FillAsync(filler);
                await Task.Delay(Requirements.Outage); // How long the disk stays full.
                node.Kill();
                node.Start(); // The start needs disk space, too.
                await Eventually.TrueAsync(
                    () => Task.FromResult(node.Lines.Count(IsReady) == 2), "the node serves although its disk is full");
                File.Delete(filler);
            });
        }, cluster);

        static bool IsReady(string line) => line.Contains("chronik ready", StringComparison.Ordinal);
    }

    /// <summary>Writes until the disk is full.</summary>
    private static async Task FillAsync(string path)
    {
        try
        {
            await using FileStream file = new(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read, bufferSize: 0);
            for (byte[] block = new byte[1 << 16]; ;) await file.WriteAsync(block);
        }
        catch (IOException)
        {
            // The disk is full.
        }
    }

    /// <summary>The start of the zeros that are preallocated after the log.</summary>
    private static long LastWritten(FileStream file)
    {
        byte[] block = new byte[1 << 16];
        long end = 0;
        for (int read; (read = file.Read(block)) > 0;)
        {
            int last = block.AsSpan(0, read).LastIndexOfAnyExcept((byte)0);
            if (last < 0) break;
            end = file.Position - read + last + 1;
        }

        return end;
    }
}
