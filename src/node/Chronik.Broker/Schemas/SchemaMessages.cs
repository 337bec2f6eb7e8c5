using Chronik.Broker.Controller;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Schemas;

namespace Chronik.Broker.Schemas;

/// <summary>To /user/chronik/rpc of the leader of _schemas. Answered with a <see cref="SchemaPage"/>.</summary>
internal sealed record ReadSchemas(Guid Topic, long From) : IRpcMessage;

/// <summary>To the same leader: append the records only if they get this offset. Answered with <see cref="SchemasAppended"/>.</summary>
internal sealed record AppendSchemas(Guid Topic, long Offset, IReadOnlyList<SchemaRecord> Records) : IRpcMessage
{
    public byte[] BuildBatch(long nowMs)
    {
        RecordBatchBuilder batch = new();
        foreach (SchemaRecord record in Records) batch.Add(nowMs, record.Key, record.Value);
        return batch.Build();
    }

    /// <summary>True if a page that was read from <see cref="Offset"/> begins with these records.</summary>
    public bool IsIn(SchemaPage page) =>
        page.Records.Count >= Records.Count && Records.Zip(page.Records).All(pair => AreEqual(pair.First, pair.Second));

    private static bool AreEqual(SchemaRecord first, SchemaRecord second) =>
        first.Key.AsSpan().SequenceEqual(second.Key) && first.Value.AsSpan().SequenceEqual(second.Value);
}

internal sealed record SchemasAppended(KafkaError Error, string? Message) : IRpcMessage;
