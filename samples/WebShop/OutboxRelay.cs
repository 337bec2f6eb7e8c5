using Chronik.Client;
using Microsoft.EntityFrameworkCore;

namespace WebShop;

/// <summary>
/// Moves the outbox to the broker. It sends a message again after a crash between the send and the deletion, or if another instance sends
/// it at the same time. So handlers must tolerate duplicates, also late ones. The first copies of a key's events are always in order.
/// </summary>
public sealed class OutboxRelay(IServiceScopeFactory scopes, IChronikClient chronik, ILogger<OutboxRelay> log) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            try
            {
                if (await RelayAsync(stoppingToken) == 0) await Task.Delay(TimeSpan.FromMilliseconds(200), stoppingToken);
            }
            catch (Exception e) when (!stoppingToken.IsCancellationRequested)
            {
                log.LogWarning(e, "The outbox could not be sent, trying again");
                await Task.Delay(TimeSpan.FromSeconds(1), stoppingToken);
            }
        }
    }

    private async Task<int> RelayAsync(CancellationToken stop)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        ShopDb db = scope.ServiceProvider.GetRequiredService<ShopDb>();
        List<OutboxMessage> oldest = await db.Outbox.AsNoTracking().OrderBy(message => message.Id).Take(100).ToListAsync(stop);

        // Only the first message of each key is sent now. A later one could overtake it, if the first fails.
        OutboxMessage[] firsts = [.. oldest.DistinctBy(message => message.Key)];
        await Task.WhenAll(firsts.Select(message => chronik.SendAsync("shop-orders", message.Json, new() { Key = message.Key }, stop)));

        List<long> sent = [.. firsts.Select(message => message.Id)];
        if (sent.Count > 0) await db.Outbox.Where(message => sent.Contains(message.Id)).ExecuteDeleteAsync(stop);
        return sent.Count;
    }
}
