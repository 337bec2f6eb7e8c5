using System.Collections.Concurrent;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>What a node says about its disk, with every ping.</summary>
/// <param name="SyncTime">How long a sync takes; null if there was none lately. A slow disk keeps its last slow time.</param>
/// <param name="SlowerThan">How long a sync takes on the other nodes, if this disk is slow; otherwise null.</param>
internal readonly record struct DiskReport(TimeSpan? SyncTime, TimeSpan? SlowerThan = null)
{
    public const int Bytes = 2 * sizeof(long);

    private const long NoTime = -1;

    public bool IsSlow => SlowerThan is not null;

    /// <summary>For people; null unless the disk is slow.</summary>
    public string? Problem =>
        IsSlow ? $"the disk is slow: a sync took about {Text(SyncTime)}, and {Text(SlowerThan)} on the other nodes" : null;

    public static DiskReport Read(ref FrameReader reader) => new(TimeOf(reader.Long()), TimeOf(reader.Long()));

    public void Write(ref FrameWriter writer)
    {
        writer.Long(SyncTime?.Ticks ?? NoTime);
        writer.Long(SlowerThan?.Ticks ?? NoTime);
    }

    private static TimeSpan? TimeOf(long ticks) => ticks < 0 ? null : new TimeSpan(ticks);

    private static string Text(TimeSpan? time) => $"{(long)Math.Ceiling(time.GetValueOrDefault().TotalMilliseconds)} ms";
}

/// <summary>The latest report of each node's disk, this node's included. Thread-safe.</summary>
internal sealed class DiskReports
{
    private readonly ConcurrentDictionary<NodeId, DiskReport?> _reports = new();

    /// <summary>Null if the node has said nothing: older versions do not measure their disks.</summary>
    public DiskReport? this[NodeId node]
    {
        get => _reports.GetValueOrDefault(node);
        set
        {
            if (this[node] != value) _reports[node] = value; // Most pings repeat the report, and reading takes no lock.
        }
    }

    public bool IsSlow(NodeId node) => this[node] is { IsSlow: true };
}
