using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The result of DeleteRecords. The low watermark is the partition's first readable offset.</summary>
internal sealed record DeleteRecordsResult(KafkaError Error, KafkaOffset LowWatermark);
