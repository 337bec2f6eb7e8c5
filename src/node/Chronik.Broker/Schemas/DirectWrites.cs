using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>A batch that a producer sends to _schemas.</summary>
internal sealed class DirectWrite(TopicId topic)
{
    public TopicId Topic => topic;

    /// <summary>The batch's first offset; -1 if it was refused. Beyond every log until the result is known.</summary>
    public long Offset { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = long.MaxValue;
}

/// <summary>
/// Keeps producers of _schemas within the registry's memory. Every node must apply all committed records, so the topic's leader decides
/// before it appends. Thread-safe.
/// </summary>
/// <remarks>A producer may use the whole limit, without a share for each user: a saved registry must fit again.</remarks>
internal sealed class DirectWrites(SchemaFollower follower, long limit)
{
    // Admitted batches that the image lacks, because they are in flight or wait for a transaction. Guarded by its own lock.
    private readonly List<(DirectWrite Write, long Bytes)> _unapplied = [];

    /// <summary>Reserves memory for a batch. Returns null if it may be appended. It parses all records, so it can be slow.</summary>
    /// <param name="image">The current image.</param>
    public BatchRefusal? Admit(DirectWrite write, RegistryImage image, RecordBatchView batch)
    {
        RegistryImage after = image;
        int expandedMax = Math.Max(RecordLimits.RecordBytes, batch.Payload.Length); // Nodes read this topic in whole batches.
        long expanded = 0;
        foreach (RecordView record in batch.BoundedRecords())
        {
            PausePoint.Pass();
            if (record.IsValueSkipped) return new(KafkaError.InvalidRecord, record.WhySkipped);
            expanded += record.Key.Length + record.Value.Length;
            if (expanded > expandedMax)
                return new(KafkaError.InvalidRecord, RecordLimits.DescribeExcess("the batch's first records", expanded, expandedMax));
            SchemaRecord copy = new(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray());
            after = after.Apply([copy], warn: _ => { });
            if (after.Bytes - image.Bytes > limit) break; // The trial itself must not fill the heap.
        }

        return after.Bytes != image.Bytes ? Reserve(write, after.Bytes - image.Bytes) : null;
    }

    private BatchRefusal? Reserve(DirectWrite write, long bytes)
    {
        lock (_unapplied)
        {
            RegistryState state = follower.State!;
            _unapplied.RemoveAll(earlier => earlier.Write.Topic != state.Topic?.Id || earlier.Write.Offset < state.End);
            long used = state.Image.Bytes;
            long reserved = _unapplied.Sum(earlier => Math.Max(0, earlier.Bytes));
            long freed = _unapplied.Sum(earlier => Math.Max(0, -earlier.Bytes));
            if (bytes < 0 || used + reserved + bytes <= limit)
            {
                _unapplied.Add((write, bytes));
                return null;
            }

            string full = $"The registry is full: it uses {used} of {limit} bytes ({SchemaMemory.Key}), and this batch needs {bytes}.";
            // The earlier batches may still fail or make room, so the producer gets an error that it retries.
            return used - freed + bytes <= limit
                ? new(KafkaError.NotEnoughReplicas, $"{full} Batches that are not committed yet need {reserved}, and free {freed}.")
                : new(KafkaError.PolicyViolation, $"{full} Delete schemas permanently, or raise the limit.");
        }
    }
}
