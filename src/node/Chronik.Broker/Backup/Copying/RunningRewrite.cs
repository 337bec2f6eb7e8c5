using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>The progress of a <see cref="CopyRewrite"/>. Immutable.</summary>
/// <remarks>From &lt;= Next, and ExpectedEnd &lt;= Until. The rewrite is complete when Next has reached Until.</remarks>
/// <param name="ExpectedEnd">Where the old ranges end.</param>
/// <param name="ChangedTo">Compaction may drop tombstones before this offset: their values were gone when the rewrite began.</param>
internal sealed record RunningRewrite(KafkaOffset ExpectedEnd, KafkaOffset From, KafkaOffset Until, KafkaOffset ChangedTo)
{
    /// <summary>See <see cref="RemoteLog.ErasedTo"/>.</summary>
    public KafkaOffset ErasedTo { get; init; }

    /// <summary>Old ranges that may be unchanged.</summary>
    public ImmutableQueue<RemoteRange> ToCompare { get; init; } = [];

    /// <summary>Old ranges that are unchanged.</summary>
    public ImmutableQueue<RemoteRange> Unchanged { get; private init; } = [];

    /// <summary>The ranges from the first new one on. The log keeps the earlier ones.</summary>
    public ImmutableList<RemoteRange> Replacements { get; private init; } = [];

    /// <summary>Where the rewrite continues. All earlier offsets have their objects.</summary>
    public KafkaOffset Next { get; private init; } = From;

    private RemoteRange? LastWritten { get; init; }

    /// <summary>The first of <see cref="ToCompare"/> is compared.</summary>
    public RunningRewrite WithCompared(bool isUnchanged) =>
        this with { ToCompare = ToCompare.Dequeue(), Unchanged = isUnchanged ? Unchanged.Enqueue(ToCompare.Peek()) : Unchanged };

    /// <summary>Continues at an offset, and takes the unchanged ranges that begin there and follow each other.</summary>
    public RunningRewrite KeepingFrom(KafkaOffset from)
    {
        ImmutableQueue<RemoteRange> unchanged = Unchanged;
        ImmutableList<RemoteRange> replacements = Replacements;
        while (!unchanged.IsEmpty && unchanged.Peek().First < from) unchanged = unchanged.Dequeue();
        while (!unchanged.IsEmpty && unchanged.Peek().First == from)
        {
            unchanged = unchanged.Dequeue(out RemoteRange kept);
            if (LastWritten is not null) replacements = replacements.Add(kept);
            from = kept.Next;
        }

        return this with { Unchanged = unchanged, Replacements = replacements, Next = from };
    }

    public RunningRewrite WithWritten(RemoteRange range) =>
        this with { Replacements = Replacements.Add(range), LastWritten = range, Next = range.Next };

    /// <summary>True once the log has taken the result, or cannot use it.</summary>
    public bool IsOverIn(PartitionView view)
    {
        if (view.Remote.End != ExpectedEnd || Next < Until) return true;
        if (LastWritten is { } last) return view.Remote.Lists(last) || view.LogStartOffset >= last.Next;
        // No object was written. Either there was nothing to do, or the log only has to record how far the erasure has come.
        return Next == From || view.Remote.ErasedTo >= ErasedTo;
    }
}
