using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// The part of a partition that is in an object store. It is state of the partition's own log, so every leader knows it, and uploads
/// nothing twice. Immutable.
/// </summary>
/// <remarks>
/// Ranges are only added at the end. So an object that is not listed here, and ends at <see cref="End"/> or before, will never be listed:
/// it may be deleted, even by a node that knows an older state. The exceptions are a rewrite, which replaces the last ranges, and a
/// join, which replaces neighbours by one range. Only the leader that wrote their objects can list them.
/// </remarks>
internal sealed class RemoteLog
{
    public static readonly RemoteLog Empty = new(RangeSequence.Empty, KafkaOffset.Zero, isRestored: false, KafkaOffset.Unknown);

    private const byte Restored = 1;
    private const byte WithLogStart = 2; // The ranges also have sizes and times.
    private const byte WithRewrites = 4; // Level 6.
    private const byte WithErasure = 8; // Level 6.
    private const byte WithTransactions = 16; // Level 7.
    private const byte Packed = 32; // Level 8.

    private RemoteLog(RangeSequence ranges, KafkaOffset end, bool isRestored, KafkaOffset logStart)
    {
        Listed = ranges;
        End = end;
        IsRestored = isRestored;
        LogStart = logStart;
    }

    /// <summary>A copy of the ranges, made at each call.</summary>
    public ImmutableList<RemoteRange> Ranges => [.. Listed];

    /// <summary>In order, without overlaps. A gap means that records were deleted, or that the store lost them.</summary>
    internal RangeSequence Listed { get; }

    /// <summary>Where the next range begins, unless the log begins later.</summary>
    public KafkaOffset End { get; }

    /// <summary>True once a partition that is restored from the store has everything.</summary>
    public bool IsRestored { get; }

    /// <summary>True if the object of this range is not listed here, and never will be.</summary>
    public bool MayDelete(RemoteRange range) => range.Next <= End && !Lists(range);

    /// <summary>True if the ranges were forgotten, so that copying must begin again with the log's first record.</summary>
    public bool IsForgotten(KafkaOffset logStart) => Listed.IsEmpty && End > logStart;

    /// <summary>Where the partition begins, maybe before the replicas' logs. Unknown: where the replica's log begins.</summary>
    internal KafkaOffset LogStart { get; }

    /// <summary>With key.erase.ms: the ranges have no record that a record before this offset erases.</summary>
    internal KafkaOffset ErasedTo { get; private init; }

    /// <summary>
    /// The offset after the last copied record or marker of a transaction, even if its range was deleted or replaced since.
    /// </summary>
    internal KafkaOffset TransactionsTo { get; private init; }

    internal bool HasRewrites => Listed.Any(range => range.IsRewritten);

    internal bool Lists(RemoteRange range) => FindFrom(range.First) == range;

    internal bool IsEmpty => Listed.IsEmpty && End == KafkaOffset.Zero && !IsRestored;

    /// <summary>The range that holds an offset, or the next one after it; null if there is none.</summary>
    public RemoteRange? FindFrom(KafkaOffset offset)
    {
        int at = Listed.IndexOfFirstAfter(offset);
        return at < Listed.Count ? Listed[at] : null;
    }

    /// <summary>The ranges from an offset on, up to the first gap.</summary>
    internal IEnumerable<RemoteRange> CoveringFrom(KafkaOffset offset)
    {
        foreach (RemoteRange range in Listed.From(Listed.IndexOfFirstAfter(offset)))
        {
            if (range.First > offset) yield break;
            yield return range;
            offset = range.Next;
        }
    }

    /// <summary>Where the first gap from an offset on begins, or else the end of the ranges.</summary>
    internal KafkaOffset CoveredFrom(KafkaOffset offset) => CoveringFrom(offset).Select(range => range.Next).LastOrDefault(offset);

    /// <summary>True if listed ranges have exactly the offsets of a joined one, and are older. None of them may be rewritten.</summary>
    internal bool HasPartsOf(RemoteRange joined)
    {
        List<RemoteRange> parts = [.. CoveringFrom(joined.First).TakeWhile(part => part.First < joined.Next)];
        return parts is [var first, ..] && first.First == joined.First && parts[^1].Next == joined.Next
            && parts.TrueForAll(part => !part.IsRewritten && (!part.IsJoined || part.Order.CompareTo(joined.Order) < 0));
    }

