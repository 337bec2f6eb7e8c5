using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The indexes of the objects that were read last. Without one, a read begins at the object's start. Not thread-safe.</summary>
internal sealed class RangeIndexes
{
    private const long MostBytes = 8 << 20; // Enough for several thousand objects.

    private readonly Dictionary<(PartitionId, RemoteRange), LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _byUse = []; // The most recently used is last.
    private long _bytes;

    public RangeIndex Of(PartitionId partition, RemoteRange range) =>
        _entries.GetValueOrDefault((partition, range))?.Value.Index ?? RangeIndex.Unread(range);

    /// <summary>Keeps what a reader has found, unless another one has come further meanwhile.</summary>
    /// <param name="before">The index with which the reader began.</param>
    public void Keep(PartitionId partition, RemoteRange range, RangeIndex before, RangeIndex index)
    {
        if (_entries.TryGetValue((partition, range), out LinkedListNode<Entry>? known))
        {
            RangeIndex other = known.Value.Index;
            if (!ReferenceEquals(other, before) && other.End.Position > index.End.Position) return;
            Remove(known);
        }

        _entries.Add((partition, range), _byUse.AddLast(new Entry(partition, range, index)));
        _bytes += index.Bytes;
        while (_bytes > MostBytes && _byUse.Count > 1) Remove(_byUse.First!);
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        _entries.Remove((node.Value.Partition, node.Value.Range));
        _byUse.Remove(node);
        _bytes -= node.Value.Index.Bytes;
    }

    private sealed record Entry(PartitionId Partition, RemoteRange Range, RangeIndex Index);
}
