using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Coordinator">The broker that has listed the group.</param>
/// <param name="IsShared">True for a share group.</param>
internal sealed record GroupEntry(string Group, string State, int Coordinator, bool IsShared)
{
    /// <summary>True if its consumers assign their partitions themselves. They are no members, so the group looks empty.</summary>
    public bool IsSimple { get; init; }

    public bool HasMembers => State is not ("Empty" or "Dead");
}

/// <summary>Lists all groups, and counts their lag with a few requests for each broker.</summary>
internal static class GroupListing
{
    private const short FetchVersion = 8; // The first one for several groups.
    private const short ShareOffsetsVersion = 1; // The first one with the lag.
    private const int GroupsPerRequest = 500;

    private static readonly RequestVersions ListVersions = new(0, 4);

    /// <summary>Lists the groups of all brokers. Each broker knows only the groups that it coordinates.</summary>
    /// <remarks>After a failure, the list begins again: a broker may have left the cluster, and others have its groups then.</remarks>
    public static async Task<IReadOnlyList<GroupEntry>> ListAsync(KafkaCluster cluster)
    {
        (List<GroupEntry> groups, _) = await cluster.RetryAsync("groups", ListOnceAsync, last => $"broker {last.Broker} refuses");
        return [.. groups.OrderBy(group => group.Group, StringComparer.Ordinal)];

        async Task<((List<GroupEntry> Groups, int Broker), KafkaError)> ListOnceAsync()
        {
            List<GroupEntry> found = [];
            foreach (int broker in await cluster.BrokerIdsAsync())
            {
                ClientConnection coordinator = await cluster.BrokerAsync(broker);
                ListGroupsResponse answer = await coordinator.AskAsync(new ListGroupsRequest(), ListVersions);
                if (answer.ErrorCode != 0) return ((found, broker), (KafkaError)answer.ErrorCode);
                await AddMissingStatesAsync(coordinator, answer.Groups);
                found.AddRange(answer.Groups.Select(one => EntryOf(one, broker)));
            }

            return ((found, -1), KafkaError.None);
        }
    }

    /// <summary>The lag of each group in the topics where it has offsets. Leaves out groups whose lag is unknown.</summary>
    public static async Task<Dictionary<string, long>> LagsAsync(KafkaCluster cluster, IEnumerable<GroupEntry> groups)
    {
        Dictionary<string, long> lags = [];
        Dictionary<string, GroupProgress> progress = [];
        foreach (IGrouping<(int Coordinator, bool IsShared), string> alike in
            groups.GroupBy(one => (one.Coordinator, one.IsShared), one => one.Group))
        {
            foreach (string[] names in alike.Chunk(GroupsPerRequest))
            {
                if (alike.Key.IsShared) await AddShareLagsAsync(cluster, alike.Key.Coordinator, names, lags);
                else await AddProgressAsync(cluster, alike.Key.Coordinator, names, progress, refusals: []);
            }
        }

        List<MetadataResponse.MetadataResponseTopic> topics =
            (await cluster.MetadataAsync(progress.Values.SelectMany(one => one.Topics).Distinct())).Topics;
        Dictionary<TopicPartition, long> starts = await OffsetsAsync(cluster, topics, PartitionOffsets.Start);
        Dictionary<TopicPartition, long> ends = await OffsetsAsync(cluster, topics, PartitionOffsets.End);
        ILookup<string, TopicPartition> partitions = topics
            .SelectMany(topic => topic.Partitions, (topic, one) => new TopicPartition(topic.Name!, one.PartitionIndex))
            .ToLookup(one => one.Topic);
        foreach ((string name, GroupProgress own) in progress)
        {
            IEnumerable<TopicPartition> read = own.Topics.SelectMany(topic => partitions[topic]);
            AddSum(lags, name, [.. read.Select(one => own.LagOf(one, starts.Find(one), ends.Find(one)))]);
        }

        return lags;
    }

    /// <summary>The offsets of each group. A group that is not answered together with others is asked alone.</summary>
    /// <param name="refused">Is told of each group that the cluster refuses for good, which is left out.</param>
    public static async Task<Dictionary<string, GroupProgress>> ProgressAsync(
        KafkaCluster cluster, IReadOnlyList<GroupEntry> groups, Action<string, KafkaError> refused)
    {
        Dictionary<string, GroupProgress> progress = [];
        Dictionary<string, KafkaError> refusals = [];
        foreach (IGrouping<int, string> alike in groups.Where(one => !one.IsShared).GroupBy(one => one.Coordinator, one => one.Group))
        {
            foreach (string[] names in alike.Chunk(GroupsPerRequest)) await AddProgressAsync(cluster, alike.Key, names, progress, refusals);
        }

        foreach (string group in groups.Select(one => one.Group).Except(progress.Keys).Except(refusals.Keys).ToList())
        {
            try
            {
                progress[group] = await GroupDescription.ProgressAsync(cluster, group, await GroupDescription.RosterAsync(cluster, group));
            }
            catch (ClientException e) when (e.Error != KafkaError.None)
            {
                refusals[group] = e.Error;
            }
        }

        foreach ((string group, KafkaError error) in refusals) refused(group, error);
        return progress;
    }

