using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>An idempotent producer that writes 0, 1, 2 and so on to orders, under one key. It does not wait for answers.</summary>
internal sealed class NumberProducer : IAsyncDisposable
{
    private readonly PeriodicTimer _pace = new(TimeSpan.FromMilliseconds(20));
    private readonly List<Task> _sent = [];
    private readonly IProducer<string, string> _producer;
    private readonly Task _writing;
    private int _acknowledged;

    public NumberProducer(Side side, string key)
    {
        // Small batches keep several requests in flight, which a topic that opens must not reorder.
        ProducerConfig config = new(side.Shop()) { EnableIdempotence = true, BatchNumMessages = 5 };
        _producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        _writing = Task.Run(async () =>
        {
            while (await _pace.WaitForNextTickAsync()) _sent.Add(SendAsync(key, _sent.Count));
        });
    }

    public int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>Returns the values that it has sent. Fails unless each is acknowledged.</summary>
    public async Task<string[]> StopAsync()
    {
        _pace.Dispose();
        await _writing;
        await Task.WhenAll(_sent).WaitAsync(Eventually.Timeout);
        return [.. Enumerable.Range(0, _sent.Count).Select(number => $"{number}")];
    }

    public async ValueTask DisposeAsync()
    {
        _pace.Dispose();
        await _writing;
        _producer.Dispose();
    }

    private async Task SendAsync(string key, int number)
    {
        await _producer.ProduceAsync("orders", new() { Key = key, Value = $"{number}" });
        Interlocked.Increment(ref _acknowledged);
    }
}
