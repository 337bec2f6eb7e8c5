using System.Diagnostics;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Benchmarks;

/// <summary>Measures the storage alone: appends to the WAL, and starts.</summary>
internal static class StorageRun
{
    public static void Run(string[] args)
    {
        string parent = args.Length > 0 ? args[0] : Path.GetTempPath();
        double seconds = args.Length > 1 ? double.Parse(args[1]) : 4;
        string directory = Path.Combine(parent, "chronik-measure");
        if (Directory.Exists(directory)) Directory.Delete(directory, recursive: true);
        BufferPool pool = new();
        StorageOptions options = new() { DataDirectory = directory };
        WalTimes times = new();

        long started = Stopwatch.GetTimestamp();
        NodeStorage storage = Open();
        Console.WriteLine($"first start             {Stopwatch.GetElapsedTime(started).TotalMilliseconds,8:F1} ms");

        new WalLoad(storage, pool, payloadBytes: 16 << 10, depth: 30, groups: 6).Run(0.5, sync: true);
        foreach (bool sync in (bool[])[true, false, true])
        {
            times.Reset();
            TimeSpan cpu = Environment.CpuUsage.TotalTime;
            WalLoad load = new(storage, pool, payloadBytes: 16 << 10, depth: 30, groups: 6);
            (double took, long entries) = load.Run(seconds, sync);
            cpu = Environment.CpuUsage.TotalTime - cpu;
            double mb = entries * (16 << 10) / 1e6;
            Console.WriteLine(
                $"16 KiB x 30, {(sync ? "sync   " : "relaxed")}    {mb / took,8:F0} MB/s  {times.Writes / took,6:F0} writes/s"
                + $"  write {times.WriteSeconds / took,5:P0}  sync {times.SyncSeconds / took,5:P0}"
                + $"  other {1 - ((times.WriteSeconds + times.SyncSeconds) / took),5:P0}"
                + $"  sync mean {(times.Syncs == 0 ? 0 : times.SyncSeconds / times.Syncs * 1e3),6:F2} ms"
                + $"  cpu {cpu.TotalSeconds / mb * 1000:F2} s/GB");
        }

        times.Reset();
        started = Stopwatch.GetTimestamp();
        WalLoad many = new(storage, pool, payloadBytes: 100, depth: 1000, groups: 1000);
        many.Once();
        Console.WriteLine(
            $"1000 groups' first write {Stopwatch.GetElapsedTime(started).TotalMilliseconds,7:F1} ms in {times.Writes} writes");

        // The process is not killed here, but leaves the same state: no closing record, and pages in the cache.
        long walBytes = Directory.GetFiles(Path.Combine(directory, "wal")).Sum(f => new FileInfo(f).Length);
        storage.Dispose();
        started = Stopwatch.GetTimestamp();
        storage = Open();
        double readBack = Stopwatch.GetElapsedTime(started).TotalSeconds;
        Console.WriteLine($"start with {walBytes / 1e6:F0} MB of WAL {readBack * 1e3,8:F1} ms, {walBytes / 1e6 / readBack:F0} MB/s");
        storage.Dispose();
        Directory.Delete(directory, recursive: true);

        NodeStorage Open()
        {
            NodeStorage opened = NodeStorage.Open(options, new NodeId(1), null, new FileDisk(), pool, TimeProvider.System);
            Dictionary<PartitionId, LogIndex> released = [];
            opened.CheckpointWanted += partitionId =>
            {
                HardState hardState = new(new Term(1), new NodeId(1));
                if (WalLoad.Last.TryGetValue(partitionId, out LogIndex last))
                    opened.Checkpoint(partitionId, new Checkpoint(last, new Term(1), default, default, hardState, default), null);
            };
            return opened;
        }
    }
}
