using System.Collections.Concurrent;
using Chronik.Client;
using Chronik.Hosting;

namespace WebShop;

public sealed record Price(uint Cents);

/// <summary>All prices, in the memory of each instance. AddBroadcast makes it a singleton.</summary>
public sealed class PriceCache : IJobHandler<Price>
{
    private readonly ConcurrentDictionary<string, Price> _prices = new();

    public Price? Find(string product) => _prices.GetValueOrDefault(product);

    public Task HandleAsync(Job<Price> job, CancellationToken cancellationToken)
    {
        string product = job.Key ?? throw new RejectRecordException("A price needs its product as the key.");
        if (job.HasValue) _prices[product] = job.Value;
        else _prices.TryRemove(product, out _);
        return Task.CompletedTask;
    }
}
