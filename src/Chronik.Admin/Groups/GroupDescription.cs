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
    private const short DescribeVersion = 4;
    private const short DescribeConsumersVersion = 0;
    private const short DescribeShareVersion = 1;
    private const short DescribeStreamsVersion = 0;
    private const short FetchVersion = 5;
    private const short ShareOffsetsVersion = 1;
    private const string Dead = "Dead";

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

    /// <summary>The state and the members; null if the group does not exist.</summary>
    public static async Task<GroupRoster?> RosterAsync(KafkaCluster cluster, string group)
    {
        DescribeGroupsResponse classic = await cluster.AskCoordinatorAsync(
            group, new DescribeGroupsRequest { Groups = [group] }, DescribeVersion, answer => answer.Groups[0].ErrorCode);
        if (classic.Groups[0].GroupState != Dead) return GroupRoster.Of(classic.Groups[0]);

        // DescribeGroups also reports a group of a newer kind as dead, so each kind is tried with its own request. The served versions
        // are checked first, because a broker closes the connection at a request that it does not know.
        ApiVersionsResponse served =
            await cluster.AskCoordinatorAsync(group, new ApiVersionsRequest(), version: 0, answer => answer.ErrorCode);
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
            if (!Serves(served, request.ApiKey, version)) return null;
            TResponse answer = await cluster.AskCoordinatorAsync(
                group, request, version, one => IsOtherKind(errorOf(one)) ? (short)0 : errorOf(one));
            return IsOtherKind(errorOf(answer)) ? null : answer;
        }

        static bool IsOtherKind(short error) => (KafkaError)error is KafkaError.GroupIdNotFound or KafkaError.UnsupportedVersion;
    }

    /// <param name="roster">Null for a group that does not exist yet.</param>
    public static async Task<GroupProgress> ProgressAsync(KafkaCluster cluster, string group, GroupRoster? roster)
    {
        if (roster?.Kind != GroupRoster.Share)
        {
            return GroupProgress.Of(await cluster.AskCoordinatorAsync(
                group, new OffsetFetchRequest { GroupId = group, Topics = null }, FetchVersion, answer => answer.ErrorCode));
        }

        // Version 0 of DescribeShareGroupOffsets does not report the lag, so it is only the fallback.
        ApiVersionsResponse served =
            await cluster.AskCoordinatorAsync(group, new ApiVersionsRequest(), version: 0, answer => answer.ErrorCode);
        short version = Serves(served, ApiKey.DescribeShareGroupOffsets, ShareOffsetsVersion) ? ShareOffsetsVersion : (short)0;
        DescribeShareGroupOffsetsRequest request = new() { Groups = [new() { GroupId = group, Topics = null }] };
        return GroupProgress.Of(await cluster.AskCoordinatorAsync(group, request, version, answer => answer.Groups[0].ErrorCode));
    }

    public static bool Serves(ApiVersionsResponse served, ApiKey key, short version) =>
        served.ApiKeys.Exists(api => api.ApiKey == (short)key && api.MinVersion <= version && version <= api.MaxVersion);
}
