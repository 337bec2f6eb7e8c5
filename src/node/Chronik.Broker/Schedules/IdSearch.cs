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
        foreach ((int chunkIndex, KeyId[] chunk) in ids.Chunk(IdsInCall).Index())
        {
            FoundIds answer = await MergeAsync(byNode.Select(led => AskAsync(new FindWaiting(except.Topic.Value, [.. led], chunk))));
            if (answer.Problem is not null) return answer;
            clockMs = Math.Max(clockMs, answer.ClockMs);
            // A record names its id by the index in the chunk. The caller needs the index among all ids.
            found.AddRange(answer.Records.Select(record => record with { Id = (chunkIndex * IdsInCall) + record.Id }));
        }

        return new(found) { ClockMs = clockMs };
    }

    public async Task<WaitingFound> FindHereAsync(FindWaiting question)
    {
        TopicId topic = new(question.Topic);
        IEnumerable<Task<FoundIds>> searches = question.Partitions.Select(number => FindHereAsync(new(topic, number), question.Ids));
        return new WaitingFound(await MergeAsync(searches));
    }

    private static async Task<FoundIds> MergeAsync(IEnumerable<Task<FoundIds>> searches)
    {
        List<FoundId> found = [];
        long clockMs = 0;
        foreach (Task<FoundIds> search in searches.ToList())
        {
            FoundIds answer = await search;
            if (answer.Problem is not null) return answer;
            clockMs = Math.Max(clockMs, answer.ClockMs);
            found.AddRange(answer.Records);
        }

        return new(found) { ClockMs = clockMs };
    }

    private static FoundIds NamePartitionInProblem(int partition, FoundIds answer) =>
        answer.Problem is null ? answer : answer with { Problem = $"partition {partition}: {answer.Problem}" };

    private async Task<FoundIds> AskAsync(FindWaiting question)
    {
        PartitionId first = new(new TopicId(question.Topic), question.Partitions[0]);
        WaitingFound? answer = await leaders.AskAsync(first, question, FindHereAsync);
        return answer?.Found ?? NamePartitionInProblem(first.Partition, FoundIds.NoLeader);
    }

    private async Task<FoundIds> FindHereAsync(PartitionId id, KeyId[] ids)
    {
        FoundIds found = partitions.Find(id) is { View.IsLeader: true } leader ? await leader.FindIdsAsync(ids) : FoundIds.NoLeader;
        return NamePartitionInProblem(id.Partition, found);
    }
}
