using System.Globalization;
using Chronik.Model;
using Chronik.Simulation.World;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Simulation;

/// <summary>A node's disk with its faults: power failures, failed syncs, flipped bits and a lack of space.</summary>
internal sealed class NodeDisk(Simulation sim, Node node, SimRandom random)
{
    private const string WalDirectory = Node.DataDirectory + "/wal";

    private readonly List<string> _flipped = []; // Files with a flipped bit.
    private WalPosition _walBefore;
    private long _failAt; // Disk operations that are left until power fails.
    private bool _failSync;

    public MemoryDisk Current { get; private set; } = new(random.Next(int.MaxValue));

    public NodeSpace Space { get; } = new(sim, node);

    /// <summary>True while a flipped bit was not detected.</summary>
    public bool IsSuspect => _flipped.Count > 0;

    /// <summary>True when power has failed, and the node has not noticed yet.</summary>
    public bool IsPowerLost { get; private set; }

    public void Start()
    {
        IsPowerLost = false;
        Current.Fault = OnOperation;
        Current.LosesNewFolders = true;
        Space.Report();
    }

    /// <summary>Decides which writes survive when the node goes down.</summary>
    public void Crash(CrashKind kind)
    {
        if (kind != CrashKind.Kill) FlushSavedIndexes();
        Current = kind == CrashKind.Kill ? Current.Kill() : Current.Crash();
    }

    /// <summary>Cancels the planned faults of this incarnation.</summary>
    public void Reset()
    {
        Spare();
        IsPowerLost = false;
    }

    /// <summary>Replaces the disk with an empty one.</summary>
    public void Replace()
    {
        Current = new MemoryDisk(random.Next(int.MaxValue));
        _flipped.Clear();
    }

    /// <summary>Copies all files, and returns the action that puts this copy in place of the disk.</summary>
    public Action Copy()
    {
        MemoryDisk copy = new();
        foreach ((string path, byte[] bytes) in ReadAll(Node.DataDirectory))
        {
            copy.CreateDirectory(path[..path.LastIndexOf('/')]);
            using IDiskFile file = copy.Open(path, DiskOpen.CreateNew);
            file.Write(bytes, 0);
        }

        return () => Current = copy;
    }

    public IEnumerable<(string Path, byte[] Bytes)> ReadAll(string directory) => Current.List(directory).SelectMany(entry =>
    {
        string path = directory + "/" + entry.Name;
        if (entry.IsDirectory) return ReadAll(path);
        using IDiskFile file = Current.Open(path, DiskOpen.Read);
        byte[] bytes = new byte[entry.Length];
        file.Read(bytes, 0);
        return [(path, bytes)];
    });

    /// <summary>The files of a group were deleted, with their damage.</summary>
    public void HasDropped(PartitionId partitionId) =>
        _flipped.RemoveAll(path => path.Contains($"/{partitionId}", StringComparison.Ordinal));

    /// <summary>Makes power fail at one of the next disk operations, in the middle of a write.</summary>
    public void TearWrite(long operations) => _failAt = operations;

    /// <summary>Makes the next sync fail once, as after a lost write to the device.</summary>
    public void FailSync() => _failSync = true;

    /// <summary>Ends all faults of the disk.</summary>
    public void Spare()
    {
        _failAt = 0;
        _failSync = false;
    }

    /// <summary>Throws when the disk does not work.</summary>
    public void Require()
    {
        if (IsPowerLost || node.Storage?.Failure is not null) throw new IOException("the disk has failed");
    }

    /// <summary>
    /// Flips a bit in a file: WAL, checkpoint, segment or index. Spares the last write of the WAL: there, damage looks like a write that a
    /// power failure has torn. The node would lose records that it has acknowledged.
    /// </summary>
    public bool FlipBit()
    {
        List<(string Path, long Length)> files = [];
        Collect(Node.DataDirectory, files);
        if (files.Count == 0) return false;
        (string path, long length) = random.Pick(files);
        long position = random.Between(0, length - 1);
        int bit = random.Next(8);
        Current.FlipBit(path, position, bit);
        _flipped.Add(path);
        if (sim.Trace.IsOn) node.Log($"bit {bit} of byte {position} of {path} flips");
        return true;
    }

    /// <summary>
    /// Runs the queued writes, and records the WAL's end before its last write. That position is not the end before the disk's last run,
    /// which may have written only a checkpoint. It is not the file's length either, because the file is preallocated.
    /// </summary>
    public void RunStorage()
    {
        WalPosition before = node.Storage!.Wal.End;
        Current.Synced = WorkMeanwhile;
        node.Storage!.RunQueued(isWalSlow: random.Chance(0.3));
        Current.Synced = null;
        if (node.Storage.Wal.End != before) _walBefore = before;
        if (node.Storage.StuckEntries.HasCarried) sim.Used.Add(Feature.CarriedEntries);
    }

    /// <summary>The replicas have their own threads, which go on while a thread of the storage waits for a sync.</summary>
    private void WorkMeanwhile()
    {
        if (!node.IsPaused && !IsPowerLost && random.Chance(sim.Parameters.WorkDuringSyncs)) sim.Clients.ProduceAtOnce(node);
    }

    private void Collect(string directory, List<(string Path, long Length)> files)
    {
        foreach (DiskEntry entry in Current.List(directory).OrderBy(entry => entry.Name, StringComparer.Ordinal))
        {
            string path = directory + "/" + entry.Name;
            if (entry.IsDirectory)
            {
                if (entry.Name != SetAsideFolder.Name) Collect(path, files); // No node reads that folder.
                continue;
            }

            long length = entry.Name.EndsWith(".properties", StringComparison.Ordinal) ? 0 : entry.Length;
            if (directory == WalDirectory && entry.Name[0] != 's')
            {
                int digits = entry.Name.IndexOf('.', StringComparison.Ordinal);
                long generation = long.Parse(entry.Name[..digits], CultureInfo.InvariantCulture);
                if (generation == _walBefore.Generation) length = Math.Min(length, _walBefore.Position);
                else if (generation > _walBefore.Generation) length = 0;
            }

            if (length > 0) files.Add((path, length));
        }
    }

    /// <summary>The node never syncs these files, but an operating system has usually written them by itself.</summary>
    private void FlushSavedIndexes()
    {
        const string Logs = Node.DataDirectory + "/logs";
        Current.Fault = null;
        IEnumerable<string> files = Current.List(Logs).Select(log => $"{Logs}/{log.Name}")
            .SelectMany(log => Current.List(log).Select(file => $"{log}/{file.Name}"));
        foreach (string path in files.Where(SavedIndexFiles.IsSavedIndex).Order(StringComparer.Ordinal).Where(_ => random.Chance(0.8)))
        {
            using IDiskFile file = Current.Open(path, DiskOpen.ReadWrite);
            file.Sync();
        }
    }

    private Exception? OnOperation(long number, DiskOperation operation, string path)
    {
        if (IsPowerLost) return new IOException("power is lost");
        if (_failAt > 0 && --_failAt == 0)
        {
            IsPowerLost = true;
            return new IOException("power is lost");
        }

        if (!_failSync || operation != DiskOperation.Sync) return Space.Refuse(operation, path);
        _failSync = false;
        return new IOException($"sync of {path} failed");
    }
}
