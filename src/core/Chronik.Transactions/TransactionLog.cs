using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>Loads the state of a coordinator from its log, and writes all of it again so that the old log can be deleted.</summary>
internal sealed class TransactionLog(TransactionTable table, TransactionEnds ends)
{
    // Estimates of a record's size, without the names in it.
    private const int BytesPerId = 64;
    private const int BytesPerPartition = 8;

    public void CopyState()
    {
        foreach (Transaction transaction in table.Transactions.Values)
        {
            if (transaction.Image is { } image) table.Append([TransactionRecords.Of(transaction.Id, image)], (_, _) => { });
        }
    }

    public long EstimateLiveBytes()
    {
        long bytes = 0;
        foreach (Transaction transaction in table.Transactions.Values)
        {
            bytes += BytesPerId + transaction.Id.Length;
            foreach (TopicPartition partition in transaction.Image?.Partitions ?? TransactionImage.None)
                bytes += BytesPerPartition + partition.Topic.Length;
        }

        return bytes;
    }

    public void LoadRecord(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, KafkaOffset offset)
    {
        if (TransactionRecords.ReadKey(key) is not { } id) return;
        if (value is not { } bytes)
        {
            table.Remove(id);
            return;
        }

        Transaction transaction = table.Transactions.GetValueOrDefault(id) ?? table.Add(id);
        transaction.Image = TransactionRecords.ReadValue(bytes);
        transaction.DecisionOffset = offset.Value;
    }

    public void FinishLoading()
    {
        table.Memory.BeginCounting();
        foreach (Transaction transaction in table.Transactions.Values.ToArray())
        {
            // A start in the future means that the previous coordinator's clock was ahead. The transaction would then time out late, and
            // hold up read_committed consumers. So its timeout counts from now.
            if (transaction.Image is { Status: TransactionStatus.Ongoing } open && open.StartedAtMs > table.Now)
                transaction.Image = open with { StartedAtMs = table.Now };
            if (transaction.Image!.IsEnding) ends.BeginEnding(transaction, new KafkaOffset(transaction.DecisionOffset));
            table.UpdateTimer(transaction);
        }
    }
}
