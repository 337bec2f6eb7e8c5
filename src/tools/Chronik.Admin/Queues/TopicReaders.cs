using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The clients with which a group reads a topic. If several values apply to a group, the last one counts.</summary>
internal enum ReaderClients
{
    /// <summary>The group has offsets in the topic, but no member reads it now, or the group rebalances.</summary>
    Unknown,

    /// <summary>They have Chronik's mark, so they obey the <see cref="ResentHeader"/>.</summary>
    Ours,

    Others,
}

/// <summary>Which groups read each topic, and with which clients. Takes a few requests for every 500 groups.</summary>
internal sealed class TopicReaders
{
    private const int GroupsAtOnce = 500;
    private const short ConsumersVersion = 0;
    private const short ShareVersion = 1;
    private const short StreamsVersion = 0;

    private static readonly RequestVersions ClassicVersions = new(0, 4);
    private static readonly RequestVersions ShareOffsetsVersions = new(0, 1);
    private static readonly RequestVersions OperationsVersions = new(8, 10); // Only these have the operations on the cluster.

    private readonly Dictionary<string, Dictionary<string, ReaderClients>> _byTopic = [];
    private KafkaError _temporaryError;

    /// <summary>True if the caller may not see all groups. Those that it may not describe are left out.</summary>
    public bool IsPartial { get; private set; }

    /// <param name="onProgress">Runs between the requests.</param>
    /// <exception cref="ClientException">A coordinator does not answer.</exception>
    public static async Task<TopicReaders> FindAsync(KafkaCluster cluster, Func<Task> onProgress)
    {
        bool listsAll = await MayDescribeClusterAsync(cluster);

        // After a temporary error, the search begins again, because other brokers may coordinate the groups then.
        return await cluster.RetryAsync("groups", FindOnceAsync);

        async Task<(TopicReaders, KafkaError)> FindOnceAsync()
        {
            TopicReaders readers = new() { IsPartial = !listsAll };
            await GroupPosition.AwaitCoordinatorsAsync(cluster);
            IEnumerable<GroupEntry> groups = (await GroupListing.ListAsync(cluster)).Where(one => LetterMarks.TopicOf(one.Group) is null);
            foreach (GroupEntry[] alike in
                groups.GroupBy(one => (one.Coordinator, one.IsShared)).SelectMany(all => all.Chunk(GroupsAtOnce)))
            {
                await onProgress();
                await (alike[0].IsShared ? readers.AddShareGroupsAsync(cluster, alike) : readers.AddOtherGroupsAsync(cluster, alike));
            }

            return (readers, readers._temporaryError);
        }
    }

    /// <summary>The groups that have offsets in the topic, or a member that reads it.</summary>
    public IReadOnlyDictionary<string, ReaderClients> Of(string topic) => _byTopic.GetValueOrDefault(topic) ?? [];

    /// <summary>Without this permission, a broker silently lists only the groups that the caller may describe.</summary>
    private static async Task<bool> MayDescribeClusterAsync(KafkaCluster cluster)
    {
        try
        {
            MetadataRequest request = new() { Topics = [], IncludeClusterAuthorizedOperations = true };
            int operations = (await cluster.AskAnyAsync(request, OperationsVersions)).ClusterAuthorizedOperations;
            return (operations & (1 << (int)AclOperation.Describe)) != 0;
        }
        catch (MissingApiException)
        {
            return false;
        }
    }

    // Clients write the subscription, and the broker does not check it. It is empty while the group rebalances.
    private static ConsumerProtocolSubscription? SubscriptionOf(DescribeGroupsResponse.DescribedGroupMember member)
    {
        try
        {
            return member.MemberMetadata.IsEmpty ? null : RangeAssignor.SubscriptionOf(member.MemberMetadata);
        }
        catch (ProtocolException)
        {
            return null;
        }
    }

    private static IEnumerable<string> AssignedTopicsOf(GroupRoster roster) =>
        roster.Members.SelectMany(member => member.Partitions).Select(partition => partition.Topic);

    private async Task AddShareGroupsAsync(KafkaCluster cluster, GroupEntry[] groups)
    {
        ClientConnection coordinator = await cluster.BrokerAsync(groups[0].Coordinator);
        DescribeShareGroupOffsetsRequest offsets = new();
        foreach (GroupEntry group in groups) offsets.Groups.Add(new() { GroupId = group.Group, Topics = null });
        foreach (DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group in
            (await coordinator.AskAsync(offsets, ShareOffsetsVersions)).Groups)
        {
            if (IsDescribed(group.ErrorCode)) Add(group.GroupId, group.Topics.Select(topic => topic.TopicName), ReaderClients.Unknown);
        }

        ShareGroupDescribeRequest describe = new() { GroupIds = [.. groups.Select(one => one.Group)] };
        foreach (ShareGroupDescribeResponse.DescribedGroup group in (await coordinator.AskAsync(describe, ShareVersion)).Groups)
        {
            if (!IsDescribed(group.ErrorCode)) continue;
            foreach (ShareGroupDescribeResponse.Member member in group.Members)
            {
                bool isOurs = member.MemberId.EndsWith(MemberIds.Mark);
                Add(group.GroupId, member.SubscribedTopicNames, isOurs ? ReaderClients.Ours : ReaderClients.Others);
            }
        }
    }

