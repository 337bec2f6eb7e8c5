using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>Asks leaders which scheduled records and dead letters wait, and why.</summary>
internal static class Backlogs
{
    public const short Version = 0;

    private const string NoLeader = "there is no leader, so the records are not counted either";

    /// <summary>ApiVersions does not list DescribeWaiting, and brokers that do not know it would close the connection.</summary>
    public static async Task<bool> AreKnownAsync(KafkaCluster cluster) =>
        await ClusterLevel.HasAsync(await cluster.AnyAsync(), FeatureLevel.RecordAware);

    /// <summary>A partition without a leader gets an entry for the schedule, with that problem.</summary>
    public static Task<List<DescribeWaitingResponse.Backlog>> ListAsync(KafkaCluster cluster, string topic, int maxRecords) =>
        cluster.RetryAsync(topic, async () =>
        {
            MetadataResponse.MetadataResponseTopic described = (await cluster.MetadataAsync([topic])).Topics[0];
            List<DescribeWaitingResponse.Backlog> all = [];
            foreach (int leaderless in described.Choose(null).Except(described.Led()))
                all.Add(new() { Partition = leaderless, GroupId = "", Problem = NoLeader });
            foreach (IGrouping<int, int> led in described.ByLeader(described.Led()))
            {
                DescribeWaitingRequest request = new() { Topic = topic, Partitions = [.. led], MaxRecords = maxRecords };
                DescribeWaitingResponse answer = await (await cluster.BrokerAsync(led.Key)).AskAsync(request, Version);
                if (answer.ErrorCode != 0) return (all, Refusal.OfLeader(answer.ErrorCode));
                all.AddRange(answer.Backlogs);
            }

            return (all, KafkaError.None);
        });

    /// <summary>Why dead letters of a share group cannot be written, in the topics that the caller may read.</summary>
    public static async Task<List<string>> LetterProblemsAsync(KafkaCluster cluster, GroupDetails group)
    {
        List<string> problems = [];
        if (group.Kind != GroupRoster.Share || !await AreKnownAsync(cluster)) return problems;
        foreach (string topic in group.Partitions.Select(row => row.Topic).Distinct())
        {
            try
            {
                problems.AddRange((await ListAsync(cluster, topic, maxRecords: 0))
                    .Where(backlog => backlog.GroupId == group.Group && backlog.Problem is not null)
                    .GroupBy(backlog => backlog.Problem, backlog => backlog.Waiting)
                    .Select(same => $"{Words.Count(same.Sum(), "dead letter")} for {topic} cannot be written: {same.Key}"));
            }
            catch (ClientException e) when (e.Error == KafkaError.TopicAuthorizationFailed)
            {
                // Describe on a topic is enough for the rest of a group's description.
            }
        }

        return problems;
    }
}
