using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>The progress of a <see cref="CopyRewrite"/>.</summary>
/// <remarks>From &lt;= Next, and ExpectedEnd &lt;= Until. The rewrite is complete when Next has reached Until.</remarks>
/// <param name="ExpectedEnd">Where the old ranges end.</param>
/// <param name="ChangedTo">Compaction may drop tombstones before this offset: their values were gone when the rewrite began.</param>
internal sealed record RunningRewrite(KafkaOffset ExpectedEnd, KafkaOffset From, KafkaOffset Until, KafkaOffset ChangedTo)
{
    private RemoteRange? _lastWritten;

    /// <summary>See <see cref="RemoteLog.ErasedTo"/>.</summary>
    public KafkaOffset ErasedTo { get; init; }

    /// <summary>Old ranges that may be unchanged.</summary>
    public Queue<RemoteRange> ToCompare { get; init; } = [];

    /// <summary>Old ranges after <see cref="Next"/> that are unchanged.</summary>
    public Queue<RemoteRange> Unchanged { get; } = [];

    /// <summary>The ranges from the first new one on. The log keeps the earlier ones.</summary>
    public List<RemoteRange> Replacements { get; } = [];

    /// <summary>Where the rewrite continues. All earlier offsets have their objects.</summary>
    public KafkaOffset Next { get; private set; } = From;

    /// <summary>Takes the unchanged ranges that begin at an offset, and follow each other. False if none begins there.</summary>
    public bool TryKeepAt(KafkaOffset from)
    {
        while (Unchanged.TryPeek(out RemoteRange passed) && passed.First < from) Unchanged.Dequeue();
        KafkaOffset next = from;
        while (Unchanged.TryPeek(out RemoteRange kept) && kept.First == next)
        {
            if (_lastWritten is not null) Replacements.Add(kept);
            next = Unchanged.Dequeue().Next;
        }

        if (next == from) return false;
        Next = next;
        return true;
    }

    public void AddWritten(RemoteRange range)
    {
        Replacements.Add(range);
        _lastWritten = range;
        Next = range.Next;
    }

    /// <summary>True once the log has taken the result, or cannot use it.</summary>
    public bool IsOverIn(PartitionView view)
    {
        if (view.Remote.End != ExpectedEnd || Next < Until) return true;
        if (_lastWritten is { } last) return view.Remote.Lists(last) || view.LogStartOffset >= last.Next;
        // No object was written. Either there was nothing to do, or the log only has to record how far the erasure has come.
        return Next == From || view.Remote.ErasedTo >= ErasedTo;
    }
}
