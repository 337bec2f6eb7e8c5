using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>Tasks that share a producer, and wait for each record, as the handlers of a web service do.</summary>
internal sealed class AwaitedWrites(Topic topic, int tasks, ProducerConfig config) : ILoad
{
    private readonly IProducer<Null, byte[]> _producer = topic.Producer(config);

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        Dictionary<string, double> report = await turn.MeasureAsync(() => topic.WriteAsync(_producer, 1), tasks);
        topic.Check();
        return report;
    }

    public void Dispose() => _producer.Dispose();
}
