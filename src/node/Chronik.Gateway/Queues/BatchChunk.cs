using System.Runtime.InteropServices;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Queues;

/// <summary>Where batches were read, and how. They are current as long as a new read would have the same source.</summary>
/// <param name="LogFiles"><see cref="PartitionView.LogFiles"/>; null for batches from the object store.</param>
/// <param name="Range">Their object, which changes when it is rewritten.</param>
internal readonly record struct BatchSource(object? LogFiles, RemoteRange? Range, bool ReadsCommitted)
{
    public static BatchSource Of(PartitionView view, KafkaOffset from, bool readsCommitted) =>
        from < view.Log.LogStartOffset && view.Remote.FindFrom(from) is { } range
            ? new(LogFiles: null, range, readsCommitted)
            : new(view.LogFiles, Range: null, readsCommitted);
}

/// <summary>The checked batches of one read, and the memory that they take while a cache keeps them. Thread-safe once filled.</summary>
internal sealed class BatchChunk(Partition partition, BatchSource source, MemoryAccount memory)
{
    /// <summary>A small fetch reads this much, so that the next ones need no read.</summary>
    public const int ReadAheadBytes = 64 << 10;

    private const int SmallFetchBytes = ReadAheadBytes / 4;
    private const int ExpandedBytesMax = 16 << 20;
    private const int OverheadPerBatch = 80;
    private const int OverheadPerIndex = 200;

    private readonly List<ReadBatch> _batches = [];
    private readonly Lock _lock = new();
    private long _overhead;
    private long _chargedBytes; // 0 unless a cache keeps the chunk.

    public BatchSource Source => source;

    /// <summary>Not pooled: an answer that is never sent would leak the buffer.</summary>
    public ReadOnlyMemory<byte> Bytes { get; private set; }

    public IReadOnlyList<ReadBatch> Batches => _batches;

    public KafkaOffset First => _batches[0].First;

    public KafkaOffset Next => _batches[^1].Next;

    /// <summary>True if a fetch has used the chunk since its cache last looked for idle ones.</summary>
    public bool IsUsed { get; set; } = true;

    /// <summary>Copies the batches that have the wanted records, and for a small fetch some more.</summary>
    /// <exception cref="StorageException">The first batch is damaged.</exception>
    public void Fill(ReadOnlySpan<byte> bytes, KafkaOffset from, long wanted, Func<long, KafkaOffset, bool> isAborted)
    {
        BatchWalk walk = new(bytes, KafkaOffset.Unknown);
        while (wanted > 0 && walk.MoveNext()) wanted -= Add(walk.Current, walk.Bytes, from, isAborted);
        if (walk.Bytes < SmallFetchBytes)
            while (walk.Bytes < ReadAheadBytes && walk.MoveNext()) Add(walk.Current, walk.Bytes, from, isAborted);
        Bytes = bytes[..walk.Bytes].ToArray();
        if (walk.Damage is not { } damage) return;
        string reason = $"the log of {partition.Name} is damaged, {damage}";
        partition.View.Log.Distrust(from);
        partition.ReportDamage(reason); // Other replicas have these records.
        if (_batches.Count == 0) throw new StorageException(reason) { IsDamage = true };
    }

    /// <summary>The index of the batch that contains an offset of this chunk.</summary>
    public int IndexOf(KafkaOffset offset) => OffsetRanges.CountBefore<ReadBatch>(CollectionsMarshal.AsSpan(_batches), offset);

    /// <summary>Takes memory from the account until <see cref="Release"/>. False if there is no room.</summary>
    public bool TryKeep()
    {
        lock (_lock) return TryCharge(Bytes.Length + _overhead);
    }

    public void Release()
    {
        lock (_lock)
        {
            memory.Add(partition.Name.Topic, -_chargedBytes);
            _chargedBytes = 0;
        }
    }

    /// <summary>Null for a compressed batch whose records cannot be kept: each fetch would have to expand it again.</summary>
    public ExpandedBatch? Expand(ReadOnlyMemory<byte> batch)
    {
        if (new RecordBatchView(batch.Span).Compression == CompressionType.None) return ExpandedBatch.TryCreate(batch, batch.Length);
        long room = Math.Min(ExpandedBytesMax, memory.Limit - memory.Used);
        if (Volatile.Read(ref _chargedBytes) == 0 || room < batch.Length) return null;
        if (ExpandedBatch.TryCreate(batch, (int)room) is not { } expanded) return null;
        return TryAdd(OverheadPerIndex + expanded.Bytes) ? expanded : null;
    }

    /// <summary>Takes memory for what a batch keeps. Outside the cache, that goes with the last fetch that has the chunk.</summary>
    public bool TryAdd(long bytes)
    {
        lock (_lock) return _chargedBytes == 0 || TryCharge(bytes);
    }

    /// <summary>Returns how many offsets with records the batch has, from <c>from</c> on.</summary>
    private long Add(RecordBatchView batch, int end, KafkaOffset from, Func<long, KafkaOffset, bool> isAborted)
    {
        bool isHidden = batch.IsControl
            || (batch.IsTransactional && source.ReadsCommitted && isAborted(batch.ProducerId, batch.BaseOffset));
        bool hasRecords = batch.RecordCount > 0 && !isHidden;
        if (_batches.Count == 0 && batch.BaseOffset > from)
            _batches.Add(new ReadBatch(this, new FoundBatch(from, batch.BaseOffset, HasRecords: false), start: 0, end: 0));
        FoundBatch found = new(batch.BaseOffset, batch.NextOffset, hasRecords) { IsHidden = isHidden };
        _batches.Add(new ReadBatch(this, found, end - (int)batch.Size, end));
        _overhead += OverheadPerBatch;
        if (batch is { Compression: CompressionType.None, LastOffsetDelta: > 0 })
            _overhead += OverheadPerIndex + ((long)ExpandedBatch.IndexBytesPerRecord * batch.RecordCount);
        return hasRecords ? batch.NextOffset - (batch.BaseOffset > from ? batch.BaseOffset : from) : 0;
    }

    private bool TryCharge(long bytes)
    {
        if (!memory.Admits(partition.Name.Topic, bytes)) return false;
        memory.Add(partition.Name.Topic, bytes);
        _chargedBytes += bytes;
        return true;
    }
}
