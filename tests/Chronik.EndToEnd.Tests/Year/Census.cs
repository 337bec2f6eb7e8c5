using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Soak;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>
/// Measures what the cluster uses at the end of a month, and says what must be flat. docs/internals/long-tests.md says why.
/// </summary>
internal sealed class Census(TestCluster cluster, string store, Report report)
{
    private const string Offsets = "__consumer_offsets";
    private const long ObjectKiB = 16 << 10;
    private const long CutKiB = 16 << 10; // A coordinator shortens its log at this size.

    private static readonly string[] Accounts = ["producers", "aborts", "offsets", "groups", "transactions", "shares"];

    private TimeSpan? _workOfFirstStart;

    /// <summary>The node that runs all year, because a restart would hide its leaks.</summary>
    private NodeProcess Survivor => cluster.Nodes[0];

    public async Task CountAsync()
    {
        await CountMemoryAsync();
        MetadataResponse all = await cluster.Client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
        Dictionary<string, string> ids = all.Topics.ToDictionary(topic => topic.Name!, topic => $"{topic.TopicId:N}");
        CountDisk(ids);
        CountStore(ids);
    }

    /// <summary>Starts a node, and measures its work until it is ready.</summary>
    public async Task StartAsync(NodeProcess node)
    {
        Stopwatch watch = Stopwatch.StartNew();
        node.Start();
        await node.ReadyAsync();
        report.AddUnchecked("start: time, ms", watch.ElapsedMilliseconds);
        using Process process = Process.GetProcessById(node.ProcessId);
        TimeSpan work = process.TotalProcessorTime;
        _workOfFirstStart ??= work;
        report.AddFlat("start: CPU time, % of the first", (long)(100 * work / _workOfFirstStart.Value), allowance: 50);
    }

    private static long KiB(IEnumerable<FileInfo> files) => files.Sum(file => file.Length) >> 10;

    /// <summary>Removes the files with one of these texts in their path, and returns them.</summary>
    private static List<FileInfo> Take(List<FileInfo> files, params string[] texts)
    {
        List<FileInfo> taken = files.FindAll(file => texts.Any(file.FullName.Contains));
        files.RemoveAll(taken.Contains);
        return taken;
    }

    private static long Folders(string folder) => Directory.EnumerateDirectories(folder, "*", SearchOption.AllDirectories).Count();

    private async Task CountMemoryAsync()
    {
        LiveHeap heap = await LiveHeap.MeasureAsync(Survivor);
        report.AddFlat("heap: small objects, KiB", heap.Small >> 10, allowance: 2048);
        report.AddFlat("heap: large objects, KiB", heap.Large >> 10, allowance: ObjectKiB); // Mostly the spare buffers of uploads.
        report.AddUnchecked("heap: the buffer pool, KiB", heap.Pinned >> 10);
        string[] metrics = await Task.WhenAll(cluster.Nodes.Select(node => Eventually.GetAsync(node.MetricsAsync, text => text != "")));
        foreach (string account in Accounts)
        {
            // The sum of all nodes does not depend on which of them is a coordinator.
            double bytes = metrics.Sum(text => Metrics.Value(text, "chronik_memory_used_bytes", "account", account)!.Value);
            report.AddFlat($"account {account}, bytes", (long)bytes, allowance: 4096);
        }

        report.AddFlat("threads", Resources.Status(Survivor, "Threads:"), allowance: 10);
        report.AddFlat("open files", Resources.Handles(Survivor), allowance: 20);
    }

    private void CountDisk(Dictionary<string, string> ids)
    {
        List<FileInfo> files = [.. Resources.Files(Survivor.Data)];
        report.AddUnchecked("disk: WAL, KiB", KiB(Take(files, "/wal/")));
        report.AddUnchecked("disk: files that were set aside", Take(files, "/set-aside/").Count);
        report.AddUnchecked("disk: checkpoints of present topics", Take(files, [.. ids.Values.Select(id => $"/checkpoints/{id}")]).Count);
        report.AddFlat("disk: files and folders", files.Count + Folders(Path.Combine(Survivor.Data, "logs")), allowance: 10);
        string[] internalIds = [ids[Offsets], ids["__transaction_state"], $"{TopicId.ClusterMetadata.Value:N}"];
        report.AddFlat("disk: internal logs, KiB", KiB(Take(files, [.. internalIds.Select(id => $"/logs/{id}")])), allowance: CutKiB);
        report.AddFlat("disk: all else, KiB", KiB(files), allowance: 128);
    }

    private void CountStore(Dictionary<string, string> ids)
    {
        List<FileInfo> objects = [.. Resources.Files(store)];
        List<FileInfo> archive = Take(objects, $"/topics/{ids[Shop.Archive]}/");
        report.AddUnchecked("store: archive, objects", archive.Count);
        report.AddUnchecked("store: archive, KiB", KiB(archive));
        List<FileInfo> offsets = Take(objects, $"/topics/{ids[Offsets]}/");
        report.AddUnchecked("store: offsets, objects", offsets.Count);
        report.AddFlat("store: offsets, KiB", KiB(offsets), allowance: CutKiB);

        // The controller deletes its old heartbeats after each 30 new ones.
        report.AddFlat("store: heartbeats", Take(objects, "/alive/").Count, allowance: 30);
        report.AddFlat("store: other objects, and folders", objects.Count + Folders(store), allowance: 20);
        report.AddFlat("store: all else, KiB", KiB(objects), allowance: 256);
    }
}
