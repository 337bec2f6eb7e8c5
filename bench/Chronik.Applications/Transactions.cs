using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>One producer that commits small transactions, one after the other.</summary>
internal sealed class Transactions : ILoad
{
    private const int Records = 10;

    private readonly Topic _topic;
    private readonly IProducer<Null, byte[]> _producer;

    public Transactions(Topic topic)
    {
        _topic = topic;
        _producer = topic.Producer(new() { LingerMs = 0, TransactionalId = topic.Name });
        _producer.InitTransactions(Topic.Patience);
    }

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        Dictionary<string, double> report = await turn.MeasureAsync(async () =>
        {
            _producer.BeginTransaction();
            int bytes = await _topic.WriteAsync(_producer, Records);
            _producer.CommitTransaction(Topic.Patience);
            return bytes;
        });
        _topic.Check();
        return report;
    }

    public void Dispose() => _producer.Dispose();
}
