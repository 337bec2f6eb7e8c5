using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>The size limit of a delivery: the target must take it, and it must be able to travel between nodes.</summary>
/// <param name="OfTarget">Null while the target does not exist.</param>
internal readonly record struct DeliverySizeLimit(string Target, int? OfTarget, int OfNodes)
{
    public int Bytes => Math.Min(OfTarget ?? OfNodes, OfNodes);

    public override string ToString() =>
        OfTarget <= OfNodes ? $"max.message.bytes of {Target} is {OfTarget}" : $"chronik.gateway.max-request-bytes is {OfNodes}";
}

/// <summary>Collects the records of one delivery. They get the present time, or the target's retention might delete them at once.</summary>
internal sealed class DeliveryBatch(TopicPartition target, TopicConfig config, int deliveryBytes, long nowMs, long producerId, int sequence)
{
    public const int RecordsMax = 500;

    /// <summary>What a batch needs besides the encoded record, at most.</summary>
    public const int Overhead = RecordBatchView.HeaderSize + RecordPrefixBytesMax;

    // A record's length (a varint: up to 5), attributes (1), timestamp delta (1, as all have the same time) and offset delta (up to 5).
    private const int RecordPrefixBytesMax = 12;

    private const int BytesMax = 64 << 10; // Unless one record is larger. This keeps buffers out of the large object heap.

    private readonly RecordBatchBuilder _builder = new()
    {
        ProducerId = producerId,
        ProducerEpoch = 0,
        BaseSequence = sequence,
    };

    private readonly CompressionType? _targetCodec = RecordBatchCompressor.CodecOf(config.CompressionType);

    public int Count => _builder.Count;

    public int Partition => target.Partition;

    /// <summary>Why a record does not fit even alone.</summary>
    public DeliverySizeLimit Limit => new(target.Topic, config.MaxMessageBytes, deliveryBytes);

    /// <param name="sourceCodec">
    /// The producer's codec. The delivery keeps it, so that it stays about as small as what a quota has counted.
    /// </param>
    /// <param name="excess">By how much a single record may pass the limit.</param>
    public bool TryAdd(ReadOnlySpan<byte> record, CompressionType sourceCodec, int excess = 0)
    {
        long limit = Count == 0 ? (long)Limit.Bytes + excess : Math.Min(BytesMax, Limit.Bytes);
        if (Overhead + _builder.RecordBytes + record.Length > limit) return false;
        _builder.AddEncoded(nowMs, record);
        if (Count == 1 || sourceCodec != CompressionType.None) _builder.Compression = _targetCodec ?? sourceCodec;
        return true;
    }

    public Delivery Build()
    {
        byte[] batch = _builder.Build();
        bool grewByCompression = batch.Length > RecordBatchView.HeaderSize + _builder.RecordBytes;
        if (!grewByCompression || _targetCodec is not null) return new Delivery(target, batch);
        _builder.Compression = CompressionType.None;
        return new Delivery(target, _builder.Build());
    }
}
