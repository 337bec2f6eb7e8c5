using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Asks leaders which scheduled records and dead letters wait, and why.</summary>
internal static class Backlogs
{
    public const short Version = 0;

    private const string NoLeader = "there is no leader, so the records are not counted either";

    /// <summary>
    /// Whether the brokers know the request DescribeWaiting; others would close the connection. ApiVersions does not list this request, so
    /// the kind of the cluster decides.
    /// </summary>
    public static async Task<bool> AreKnownAsync(KafkaCluster cluster) => await ClusterLevel.IsChronikAsync(await cluster.AnyBrokerAsync());

    /// <summary>
    /// Lists a topic's backlogs: the records of a partition that wait for delivery. A backlog holds the dead letters of a share group, or
    /// scheduled records if its group id is empty. A partition without a leader gets a backlog of the second kind that names this problem.
    /// </summary>
    public static Task<List<DescribeWaitingResponse.Backlog>> ListAsync(KafkaCluster cluster, string topic, int maxRecords) =>
        cluster.RetryAsync(topic, async () =>
        {
            MetadataResponse.MetadataResponseTopic described = (await cluster.MetadataAsync([topic])).Topics[0];
            List<DescribeWaitingResponse.Backlog> all = [];
            foreach (int leaderless in described.ChoosePartitions(named: null).Except(described.PartitionsWithLeader()))
                all.Add(new() { Partition = leaderless, GroupId = "", Problem = NoLeader });
            foreach (IGrouping<int, int> led in described.ByLeader(described.PartitionsWithLeader()))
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
                // The caller may not read this topic. That must not fail the group's description, which needs only Describe.
            }
        }

        return problems;
    }
}
