using Chronik.Protocol.RecordBatches;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Imports;

/// <summary>What an import must keep of a record. Of a marker, it keeps only the offset and the time.</summary>
/// <param name="Number">-1 for a marker.</param>
internal readonly record struct SourceRecord(long Offset, long Time, long Number, ulong Content)
{
    public static List<SourceRecord> AllOf(in RecordBatchView batch)
    {
        if (batch.RecordCount == 0) return [];
        if (batch.IsControl) return [new(batch.BaseOffset.Value, batch.MaxTimestamp, Number: -1, Content: 0)];
        List<(long Record, long Offset)> numbers = [];
        Batches.Read(batch.Bytes, numbers);
        List<SourceRecord> all = [];
        foreach (RecordView record in batch.Records())
            all.Add(new(record.Offset.Value, record.Timestamp, numbers[all.Count].Record, RecordChecker.HashOf(record)));
        return all;
    }
}
