using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Queues;

/// <summary>A batch in a <see cref="BatchChunk"/>. Without bytes, it stands for offsets that were deleted.</summary>
internal sealed class ReadBatch(BatchChunk chunk, FoundBatch found, int start, int end) : IOffsetRange
{
    private Lazy<ExpandedBatch?>? _expanded;
    private BatchKeys? _keys;

    public BatchChunk Chunk => chunk;

    public FoundBatch Found => found;

    public KafkaOffset First => found.First;

    public KafkaOffset Next => found.Next;

    /// <summary>The position in the chunk's bytes.</summary>
    public int Start => start;

    public int End => end;

    public ReadOnlyMemory<byte> Bytes => chunk.Bytes[start..end];

    /// <summary>Null if the batch must be sent whole. Only the first call does the work; other threads wait for it.</summary>
    public ExpandedBatch? Expand() => LazyInitializer.EnsureInitialized(ref _expanded, () => new(() => chunk.Expand(Bytes))).Value;

    /// <summary>Only for the fetch that has the leader's offer. Keeps the keys of a batch that the leader may take in pieces.</summary>
    public BatchKeys KeysFrom(KafkaOffset offset)
    {
        if (offset < found.First) offset = found.First;
        if (_keys is not null && _keys.Contains(offset)) return _keys;
        BatchKeys keys = BatchKeys.Read(new RecordBatchView(Bytes.Span), offset);
        if (keys.Records.Length > 1 && chunk.TryAdd(keys.Bytes - (_keys?.Bytes ?? 0))) _keys = keys;
        return keys;
    }
}