    /// <summary>
    /// Where the partition should begin. Before <paramref name="localStart"/>, records are only in the store. The oldest ranges go if all
    /// their records are older than <paramref name="retentionMs"/>, or if <paramref name="retentionBytes"/> remain without them. Null means
    /// no limit.
    /// </summary>
    /// <returns>The offset; <paramref name="localStart"/> if nothing must stay that is only in the store.</returns>
    internal KafkaOffset RetainedFrom(KafkaOffset localStart, long localBytes, long nowMs, long? retentionMs, long? retentionBytes)
    {
        // A range that reaches into the local log is counted in localBytes.
        long bytes = localBytes + Listed.TakeWhile(range => range.Next <= localStart).Sum(range => range.Bytes);
        foreach (RemoteRange range in Listed.TakeWhile(range => range.First < localStart))
        {
            long remoteOnlyBytes = range.Next <= localStart ? range.Bytes : 0;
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
        RangeSequence ranges = change.Forgets ? RangeSequence.Empty : Listed;
        int kept = ranges.Count;
        KafkaOffset erasedTo = change.Forgets ? KafkaOffset.Zero : ErasedTo;
        // A rewrite replaces all ranges from its first one on.
        if (!change.Forgets && change.Added is [{ IsRewritten: true } first, ..])
        {
            kept = ranges.IndexOfFirstAfter(first.First);
            erasedTo = change.ErasedTo;
        }

        if (change.ErasedTo > erasedTo) erasedTo = change.ErasedTo; // An erasure may have changed no object.
        if (change.Joined is { } joined && HasPartsOf(joined))
            ranges = ranges.Replace(ranges.IndexOfFirstAfter(joined.First), ranges.IndexOfFirstAfter(joined.Next), [joined]);
        else if (change.Added.Count > 0) ranges = ranges.Replace(kept, ranges.Count, change.Added);
        return new RemoteLog(ranges, change.End, IsRestored || change.CompletesRestore, LogStart)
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
        int gone = Listed.IndexOfFirstAfter(logStart);
        if (gone == 0 && logStart == LogStart) return this;
        return new RemoteLog(gone == 0 ? Listed : Listed.Replace(0, gone, []), End, IsRestored, logStart)
        {
            ErasedTo = ErasedTo,
            TransactionsTo = TransactionsTo,
        };
    }

    internal void WriteTo(BinaryWriter writer)
    {
        writer.Write(End.Value);
        writer.Write((byte)(WithLogStart | Packed | WithErasure | WithTransactions | (IsRestored ? Restored : 0)));
        writer.Write(LogStart.Value);
        WritePacked(writer, Listed);
        writer.Write(ErasedTo.Value);
        writer.Write(TransactionsTo.Value);
    }

    internal static RemoteLog ReadFrom(BinaryReader reader)
    {
        KafkaOffset end = new(reader.ReadInt64());
        byte flags = reader.ReadByte();
        bool hasStartAndSizes = (flags & WithLogStart) != 0;
        KafkaOffset logStart = hasStartAndSizes ? new KafkaOffset(reader.ReadInt64()) : KafkaOffset.Unknown;
        bool hasTransactions = (flags & WithTransactions) != 0;
        RangeSequence ranges =
            (flags & Packed) != 0 ? ReadPacked(reader) : ReadRanges(reader, hasStartAndSizes, (flags & WithRewrites) != 0, hasTransactions);
        return new RemoteLog(ranges, end, (flags & Restored) != 0, logStart)
        {
            ErasedTo = new KafkaOffset((flags & WithErasure) != 0 ? reader.ReadInt64() : 0),
            TransactionsTo = new KafkaOffset(hasTransactions ? reader.ReadInt64() : 0),
        };
    }

    /// <summary><c>areComplete</c> is false for the oldest format, whose ranges have no size and no timestamp.</summary>
    internal static RangeSequence ReadRanges(
        BinaryReader reader, bool areComplete, bool withRewrites = false, bool withTransactions = false)
    {
        RangeSequence.Builder ranges = new();
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            RemoteRange range = new(
                new KafkaOffset(reader.ReadInt64()), new KafkaOffset(reader.ReadInt64()), new LeaderEpoch(reader.ReadInt32()),
                new KafkaOffset(reader.ReadInt64()));
            if (areComplete) range = range with { Bytes = reader.ReadInt64(), MaxTimestamp = reader.ReadInt64() };
            if (withRewrites) range = range with { Number = reader.ReadInt64() };
            if (withTransactions) range = range with { TransactionsTo = new KafkaOffset(reader.ReadInt64()) };
            ranges.Add(range);
        }

        return ranges.Build();
    }

    /// <summary>The only format that holds joined ranges.</summary>
    internal static void WritePacked(BinaryWriter writer, IEnumerable<RemoteRange> ranges)
    {
        byte[] packed = RangeSequence.Of(ranges).Pack();
        writer.Write(packed.Length);
        writer.Write(packed);
    }

    internal static RangeSequence ReadPacked(BinaryReader reader)
    {
        int length = reader.ReadInt32();
        bool fits = length >= 0 && length <= reader.BaseStream.Length - reader.BaseStream.Position;
        return fits ? RangeSequence.Unpack(reader.ReadBytes(length)) : throw new EndOfStreamException();
    }
}
