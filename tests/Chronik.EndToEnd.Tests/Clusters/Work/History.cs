using System.Collections.Concurrent;
using Chronik.EndToEnd.Tests.Clusters.Wire;

namespace Chronik.EndToEnd.Tests.Clusters.Work;

/// <summary>The answers that tell where a partition ends, in the order of their arrival. They explain a finding. Thread-safe.</summary>
internal sealed class History
{
    private const int MostEntries = 500_000; // More than an upgrade has. A long soak keeps its last ones.

    private readonly ConcurrentQueue<Entry> _entries = new();

    /// <summary>The times are UTC, as in the logs of the nodes.</summary>
    public IEnumerable<string> Lines => _entries.Select(one =>
        $"{one.Asked:HH:mm:ss.ffffff} {one.Answered:HH:mm:ss.ffffff} {one.Broker.Host}:{one.Broker.Port} partition {one.Partition} "
        + $"{one.What} {one.Offset}");

    /// <summary>Notes an answer that has just arrived.</summary>
    public void Add(DateTime asked, Address broker, int partition, string what, long offset)
    {
        _entries.Enqueue(new Entry(asked, DateTime.UtcNow, broker, partition, what, offset));
        if (_entries.Count > MostEntries) _entries.TryDequeue(out _);
    }

    private readonly record struct Entry(DateTime Asked, DateTime Answered, Address Broker, int Partition, string What, long Offset);
}
