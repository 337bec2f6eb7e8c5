using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Collects the records of one move. They get the present time, or the target's retention might delete them at once.</summary>
internal sealed class MoveBatch(TopicPartition target, TopicConfig config, long nowMs, long producerId, int sequence)
{
    public const int RecordsMax = 500;

    /// <summary>What a batch needs besides the encoded record, at most.</summary>
    public const int Overhead = RecordBatchView.HeaderSize + 12;

    private const int BytesMax = 64 << 10; // Unless one record is larger. This keeps buffers out of the large object heap.

    private readonly RecordBatchBuilder _builder = new()
    {
        ProducerId = producerId,
        ProducerEpoch = 0,
        BaseSequence = sequence,
        Compression = RecordBatchCompressor.CodecOf(config.CompressionType) ?? CompressionType.None,
    };

    public int Count => _builder.Count;

    /// <summary>Why a record does not fit even alone.</summary>
    public string Limit => $"max.message.bytes of {target.Topic} is {config.MaxMessageBytes}";

    public bool TryAdd(ReadOnlySpan<byte> record)
    {
        int limit = Count == 0 ? config.MaxMessageBytes : Math.Min(BytesMax, config.MaxMessageBytes);
        if (Overhead + _builder.RecordBytes + record.Length > limit) return false;
        _builder.AddEncoded(nowMs, record);
        return true;
    }

    public RecordMove Build() => new(target, _builder.Build());
}
