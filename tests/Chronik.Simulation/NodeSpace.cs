using Chronik.Model;
using Chronik.Simulation.World;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Simulation;

/// <summary>The free space on a node's disk. The WAL runs out last, because it reuses its files.</summary>
internal sealed class NodeSpace(Simulation sim, Node node)
{
    public const long ReserveBytes = 1 << 20;

    private const long Plenty = 1L << 40;
    private const string Wal = Node.DataDirectory + "/wal/";
    private const string Logs = Node.DataDirectory + "/logs/";
    private const string Checkpoints = Node.DataDirectory + "/checkpoints/";

    private readonly Dictionary<string, long> _limits = []; // Bytes of segments, by the folder of their log.
    private bool _isFull;
    private bool _refusesCheckpoints;
    private bool _refusesWal;
    private long _freeBytes = Plenty;

    /// <summary>Another program takes all space.</summary>
    /// <param name="refusesCheckpoints">False if small files still fit.</param>
    /// <param name="isKnown">False if the file system still reports free space, as with a quota.</param>
    public void Fill(bool refusesCheckpoints, bool isKnown)
    {
        if (sim.Trace.IsOn) node.Log("the disk is full");
        (_isFull, _refusesCheckpoints, _freeBytes) = (true, refusesCheckpoints, isKnown ? 0 : Plenty);
        sim.Used.Add(Feature.FullDisk);
        Report();
    }

    /// <summary>Not even the WAL can write.</summary>
    public void FillWal()
    {
        Fill(refusesCheckpoints: true, isKnown: false);
        _refusesWal = true;
    }

    /// <summary>All writes fit, but the node must not use the space for everything.</summary>
    public void ReachReserve(long freeBytes)
    {
        if (sim.Trace.IsOn) node.Log($"the disk has {freeBytes} bytes of its reserve left");
        _freeBytes = freeBytes;
        Report();
    }

    /// <summary>The segments of these logs cannot grow beyond their present size. A write that begins below that limit fits.</summary>
    public void Limit(IEnumerable<PartitionId> logs, long spareBytes = 0)
    {
        foreach (string folder in logs.Select(log => Logs + log)) _limits[folder] = SegmentBytes(folder) + spareBytes;
    }

    public void Free()
    {
        if (!_isFull && _freeBytes == Plenty && _limits.Count == 0) return;
        if (sim.Trace.IsOn) node.Log("the disk has space");
        (_isFull, _refusesCheckpoints, _refusesWal, _freeBytes) = (false, false, false, Plenty);
        _limits.Clear();
        Report();
        if (node.IsUp) node.Writes.Plan(); // The storage's thread would try again by itself.
    }

    /// <summary>Sets the free bytes that the file system reports.</summary>
    public void Report() => node.Disk.Current.Free = _freeBytes;

    /// <summary>The error of a write that finds no space; otherwise null.</summary>
    public StorageException? Refuse(DiskOperation operation, string path) =>
        operation == DiskOperation.Write && !Fits(path) ? new StorageException($"{path}: no space left") { IsShortage = true } : null;

    private bool Fits(string path)
    {
        if (_refusesWal && path.StartsWith(Wal, StringComparison.Ordinal))
        {
            sim.Used.Add(Feature.FullWal);
            return false;
        }

        if (path.StartsWith(Checkpoints, StringComparison.Ordinal)) return !_refusesCheckpoints;
        if (!path.StartsWith(Logs, StringComparison.Ordinal)) return true;
        if (_isFull) return false;
        if (_limits.Count == 0 || !IsSegment(path)) return true;
        string folder = path[..path.LastIndexOf('/')];
        return !_limits.TryGetValue(folder, out long limit) || SegmentBytes(folder) < limit;
    }

    private static bool IsSegment(string name) => name.EndsWith(".log", StringComparison.Ordinal);

    private long SegmentBytes(string folder) => node.Disk.Current.List(folder).Where(file => IsSegment(file.Name)).Sum(file => file.Length);
}
