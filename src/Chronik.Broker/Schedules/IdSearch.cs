using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Schedules;

/// <summary>To /user/chronik/rpc: which records with these ids wait in some partitions of a schedule that are led there?</summary>
internal sealed record FindWaiting(Guid Topic, int[] Partitions, KeyId[] Ids) : IRpcMessage;

internal sealed record WaitingFound(FoundIds Found) : IRpcMessage;

/// <summary>Asks the leaders of a schedule's partitions for ids, with one call for each node. Thread-safe.</summary>
internal sealed class IdSearch(LocalPartitions partitions, LeaderCalls leaders)
{
    private const int IdsInCall = 5_000;

    /// <summary>Searches all partitions of the topic but one.</summary>
    public async Task<FoundIds> FindAsync(PartitionId except, int partitionCount, KeyId[] ids)
    {
        List<FoundId> found = [];
        long clockMs = 0;
        IEnumerable<IGrouping<NodeId, int>> byNode = Enumerable.Range(0, partitionCount).Where(number => number != except.Partition)
            .GroupBy(number => leaders.LeaderOf(new PartitionId(except.Topic, number)));
        foreach ((int call, KeyId[] some) in ids.Chunk(IdsInCall).Index())
        {
            FoundIds answer = await JoinAsync(byNode.Select(led => AskAsync(new FindWaiting(except.Topic.Value, [.. led], some))));
            if (answer.Problem is not null) return answer;
            clockMs = Math.Max(clockMs, answer.ClockMs);
            found.AddRange(answer.Records.Select(one => one with { Id = (call * IdsInCall) + one.Id }));
        }

        return new(found) { ClockMs = clockMs };
    }

    public async Task<WaitingFound> FindHereAsync(FindWaiting question) =>
        new(await JoinAsync(question.Partitions.Select(number => FindHereAsync(new(new TopicId(question.Topic), number), question.Ids))));

    private static async Task<FoundIds> JoinAsync(IEnumerable<Task<FoundIds>> asked)
    {
        List<FoundId> found = [];
        long clockMs = 0;
        foreach (Task<FoundIds> one in asked.ToList())
        {
            FoundIds answer = await one;
            if (answer.Problem is not null) return answer;
            clockMs = Math.Max(clockMs, answer.ClockMs);
            found.AddRange(answer.Records);
        }

        return new(found) { ClockMs = clockMs };
    }

    private static FoundIds From(int partition, FoundIds answer) =>
        answer.Problem is null ? answer : answer with { Problem = $"partition {partition}: {answer.Problem}" };

    private async Task<FoundIds> AskAsync(FindWaiting question)
    {
        PartitionId first = new(new TopicId(question.Topic), question.Partitions[0]);
        return (await leaders.AskAsync(first, question, FindHereAsync))?.Found ?? From(first.Partition, FoundIds.NoLeader);
    }

    private async Task<FoundIds> FindHereAsync(PartitionId id, KeyId[] ids) =>
        From(id.Partition, partitions.Find(id) is { View.IsLeader: true } leader ? await leader.FindIdsAsync(ids) : FoundIds.NoLeader);
}