    /// <summary>Before version 4, the list has no states. A group whose state stays unknown counts as one with members.</summary>
    private static async Task AddMissingStatesAsync(ClientConnection coordinator, IEnumerable<ListGroupsResponse.ListedGroup> groups)
    {
        foreach (ListGroupsResponse.ListedGroup[] chunk in groups.Where(one => one.GroupState.Length == 0).Chunk(GroupsPerRequest))
        {
            DescribeGroupsRequest request = new() { Groups = [.. chunk.Select(one => one.GroupId)] };
            ILookup<string, string> states = (await coordinator.AskAsync(request, GroupDescription.DescribeVersions)).Groups
                .Where(one => one.ErrorCode == 0).ToLookup(one => one.GroupId, one => one.GroupState);
            foreach (ListGroupsResponse.ListedGroup group in chunk) group.GroupState = states[group.GroupId].FirstOrDefault("");
        }
    }

    private static GroupEntry EntryOf(ListGroupsResponse.ListedGroup group, int broker) =>
        new(group.GroupId, group.GroupState, broker, group.ProtocolType == GroupRoster.Share) { IsSimple = group.ProtocolType.Length == 0 };

    private static void AddSum(Dictionary<string, long> lags, string group, List<long?> parts)
    {
        if (parts.Count > 0 && !parts.Contains(null)) lags[group] = parts.Sum(part => part!.Value);
    }

    private static async Task AddShareLagsAsync(KafkaCluster cluster, int coordinator, string[] groups, Dictionary<string, long> lags)
    {
        DescribeShareGroupOffsetsRequest request = new();
        foreach (string group in groups) request.Groups.Add(new() { GroupId = group, Topics = null });
        DescribeShareGroupOffsetsResponse? answer = await TryAsync(cluster, coordinator, request, ShareOffsetsVersion);
        foreach (DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group in answer?.Groups ?? [])
        {
            IEnumerable<long?> parts = group.Topics.SelectMany(topic => topic.Partitions)
                .Select(one => one is { ErrorCode: 0, Lag: >= 0 } ? one.Lag : (long?)null);
            AddSum(lags, group.GroupId, [.. parts]);
        }
    }

    private static async Task AddProgressAsync(
        KafkaCluster cluster, int coordinator, string[] groups, Dictionary<string, GroupProgress> progress,
        Dictionary<string, KafkaError> refusals)
    {
        foreach (FetchedGroup group in await TryAsync(cluster, coordinator, connection => FetchOffsetsAsync(connection, groups)) ?? [])
        {
            if (group.Error == KafkaError.None) progress[group.Name] = group.Progress;
            else if (!group.Error.IsRetriable()) refusals[group.Name] = group.Error;
        }
    }

    private static async Task<FetchedGroup[]> FetchOffsetsAsync(ClientConnection coordinator, string[] groups)
    {
        // An older broker needs a request for each group. They are sent at once, so that a distant broker costs one round trip.
        if (!await coordinator.ServesAsync(ApiKey.OffsetFetch, FetchVersion)) return await Task.WhenAll(groups.Select(FetchOneAsync));
        OffsetFetchRequest request = new();
        foreach (string group in groups) request.Groups.Add(new() { GroupId = group, Topics = null });
        OffsetFetchResponse answer = await coordinator.AskAsync(request, FetchVersion);
        return [.. answer.Groups.Select(group => new FetchedGroup(group.GroupId, (KafkaError)group.ErrorCode, GroupProgress.Of(group)))];

        async Task<FetchedGroup> FetchOneAsync(string group)
        {
            OffsetFetchRequest ofOne = new() { GroupId = group, Topics = null };
            OffsetFetchResponse one = await coordinator.AskAsync(ofOne, GroupDescription.FetchVersions);
            return new FetchedGroup(group, (KafkaError)one.ErrorCode, GroupProgress.Of(one));
        }
    }

    private static async Task<Dictionary<TopicPartition, long>> OffsetsAsync(
        KafkaCluster cluster, IEnumerable<MetadataResponse.MetadataResponseTopic> topics, long timestamp)
    {
        Dictionary<TopicPartition, long> offsets = [];
        foreach ((int leader, ILookup<string, int> led) in LeadersPartitions.Of(topics))
        {
            IEnumerable<TopicPartition> names = led.SelectMany(topic => topic, (topic, index) => new TopicPartition(topic.Key, index));
            IEnumerable<ListedOffset> listed =
                await TryAsync(cluster, leader, connection => PartitionOffsets.AskLeaderAsync(connection, names, timestamp)) ?? [];
            foreach (ListedOffset one in listed.Where(one => one.ErrorCode == 0)) offsets[one.Name] = one.Offset;
        }

        return offsets;
    }

    private static Task<TResponse?> TryAsync<TResponse>(KafkaCluster cluster, int broker, IRequestMessage<TResponse> request, short version)
        where TResponse : class, IResponseMessage => TryAsync(cluster, broker, connection => connection.AskAsync(request, version));

    /// <summary>Null if the broker is down, or too old. The list is useful without the lag.</summary>
    private static async Task<T?> TryAsync<T>(KafkaCluster cluster, int broker, Func<ClientConnection, Task<T>> ask)
        where T : class
    {
        try
        {
            return await ask(await cluster.BrokerAsync(broker));
        }
        catch (ConnectionLostException lost)
        {
            cluster.DropConnection(lost);
            return null;
        }
        catch (MissingApiException)
        {
            return null;
        }
    }

    private sealed record FetchedGroup(string Name, KafkaError Error, GroupProgress Progress);
}
