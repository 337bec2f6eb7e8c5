using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>Asks the leaders of partitions, on any node, to transfer their leadership. Thread-safe.</summary>
internal sealed class LeaderTransferClient(
    NodeId self, PublishedMetadata published, PartitionLocator locator, PeerHub peers, NodeRpcClient rpc, Task<IActorRef> leaderships)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1); // Extra time for an answer that is sent just at the timeout.

    /// <summary>
    /// Asks the leaders in rounds, until each transfer has a result. A null in the results marks a transfer for the next round.
    /// </summary>
    public async Task<IReadOnlyList<ItemResult>> TransferAsync(IReadOnlyList<LeaderMove> transfers, TimeSpan timeout)
    {
        long began = TimeProvider.System.GetTimestamp();
        ItemResult?[] results = new ItemResult?[transfers.Count];
        while (true)
        {
            Dictionary<NodeId, List<int>> byLeader = [];
            for (int i = 0; i < transfers.Count; i++)
            {
                results[i] ??= Refusal(transfers[i]);
                if (results[i] is not null) continue;
                NodeId leader = LeaderOf(transfers[i]);
                if (!byLeader.TryGetValue(leader, out List<int>? indexes))
                {
                    indexes = [];
                    byLeader.Add(leader, indexes);
                }

                indexes.Add(i);
            }

            if (byLeader.Count == 0) break;
            IEnumerable<Task> answers = byLeader.Select(led => AskAsync(led.Key, led.Value, transfers, results, TimeLeft()));
            await Task.WhenAll(answers).ConfigureAwait(false);
            if (Array.TrueForAll(results, result => result is not null)) break;
            if (TimeLeft() <= PollInterval)
            {
                ItemResult timedOut = new(KafkaError.RequestTimedOut, "its leader changed meanwhile");
                for (int i = 0; i < results.Length; i++) results[i] ??= timedOut;
                break;
            }

            await Task.Delay(PollInterval).ConfigureAwait(false);
        }

        for (int i = 0; i < transfers.Count; i++)
        {
            // After a successful transfer, wait until this node also knows the new leader.
            while (results[i]!.Error == KafkaError.None && !KnowsNewLeader(transfers[i]) && TimeLeft() > PollInterval)
                await Task.Delay(PollInterval).ConfigureAwait(false);
        }

        return results!;

        TimeSpan TimeLeft()
        {
            TimeSpan left = timeout - TimeProvider.System.GetElapsedTime(began);
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    private NodeId LeaderOf(LeaderMove transfer) => locator.LeaderOf(new PartitionId(transfer.Topic, transfer.Partition));

    /// <summary>True when this node knows the new leader, so that it sends clients to the right node.</summary>
    private bool KnowsNewLeader(LeaderMove transfer) => !transfer.To.IsSome || LeaderOf(transfer) == transfer.To;

    /// <summary>The reason why a transfer cannot start, or null.</summary>
    private ItemResult? Refusal(LeaderMove transfer)
    {
        if (locator.Locate(published.Image, transfer.Topic, transfer.Partition) is not { } location)
            return new ItemResult(KafkaError.UnknownTopicOrPartition, null);
        if (transfer.To.IsSome && location.Leader == transfer.To)
            return new ItemResult(KafkaError.ElectionNotNeeded, $"node {transfer.To} leads it");
        if (transfer.To.IsSome && !location.Replicas.Contains(transfer.To))
            return new ItemResult(KafkaError.PreferredLeaderNotAvailable, $"node {transfer.To} has no replica of it");
        if (transfer.To.IsSome && !peers.IsAlive(transfer.To))
            return new ItemResult(KafkaError.PreferredLeaderNotAvailable, $"node {transfer.To} cannot be reached");
        if (transfer.To.IsSome && peers.IsStopping(transfer.To))
            return new ItemResult(KafkaError.PreferredLeaderNotAvailable, $"node {transfer.To} is stopping");
        if (transfer.To.IsSome && peers.Fitness.Of(transfer.To).Problem is { } problem)
            return new ItemResult(KafkaError.PreferredLeaderNotAvailable, $"node {transfer.To} is not fit to lead: {problem}");
        if (transfer.To.IsSome && published.Image.Brokers.TryGetValue(transfer.To, out BrokerImage? broker) && broker.IsDraining)
            return new ItemResult(KafkaError.PreferredLeaderNotAvailable, $"node {transfer.To} is being drained");
        return location.Leader.IsSome ? null : new ItemResult(KafkaError.LeaderNotAvailable, "it has no leader at the moment");
    }

    /// <summary>
    /// Asks one node for the transfers at <paramref name="indexes"/>, and writes the answers into <paramref name="results"/>. The result
    /// stays null if the node is unknown, or does not lead the partition.
    /// </summary>
    private async Task AskAsync(
        NodeId leader, List<int> indexes, IReadOnlyList<LeaderMove> transfers, ItemResult?[] results, TimeSpan timeout)
    {
        TransferLeaders request = new([.. indexes.Select(index => transfers[index])], timeout);
        LeadersTransferred answer;
        try
        {
            if (leader == self)
            {
                IActorRef here = await leaderships.ConfigureAwait(false);
                answer = await here.Ask<LeadersTransferred>(request, timeout + Grace).ConfigureAwait(false);
            }
            else if (rpc.IsKnown(leader))
            {
                answer = await rpc.AskUntilTimeoutAsync<LeadersTransferred>(leader, request, timeout + Grace).ConfigureAwait(false);
            }
            else
            {
                return;
            }
        }
        catch (Exception e) when (e is AskTimeoutException or TimeoutException or TaskCanceledException)
        {
            ItemResult unanswered = new(KafkaError.RequestTimedOut, $"node {leader}, which leads it, did not answer");
            foreach (int index in indexes) results[index] = unanswered;
            return;
        }

        for (int i = 0; i < indexes.Count; i++)
            if (answer.Results[i].Error != KafkaError.NotLeaderOrFollower) results[indexes[i]] = answer.Results[i];
    }
}
