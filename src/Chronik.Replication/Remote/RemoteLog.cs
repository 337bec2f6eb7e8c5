using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// The part of a partition that is in an object store. It is state of the partition's own log, so every leader knows it, and uploads
/// nothing twice. Immutable.
/// </summary>
/// <remarks>
/// Ranges are only added at the end. So an object that is not listed here, and ends at <see cref="End"/> or before, will never be listed:
/// it may be deleted, even by a node that knows an older state. The exception is a rewrite, which replaces the last ranges. Only the
/// leader that wrote its objects can list them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RemoteLog
{
    public static readonly RemoteLog Empty = new([], KafkaOffset.Zero, isRestored: false, KafkaOffset.Unknown);

    private const byte Restored = 1;
    private const byte WithLogStart = 2; // The ranges also have sizes and times.
    private const byte WithRewrites = 4; // Level 6.
    private const byte WithErasure = 8; // Level 6.
    private const byte WithTransactions = 16; // Level 7.

    private RemoteLog(ImmutableList<RemoteRange> ranges, KafkaOffset end, bool isRestored, KafkaOffset logStart)
    {
        Ranges = ranges;
        End = end;
        IsRestored = isRestored;
        LogStart = logStart;
    }

    /// <summary>In order, without overlaps. A gap means that records were deleted, or that the store lost them.</summary>
    public ImmutableList<RemoteRange> Ranges { get; }

    /// <summary>Where the next range begins, unless the log begins later.</summary>
    public KafkaOffset End { get; }

    /// <summary>True once a partition that is restored from the store has everything.</summary>
    public bool IsRestored { get; }

    /// <summary>True if the object of this range is not listed here, and never will be.</summary>
    public bool MayDelete(RemoteRange range) => range.Next <= End && !Lists(range);

    /// <summary>True if the ranges were forgotten, so that copying must begin again with the log's first record.</summary>
    public bool IsForgotten(KafkaOffset logStart) => Ranges.IsEmpty && End > logStart;

    /// <summary>Where the partition begins, maybe before the replicas' logs. Unknown: where the replica's log begins.</summary>
    internal KafkaOffset LogStart { get; }

    /// <summary>With key.erase.ms: the ranges have no record that a record before this offset erases.</summary>
    internal KafkaOffset ErasedTo { get; private init; }

    /// <summary>
    /// The offset after the last copied record or marker of a transaction, even if its range was deleted or replaced since.
    /// </summary>
    internal KafkaOffset TransactionsTo { get; private init; }

    internal bool HasRewrites => Ranges.Exists(range => range.IsRewritten);

    internal bool Lists(RemoteRange range) => FindFrom(range.First) == range;

    internal bool IsEmpty => Ranges.IsEmpty && End == KafkaOffset.Zero && !IsRestored;

    /// <summary>The range that holds an offset, or the next one after it; null if there is none.</summary>
    public RemoteRange? FindFrom(KafkaOffset offset)
    {
        int at = IndexOf(offset);
        return at < Ranges.Count ? Ranges[at] : null;
    }

    /// <summary>The ranges from an offset on, up to the first gap.</summary>
    internal IReadOnlyList<RemoteRange> CoveringFrom(KafkaOffset offset)
    {
        List<RemoteRange> ranges = [];
        for (int at = IndexOf(offset); at < Ranges.Count && Ranges[at].First <= offset; at++)
        {
            ranges.Add(Ranges[at]);
            offset = Ranges[at].Next;
        }

        return ranges;
    }

    /// <summary>
    /// Where the partition should begin. Before <paramref name="localStart"/>, records are only in the store. The oldest ranges go if all
    /// their records are older than <paramref name="retentionMs"/>, or if <paramref name="retentionBytes"/> remain without them. Null means
    /// no limit.
    /// </summary>
    /// <returns>The offset; <paramref name="localStart"/> if nothing must stay that is only in the store.</returns>
    internal KafkaOffset RetainedFrom(KafkaOffset localStart, long localBytes, long nowMs, long? retentionMs, long? retentionBytes)
    {
        int end = IndexOf(localStart); // The range there is counted in localBytes.
        long bytes = localBytes;
        for (int i = 0; i < end; i++) bytes += Ranges[i].Bytes;
        for (int i = 0; i < Ranges.Count && Ranges[i].First < localStart; i++)
        {
            RemoteRange range = Ranges[i];
            long remoteOnlyBytes = i < end ? range.Bytes : 0;
            bool isOld = retentionMs is { } ms && nowMs - range.MaxTimestamp > ms;
            bool isSurplus = retentionBytes is { } maxBytes && bytes - remoteOnlyBytes >= maxBytes;
            if (!isOld && !isSurplus) return range.First;
            bytes -= remoteOnlyBytes;
        }

        return localStart;
    }

    /// <summary>Applies a change. A change that expects another end has no effect.</summary>
    internal RemoteLog With(RemoteLogChange change)
    {
        if (change.ExpectedEnd != End) return this;
        ImmutableList<RemoteRange> ranges = change.Forgets ? [] : Ranges;
        KafkaOffset erasedTo = change.Forgets ? KafkaOffset.Zero : ErasedTo;
        // A rewrite replaces all ranges from its first one on.
        if (!change.Forgets && change.Added is [{ IsRewritten: true } first, ..])
        {
            ranges = ranges.GetRange(0, IndexOf(first.First));
            erasedTo = change.ErasedTo;
        }

        if (change.ErasedTo > erasedTo) erasedTo = change.ErasedTo; // An erasure may have changed no object.
        return new RemoteLog(ranges.AddRange(change.Added), change.End, IsRestored || change.CompletesRestore, LogStart)
        {
            ErasedTo = erasedTo,
            TransactionsTo = change.Forgets ? KafkaOffset.Zero
                : change.Added.Select(range => range.TransactionsTo).Append(TransactionsTo).Max(),
        };
    }

    /// <summary>Drops the ranges before a new start of the partition.</summary>
    internal RemoteLog From(KafkaOffset logStart)
    {
        if (IsEmpty) return Empty;
        int gone = IndexOf(logStart);
        if (gone == 0 && logStart == LogStart) return this;
        return new RemoteLog(Ranges.RemoveRange(0, gone), End, IsRestored, logStart)
        {
            ErasedTo = ErasedTo,
            TransactionsTo = TransactionsTo,
        };
    }

    internal void WriteTo(BinaryWriter writer)
    {
        bool hasRewrites = HasRewrites;
        bool hasErasure = ErasedTo > KafkaOffset.Zero;
        bool hasTransactions = TransactionsTo > KafkaOffset.Zero;
        byte flags = WithLogStart;
        if (IsRestored) flags |= Restored;
        if (hasRewrites) flags |= WithRewrites;
        if (hasErasure) flags |= WithErasure;
        if (hasTransactions) flags |= WithTransactions;

        writer.Write(End.Value);
        writer.Write(flags);
        writer.Write(LogStart.Value);
        Write(writer, Ranges, hasRewrites, hasTransactions);
        if (hasErasure) writer.Write(ErasedTo.Value);
        if (hasTransactions) writer.Write(TransactionsTo.Value);
    }

    internal static RemoteLog ReadFrom(BinaryReader reader)
    {
        KafkaOffset end = new(reader.ReadInt64());
        byte flags = reader.ReadByte();
        bool hasStartAndSizes = (flags & WithLogStart) != 0;
        KafkaOffset logStart = hasStartAndSizes ? new KafkaOffset(reader.ReadInt64()) : KafkaOffset.Unknown;
        bool hasTransactions = (flags & WithTransactions) != 0;
        RemoteRange[] ranges = ReadRanges(reader, hasStartAndSizes, (flags & WithRewrites) != 0, hasTransactions);
        return new RemoteLog([.. ranges], end, (flags & Restored) != 0, logStart)
        {
            ErasedTo = new KafkaOffset((flags & WithErasure) != 0 ? reader.ReadInt64() : 0),
            TransactionsTo = new KafkaOffset(hasTransactions ? reader.ReadInt64() : 0),
        };
    }

    internal static void Write(
        BinaryWriter writer, IReadOnlyCollection<RemoteRange> ranges, bool withRewrites = false, bool withTransactions = false)
    {
        writer.Write(ranges.Count);
        foreach (RemoteRange range in ranges)
        {
            writer.Write(range.First.Value);
            writer.Write(range.Next.Value);
            writer.Write(range.Epoch.Value);
            writer.Write(range.LogStart.Value);
            writer.Write(range.Bytes);
            writer.Write(range.MaxTimestamp);
            if (withRewrites) writer.Write(range.Rewrite);
            if (withTransactions) writer.Write(range.TransactionsTo.Value);
        }
    }

    /// <summary><c>areComplete</c> is false for the oldest format, whose ranges have no size and no timestamp.</summary>
    internal static RemoteRange[] ReadRanges(
        BinaryReader reader, bool areComplete, bool withRewrites = false, bool withTransactions = false)
    {
        RemoteRange[] ranges = new RemoteRange[reader.ReadInt32()];
        for (int i = 0; i < ranges.Length; i++)
        {
            RemoteRange range = new(
                new KafkaOffset(reader.ReadInt64()), new KafkaOffset(reader.ReadInt64()), new LeaderEpoch(reader.ReadInt32()),
                new KafkaOffset(reader.ReadInt64()));
            ranges[i] = areComplete ? range with { Bytes = reader.ReadInt64(), MaxTimestamp = reader.ReadInt64() } : range;
            if (withRewrites) ranges[i] = ranges[i] with { Rewrite = reader.ReadInt64() };
            if (withTransactions) ranges[i] = ranges[i] with { TransactionsTo = new KafkaOffset(reader.ReadInt64()) };
        }

        return ranges;
    }

    /// <summary>The first range that ends after an offset. There may be tens of thousands of ranges.</summary>
    private int IndexOf(KafkaOffset offset)
    {
        int low = 0;
        int high = Ranges.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (Ranges[middle].Next <= offset) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
