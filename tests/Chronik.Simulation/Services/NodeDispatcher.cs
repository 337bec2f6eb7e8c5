using Chronik.Broker.Partitions;
using Chronik.Gateway.Queues;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation.Services;

/// <summary>The production dispatcher of one process, and the fetches that use it.</summary>
/// <remarks>The fetches are simulated: the gateway's own continue on the thread pool, whose order no seed decides.</remarks>
internal sealed class NodeDispatcher(Node node, ShareTerms terms, SimRandom random)
{
    private readonly ShareDispatcher _dispatcher =
        new(ShareClient.GroupId, new MemoryAccount(random.Logarithmic(4 << 10, 4 << 20)), node.Services!.Context.Time);

    public void Fetch(ShareMember member, List<Group> groups) => node.Services!.Tasks.Run(async () =>
    {
        ReplicaHost[] leaders =
            [.. groups.Select(group => node.Replicas[group.Index]).Where(host => host is { IsShownAsLeader: true } && random.Chance(0.8))!];
        if (leaders.Length == 0) return;
        _dispatcher.Configure(terms);
        if (random.Chance(0.05)) _dispatcher.Sweep();
        if (await AwaitOfferAsync(member, [.. leaders.Select(host => host.Partition)]) is not { } offer) return;
        if (offer.Error == KafkaError.UnknownTopicOrPartition) offer.Reader.Partition.Share(ShareClient.Beginning);
        if (offer.Error == KafkaError.None) await TakeAsync(member, offer);
    });

    private async Task<ShareOffer?> AwaitOfferAsync(ShareMember member, List<Partition> partitions)
    {
        ShareSession session = new(ShareClient.GroupId, member);
        foreach (Partition partition in partitions) session.Add(partition.Id);
        WaitingFetch first = new(session);
        if (_dispatcher.TryAsk(random.Pick(partitions), first, node.Now) && await first.Result is { } atOnce) return atOnce;

        WaitingFetch wait = new(session);
        _dispatcher.Add(wait, partitions, wantsNewRecords: random.Chance(0.7));
        node.Plan(random.Logarithmic(1, 500_000), wait.End);
        ShareOffer? offer = await wait.Result;
        _dispatcher.Remove(wait);
        return offer;
    }

    private async Task TakeAsync(ShareMember member, ShareOffer offer)
    {
        int records = random.Next(10) + 1;
        await PauseAsync();
        FoundBatches? batches = await ReadAsync(offer, records);
        await PauseAsync();
        if (batches is null || random.Chance(0.05)) _dispatcher.Decline(offer.Reader);
        else if (await _dispatcher.AcquireAsync(offer.Reader, member, batches.Found, records, random.Chance(0.5)) is [_, ..] acquired)
            offer.Reader.Batches.DropUsedUp(acquired, offer.Wanted);
    }

    private async Task<FoundBatches?> ReadAsync(ShareOffer offer, int records)
    {
        if (node.Services!.Partitions.Find(offer.Reader.Partition.Id) != offer.Reader.Partition) return null; // The replica has ended.
        try
        {
            return await offer.Reader.Batches.ReadAsync(store: null, offer.From, 4 << 10, records, terms.ReadsCommitted, offer.Wanted);
        }
        catch (StorageException damage) when (damage.IsDamage && node.Disk.IsSuspect)
        {
            return null;
        }
    }

    /// <summary>Meanwhile, the leader may change, or compact its log.</summary>
    private Task PauseAsync()
    {
        TaskCompletionSource over = new();
        node.Plan(random.Logarithmic(1, 10_000), over.SetResult);
        return over.Task;
    }
}