    /// <summary>Classic, consumer and streams groups. Each kind has its own request, which does not find the other kinds.</summary>
    private async Task AddOtherGroupsAsync(KafkaCluster cluster, GroupEntry[] groups)
    {
        foreach ((string group, GroupProgress progress) in await GroupListing.ProgressAsync(cluster, groups, (_, error) => Note(error)))
            Add(group, progress.Topics, ReaderClients.Unknown);

        List<string> left = [.. groups.Where(one => one.HasMembers).Select(one => one.Group)];
        if (left.Count == 0) return;
        ClientConnection coordinator = await cluster.BrokerAsync(groups[0].Coordinator);
        DescribeGroupsResponse classic = await coordinator.AskAsync(new DescribeGroupsRequest { Groups = left }, ClassicVersions);
        foreach (DescribeGroupsResponse.DescribedGroup group in classic.Groups)
        {
            if (IsDescribed(group.ErrorCode) && group.ProtocolType == "consumer") AddClassicMembers(group);
        }

        // Chronik's readers use neither of the newer protocols.
        left = [.. classic.Groups.Where(one => one.GroupState == "Dead").Select(one => one.GroupId)];
        if (left.Count == 0 || !await coordinator.ServesAsync(ApiKey.ConsumerGroupDescribe, ConsumersVersion)) return;
        ConsumerGroupDescribeResponse consumers =
            await coordinator.AskAsync(new ConsumerGroupDescribeRequest { GroupIds = left }, ConsumersVersion);
        foreach (ConsumerGroupDescribeResponse.DescribedGroup group in consumers.Groups)
        {
            if (!IsDescribed(group.ErrorCode)) continue;
            Add(group.GroupId, group.Members.SelectMany(member => member.SubscribedTopicNames), ReaderClients.Others);
            Add(group.GroupId, AssignedTopicsOf(GroupRoster.Of(group)), ReaderClients.Others); // Members may subscribe to a pattern.
        }

        left = [.. consumers.Groups.Where(one => (KafkaError)one.ErrorCode == KafkaError.GroupIdNotFound).Select(one => one.GroupId)];
        if (left.Count == 0 || !await coordinator.ServesAsync(ApiKey.StreamsGroupDescribe, StreamsVersion)) return;
        foreach (StreamsGroupDescribeResponse.DescribedGroup group in
            (await coordinator.AskAsync(new StreamsGroupDescribeRequest { GroupIds = left }, StreamsVersion)).Groups)
        {
            if (IsDescribed(group.ErrorCode)) Add(group.GroupId, AssignedTopicsOf(GroupRoster.Of(group)), ReaderClients.Others);
        }
    }

    private void AddClassicMembers(DescribeGroupsResponse.DescribedGroup group)
    {
        foreach ((DescribeGroupsResponse.DescribedGroupMember member, MemberRow row) in group.Members.Zip(GroupRoster.Of(group).Members))
        {
            ConsumerProtocolSubscription? subscription = SubscriptionOf(member);
            bool isOurs = subscription?.UserData is { } data && data.Span.SequenceEqual(RangeAssignor.Mark);
            ReaderClients clients = isOurs ? ReaderClients.Ours : ReaderClients.Others;
            if (member.MemberMetadata.IsEmpty) clients = ReaderClients.Unknown;
            Add(group.GroupId, row.Partitions.Select(partition => partition.Topic).Concat(subscription?.Topics ?? []), clients);
        }
    }

    private void Add(string group, IEnumerable<string> topics, ReaderClients clients)
    {
        foreach (string topic in topics)
        {
            if (!_byTopic.TryGetValue(topic, out Dictionary<string, ReaderClients>? groups)) _byTopic[topic] = groups = [];
            if (clients >= groups.GetValueOrDefault(group)) groups[group] = clients;
        }
    }

    /// <summary>Whether a group's answer has no error. An error is noted.</summary>
    private bool IsDescribed(short error)
    {
        Note((KafkaError)error);
        return error == 0;
    }

    private void Note(KafkaError error)
    {
        if (error is KafkaError.None or KafkaError.GroupIdNotFound) return;
        if (error.IsRetriable()) _temporaryError = error;
        else IsPartial = true;
    }
}
