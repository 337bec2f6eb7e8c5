using System.Buffers.Binary;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>The control batches that end transactions, in Kafka's format.</summary>
internal static class TransactionMarkers
{
    private const short Abort = 0;
    private const short Commit = 1;
    private const short KeyVersion = 0;

    public static byte[] Build(long producerId, short producerEpoch, bool isCommit, int coordinatorEpoch, long nowMs)
    {
        byte[] key = new byte[2 * sizeof(short)];
        BinaryPrimitives.WriteInt16BigEndian(key, KeyVersion);
        BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(sizeof(short)), isCommit ? Commit : Abort);
        using KafkaWriter value = new();
        value.WriteInt16(0);
        new EndTxnMarker { CoordinatorEpoch = coordinatorEpoch }.Write(value, 0);
        return new RecordBatchBuilder
        {
            ProducerId = producerId,
            ProducerEpoch = producerEpoch,
            IsTransactional = true,
            IsControl = true,
        }.Add(nowMs, key, value.ToArray()).Build();
    }

    /// <summary>Null if a control batch ends no transaction.</summary>
    public static (bool IsCommit, int CoordinatorEpoch)? Read(in RecordBatchView batch)
    {
        if (!batch.IsControl || !batch.IsTransactional) return null;
        foreach (RecordView record in batch.Records())
        {
            if (record.Key.Length < 2 * sizeof(short)) return null;
            short type = BinaryPrimitives.ReadInt16BigEndian(record.Key[sizeof(short)..]);
            if (type is not (Abort or Commit)) return null;
            bool hasEpoch = record.Value.Length >= sizeof(short) + sizeof(int);
            return (type == Commit, hasEpoch ? BinaryPrimitives.ReadInt32BigEndian(record.Value[sizeof(short)..]) : -1);
        }

        return null;
    }
}
