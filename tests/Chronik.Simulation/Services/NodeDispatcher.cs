using Chronik.Broker.Partitions;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Queues;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Services;

/// <summary>The production dispatcher and answer memory of one process, and the fetches that use them.</summary>
/// <remarks>The fetches are simulated: the gateway's own continue on the thread pool, whose order no seed decides.</remarks>
internal sealed class NodeDispatcher(Simulation sim, Node node, ShareTerms terms, SimRandom random)
{
    private const int AnswerBytes = 64 << 10;

    private readonly ShareDispatcher _dispatcher =
        new(ShareClient.GroupId, new MemoryAccount(random.Logarithmic(4 << 10, 4 << 20)), node.Services!.Context.Time);

    private readonly MemoryBudget _answers = new(AnswerBytes, reserve: AnswerBytes / 2);

    public void Fetch(ShareMember member, List<Group> groups, bool mayLackMemory) => node.Services!.Tasks.Run(async () =>
    {
        if (mayLackMemory && random.Chance(0.02)) FillAnswerMemory();
        ReplicaHost[] leaders =
            [.. groups.Select(group => node.Replicas[group.Index]).Where(host => host is { IsShownAsLeader: true } && random.Chance(0.8))!];
        if (leaders.Length == 0) return;
        _dispatcher.Configure(terms);
        if (random.Chance(0.05)) _dispatcher.Sweep();
        if (await AwaitOfferAsync(member, [.. leaders.Select(host => host.Partition)]) is not { } offer) return;
        if (offer.Error == KafkaError.UnknownTopicOrPartition) offer.Reader.Partition.Share(ShareClient.Beginning);
        if (offer.Error == KafkaError.None) await TakeAsync(member, offer);
    });

    /// <summary>Clients that are not simulated take the reserve and nearly all the rest.</summary>
    private void FillAnswerMemory()
    {
        foreach (int bytes in (int[])[AnswerBytes, (int)random.Between(20 << 10, 28 << 10)])
        {
            MemoryLease lease = _answers.NewLease();
            _ = lease.GrowToAsync(bytes);
            node.Plan(random.Logarithmic(10_000, 1_000_000), lease.Dispose);
        }
    }

    private async Task<ShareOffer?> AwaitOfferAsync(ShareMember member, List<Partition> partitions)
    {
        ShareSession session = new(ShareClient.GroupId, member, _answers.NewLease());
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
        using MemoryLease lease = _answers.NewLease();
        FetchMemory memory = new(lease);
        FoundBatches? batches = await ReadAsync(offer, memory, records);
        while (batches is { Found.Count: 0 } && memory.IsShort)
        {
            sim.Used.Add(Feature.AnswerMemory);
            node.Plan(random.Logarithmic(10_000, 1_000_000), lease.CancelWait);
            bool hasMemory = await memory.WaitAsync();
            memory.Retry();
            batches = hasMemory ? await ReadAsync(offer, memory, records) : null;
        }

        await PauseAsync();
        if (batches is null || random.Chance(0.05))
        {
            _dispatcher.Decline(offer.Reader);
            return;
        }

        if (await _dispatcher.AcquireAsync(offer.Reader, member, new(), batches.Found, records, random.Chance(0.5)) is [_, ..] acquired)
            offer.Reader.Batches.DropUsedUp(acquired, offer.Wanted);
    }

    private async Task<FoundBatches?> ReadAsync(ShareOffer offer, FetchMemory memory, int records)
    {
        if (node.Services!.Partitions.Find(offer.Reader.Partition.Id) != offer.Reader.Partition) return null; // The replica has ended.
        try
        {
            return await offer.Reader.Batches.ReadAsync(
                store: null, memory, offer.From, 4 << 10, records, terms.ReadsCommitted, offer.Wanted);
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
