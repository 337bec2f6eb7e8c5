using System.Text.Json.Serialization;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Kind">classic, consumer, share or streams.</param>
internal sealed record GroupDetails(
    string Group, string Kind, string State, IReadOnlyList<LagRow> Partitions, IReadOnlyList<MemberRow> Members)
{
    /// <summary>The newest comes first. See <see cref="RebalanceRow.AddToAsync"/>.</summary>
    public IReadOnlyList<RebalanceRow> Rebalances { get; init; } = [];
}

/// <param name="Committed">The group's committed offset; null if there is none.</param>
/// <param name="End">The end of the partition; null if no leader answers.</param>
/// <param name="Lag">How many records the group has not committed yet; null if unknown.</param>
/// <param name="Client">The client that reads the partition now.</param>
internal sealed record LagRow(string Topic, int Partition, long? Committed, long? End, long? Lag, string? Client)
{
    /// <summary>Only for a share group; null if unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JobCounts? Jobs { get; init; }

    /// <summary>Only for a share group with order; null if no record waits for another.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BlockingJob? Blocking { get; init; }
}

/// <summary>Collects the members, committed offsets and lag of a group of any kind.</summary>
internal static class GroupDescription
{
    private const short DescribeConsumersVersion = 0;
    private const short DescribeShareVersion = 1;
    private const short DescribeStreamsVersion = 0;
    private const string Dead = "Dead";

    public static readonly RequestVersions DescribeVersions = new(0, 4);
    public static readonly RequestVersions FetchVersions = new(2, 5); // Version 2 is the first that can ask for all topics.
    private static readonly RequestVersions ShareOffsetsVersions = new(0, 1); // Version 0 does not report the lag.

    /// <summary>Asks the group's coordinator, and the leaders for the ends of their partitions.</summary>
    /// <exception cref="ClientException">The group does not exist.</exception>
    public static async Task<GroupDetails> OfAsync(KafkaCluster cluster, string group)
    {
        GroupRoster roster = await RosterAsync(cluster, group) ?? throw Refusal.Of(group, KafkaError.GroupIdNotFound);
        GroupProgress progress = await ProgressAsync(cluster, group, roster);
        Dictionary<TopicPartition, string> readers = [];
        foreach (MemberRow member in roster.Members)
        {
            foreach (TopicPartition partition in member.Partitions) readers[partition] = $"{member.Client}{member.Host}";
        }

        ILookup<string, int> committed = progress.Committed.Keys.ToLookup(one => one.Topic, one => one.Partition);
        List<LagRow> rows = [];
        foreach (string topic in progress.Topics.Union(readers.Keys.Select(one => one.Topic)).Order(StringComparer.Ordinal))
        {
            // A deleted topic has no partitions. The group keeps its offsets there for a while.
            MetadataResponse.MetadataResponseTopic described = (await cluster.MetadataAsync([topic])).Topics[0];
            int[] withLeader = described.PartitionsWithLeader();
            Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, topic, withLeader, PartitionOffsets.End);
            Dictionary<int, long> starts = await PartitionOffsets.ListAsync(cluster, topic, withLeader, PartitionOffsets.Start);
            foreach (int partition in described.ChoosePartitions(named: null).Union(committed[topic]).Order())
            {
                TopicPartition key = new(topic, partition);
                long? end = ends.Find(partition);
                long? lag = progress.LagOf(key, starts.Find(partition), end);
                rows.Add(new LagRow(topic, partition, progress.Committed.Find(key), end, lag, readers.GetValueOrDefault(key))
                {
                    Jobs = progress.JobsOf(key),
                    Blocking = progress.BlockingOf(key),
                });
            }
        }

        return new GroupDetails(group, roster.Kind, roster.State, rows, roster.Members);
    }

    /// <summary>As <see cref="OfAsync"/>, but also describes a group that has only settings.</summary>
    /// <exception cref="ClientException">The group does not exist, and has no settings.</exception>
    public static async Task<GroupDetails> OfAnyAsync(KafkaCluster cluster, string group)
    {
        try
        {
            return await OfAsync(cluster, group);
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupIdNotFound)
        {
            if (await ConfiguredGroup.FindAsync(cluster, group) is not { } configured) throw;
            return new GroupDetails(group, configured.Kind, ConfiguredGroup.State, [], []);
        }
    }

    /// <summary>The state and the members; null if the group does not exist.</summary>
    public static async Task<GroupRoster?> RosterAsync(KafkaCluster cluster, string group)
    {
        DescribeGroupsResponse classic = await cluster.AskCoordinatorAsync(
            group, new DescribeGroupsRequest { Groups = [group] }, DescribeVersions, answer => answer.Groups[0].ErrorCode);
        if (classic.Groups[0].GroupState != Dead) return GroupRoster.Of(classic.Groups[0]);

        // DescribeGroups also reports a group of a newer kind as dead, so each kind is tried with its own request.
        ConsumerGroupDescribeResponse? consumers = await DescribeIfOfKindAsync(
            new ConsumerGroupDescribeRequest { GroupIds = [group] }, DescribeConsumersVersion, answer => answer.Groups[0].ErrorCode);
        if (consumers is not null) return GroupRoster.Of(consumers.Groups[0]);

        ShareGroupDescribeResponse? shared = await DescribeIfOfKindAsync(
            new ShareGroupDescribeRequest { GroupIds = [group] }, DescribeShareVersion, answer => answer.Groups[0].ErrorCode);
        if (shared is not null) return GroupRoster.Of(shared.Groups[0]);

        StreamsGroupDescribeResponse? streams = await DescribeIfOfKindAsync(
            new StreamsGroupDescribeRequest { GroupIds = [group] }, DescribeStreamsVersion, answer => answer.Groups[0].ErrorCode);
        return streams is null ? null : GroupRoster.Of(streams.Groups[0]);

        async Task<TResponse?> DescribeIfOfKindAsync<TResponse>(
            IRequestMessage<TResponse> request, short version, Func<TResponse, short> errorOf)
            where TResponse : class, IResponseMessage
        {
            try
            {
                return await cluster.AskCoordinatorAsync(group, request, version, errorOf);
            }
            catch (ClientException e) when (e.Error is KafkaError.GroupIdNotFound or KafkaError.UnsupportedVersion)
            {
                return null;
            }
        }
    }

    /// <param name="roster">Null for a group that does not exist yet.</param>
    public static async Task<GroupProgress> ProgressAsync(KafkaCluster cluster, string group, GroupRoster? roster)
    {
        if (roster?.Kind != GroupRoster.Share)
        {
            return GroupProgress.Of(await cluster.AskCoordinatorAsync(
                group, new OffsetFetchRequest { GroupId = group, Topics = null }, FetchVersions, answer => answer.ErrorCode));
        }

        DescribeShareGroupOffsetsRequest request = new() { Groups = [new() { GroupId = group, Topics = null }] };
        return GroupProgress.Of(
            await cluster.AskCoordinatorAsync(group, request, ShareOffsetsVersions, answer => answer.Groups[0].ErrorCode));
    }
}
