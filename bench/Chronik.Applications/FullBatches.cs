using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>Batches that have 16 KiB before compression.</summary>
internal sealed class FullBatches(Topic topic, CompressionType codec) : ILoad
{
    // While one task waits for its last record, the other one keeps the producer's queue filled. So the batches are full.
    public const int Tasks = 2;
    public const int RecordsPerStep = 2_000;

    private readonly IProducer<Null, byte[]> _producer = topic.Producer(new() { BatchSize = 16 << 10, CompressionType = codec });

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        Dictionary<string, double> report = await turn.MeasureAsync(() => topic.WriteAsync(_producer, RecordsPerStep), Tasks);
        topic.Check();
        return report;
    }

    public void Dispose() => _producer.Dispose();
}
