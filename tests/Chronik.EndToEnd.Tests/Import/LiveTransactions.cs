using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Writes to orders, clicks and prices until it is disposed of. The codecs take turns; each third transaction aborts.</summary>
internal sealed class LiveTransactions : IAsyncDisposable
{
    private const int RecordsInTopic = 8;
    private const int PriceKeys = 29;

    private readonly Task _writing;
    private volatile bool _isStopped;
    private volatile int _round;

    public LiveTransactions(Side side) => _writing = Task.Run(() => WriteAsync(side));

    /// <summary>Waits until each codec has had two more transactions, so at least one commit.</summary>
    public async Task AdvancesAsync()
    {
        int goal = _round + (2 * Enum.GetValues<CompressionType>().Length);
        while (_round < goal && !_writing.IsCompleted)
        {
            int before = _round;
            await Eventually.TrueAsync(() => _round > before || _writing.IsCompleted);
        }

        if (_writing.IsCompleted) await _writing;
    }

    public async ValueTask DisposeAsync()
    {
        _isStopped = true;
        await _writing.WaitAsync(Shell.DefaultTimeout);
    }

    private static IEnumerable<Task> Send(IProducer<string, string?> producer, int number, bool isCommit)
    {
        // librdkafka compresses only a batch that gets smaller.
        string value = $"{(isCommit ? "committed" : "aborted")} {number} {new string('x', 200)}";
        Headers headers = new() { { "shop", "Köln"u8.ToArray() }, { "shop", [] }, { "none", null } };
        yield return producer.ProduceAsync("orders", new() { Key = $"{number}", Value = value, Headers = headers });
        yield return producer.ProduceAsync("clicks", new() { Value = value, Timestamp = new(DateTime.UtcNow.AddHours(-1)) });
        yield return producer.ProduceAsync("prices", new() { Key = $"{number % PriceKeys}", Value = number % 5 == 0 ? null : value });
    }

    private async Task WriteAsync(Side side)
    {
        List<IProducer<string, string?>> producers = [];
        try
        {
            // The linger paces the writes, so that they leave the processors to the brokers.
            foreach (CompressionType codec in Enum.GetValues<CompressionType>())
                producers.Add(Transactions.NewProducer(new(side.Shop()) { CompressionType = codec, LingerMs = 100 }, $"shop-{codec}"));
            for (; !_isStopped; _round++) await WriteOneAsync(producers[_round % producers.Count], isCommit: _round % 3 != 1);
        }
        finally
        {
            producers.ForEach(producer => producer.Dispose());
        }
    }

    private async Task WriteOneAsync(IProducer<string, string?> producer, bool isCommit)
    {
        producer.BeginTransaction();
        try
        {
            await Task.WhenAll(Enumerable.Range(_round * RecordsInTopic, RecordsInTopic).SelectMany(one => Send(producer, one, isCommit)));
            producer.EndTransaction(isCommit);
        }
        catch (KafkaException e) when (!e.Error.IsFatal)
        {
            producer.EndTransaction(isCommit: false); // A killed broker may fail a transaction.
        }
    }
}
