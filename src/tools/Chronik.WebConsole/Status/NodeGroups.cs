using Chronik.Admin;
using Chronik.Broker;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>The groups that this node coordinates, with their lag. Asks the coordinators directly.</summary>
internal sealed class NodeGroups
{
    private const short ListVersion = 5;
    private const short DescribeVersion = 5;
    private const short OffsetFetchVersion = 7;
    private const short ShareVersion = 1;

    // Estimated sizes in JSON, which keep an answer below its size limit.
    private const int GroupBytes = 200;
    private const int TopicBytes = 150;
    private const int PlaceBytes = 280;
    private const int StormBytes = 200 + (EscapeBytes * 600); // A storm has three texts of a client.
    private const int JobsBytes = 160;
    private const int EscapeBytes = 6; // JSON may write a letter of an id as \uXXXX.
    private const int DescribesAtOnce = 32; // Heartbeats wait behind these requests.

    private static readonly TimeSpan ShareTimeout = TimeSpan.FromSeconds(1); // The coordinator asks the leaders of partitions.
    private static readonly RequestOrigin Origin = new("page", "/localhost");

    private readonly ChronikNode _node;
    private readonly TimeProvider _time;
    private readonly CachedValue<GroupList> _all;
    private PaceRound? _lastRound;

    public NodeGroups(ChronikNode node, TimeProvider? time = null)
    {
        _node = node;
        _time = time ?? TimeProvider.System;
        _all = new(CollectAsync, TimeSpan.FromSeconds(0.5));
    }

    /// <summary>All groups, by id.</summary>
    public Task<GroupList> AllAsync() => _all.GetAsync();

    public void Forget() => _all.Forget();

    /// <summary>The groups after a name, as many as fit into one answer.</summary>
    public async Task<GroupList> AnswerAsync(string after)
    {
        GroupList all = await AllAsync().ConfigureAwait(false);
        List<GroupReport> page = [];
        long bytes = 0;
        foreach (GroupReport group in all.Groups.Where(one => after.Length == 0 || string.CompareOrdinal(one.Id, after) > 0))
        {
            bytes += GroupBytes + (EscapeBytes * group.Id.Length) + group.Topics.Sum(BytesOf) + (group.Storm is null ? 0 : StormBytes);
            if (bytes > NodeAnswer.BytesMax && page.Count > 0)
                return all with { Total = all.Groups.Count, Groups = page, Next = page[^1].Id };
            page.Add(group);
        }

        return all with { Total = all.Groups.Count, Groups = page };
    }

    // The name counts twice, because it may also appear in the group's worst partition.
    private static int BytesOf(TopicLag topic) =>
        TopicBytes + (2 * topic.Topic.Length) + (topic.Places?.Sum(BytesOf) ?? 0) + (topic.Jobs is null ? 0 : JobsBytes);

    private static int BytesOf(LagPlace place) => PlaceBytes + (EscapeBytes * (place.Reader?.ClientId.Length ?? 0));

    private async Task<GroupList> CollectAsync()
    {
        ListGroupsResponse[] answers =
        [
            .. (await _node.AskAllGroupCoordinatorsAsync(new ListGroupsRequest(), ListVersion, Origin).ConfigureAwait(false))
                .OfType<ListGroupsResponse>(),
        ];
        List<DescribedGroup> groups = [];
        IEnumerable<ListGroupsResponse.ListedGroup> listed =
            answers.SelectMany(answer => answer.Groups).OrderBy(group => group.GroupId, StringComparer.Ordinal);
        foreach (ListGroupsResponse.ListedGroup[] chunk in listed.Chunk(DescribesAtOnce))
            groups.AddRange(await Task.WhenAll(chunk.Select(DescribeAsync)).ConfigureAwait(false));
        Dictionary<string, LogFigures?[]> logs =
            await ClusterLogs.CollectAsync(_node, groups.SelectMany(group => group.Topics).ToHashSet()).ConfigureAwait(false);
        PaceRound round = new(_node, _time.GetUtcNow().ToUnixTimeMilliseconds(), Volatile.Read(ref _lastRound));
        GroupReport[] reports = [.. groups.Select(group => Report(group, logs, round))];
        Volatile.Write(ref _lastRound, round.TrimForNextRound());
        return new GroupList(groups.Count, reports) { Coordinators = answers.Count(answer => answer.ErrorCode == 0) };
    }

    private async Task<DescribedGroup> DescribeAsync(ListGroupsResponse.ListedGroup group)
    {
        GroupRoster? roster = group.GroupState == "Empty"
            ? new GroupRoster(group.GroupType, group.GroupState, [])
            : await RosterAsync(group.GroupId, group.GroupType).ConfigureAwait(false);
        GroupProgress? progress = await ProgressAsync(group.GroupId, group.GroupType).ConfigureAwait(false);
        IEnumerable<string> assigned = (roster?.Members ?? []).SelectMany(member => member.Partitions).Select(one => one.Topic);
        return new DescribedGroup(group, roster, progress, [.. assigned.Union(progress?.Topics ?? [])])
        {
            History = await HistoryAsync(group.GroupId).ConfigureAwait(false),
        };
    }

    private async Task<(int Recent, RebalanceRow? Storm)> HistoryAsync(string id)
    {
        DescribeGroupsRequest request = new() { Groups = [id], IncludeRebalances = true };
        return await _node.AskGroupCoordinatorAsync(id, request, DescribeVersion, Origin).ConfigureAwait(false)
            is DescribeGroupsResponse { Groups: [{ } group] }
            ? (group.RecentRebalances, RebalanceRow.Of(group).FirstOrDefault(row => row.IsStorm))
            : default;
    }

    private async Task<GroupRoster?> RosterAsync(string id, string kind)
    {
        (IRequestMessage request, short version) = kind switch
        {
            GroupRoster.Consumer => ((IRequestMessage)new ConsumerGroupDescribeRequest { GroupIds = [id] }, (short)0),
            GroupRoster.Share => (new ShareGroupDescribeRequest { GroupIds = [id] }, ShareVersion),
            GroupRoster.Streams => (new StreamsGroupDescribeRequest { GroupIds = [id] }, (short)0),
            _ => (new DescribeGroupsRequest { Groups = [id] }, DescribeVersion),
        };
        return await _node.AskGroupCoordinatorAsync(id, request, version, Origin).ConfigureAwait(false) switch
        {
            ConsumerGroupDescribeResponse { Groups: [{ ErrorCode: 0 } group] } => GroupRoster.Of(group),
            ShareGroupDescribeResponse { Groups: [{ ErrorCode: 0 } group] } => GroupRoster.Of(group),
            StreamsGroupDescribeResponse { Groups: [{ ErrorCode: 0 } group] } => GroupRoster.Of(group),
            DescribeGroupsResponse { Groups: [{ ErrorCode: 0 } group] } => GroupRoster.Of(group),
            _ => null,
        };
    }

    private async Task<GroupProgress?> ProgressAsync(string id, string kind)
    {
        if (kind != GroupRoster.Share)
        {
            OffsetFetchRequest fetch = new() { GroupId = id, Topics = null };
            return await _node.AskGroupCoordinatorAsync(id, fetch, OffsetFetchVersion, Origin).ConfigureAwait(false)
                is OffsetFetchResponse { ErrorCode: 0 } offsets ? GroupProgress.Of(offsets) : null;
        }

        try
        {
            DescribeShareGroupOffsetsRequest describe = new() { Groups = [new() { GroupId = id, Topics = null }] };
            return await _node.AskGroupCoordinatorAsync(id, describe, ShareVersion, Origin).WaitAsync(ShareTimeout).ConfigureAwait(false)
                is DescribeShareGroupOffsetsResponse { Groups: [{ ErrorCode: 0 }] } shares ? GroupProgress.Of(shares) : null;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    private GroupReport Report(DescribedGroup group, Dictionary<string, LogFigures?[]> logs, PaceRound round)
    {
        string id = group.Listed.GroupId;
        GroupReport report = new(
            id, group.Listed.GroupState, group.Roster?.Members.Count, _node.Id.Value, Lag: null, Worst: null, WorstLag: 0, Partitions: 0)
        {
            Kind = group.Listed.GroupType,
            RecentRebalances = group.History.Recent > 0 ? group.History.Recent : null,
            Storm = group.History.Storm,
        };
        TopicLags lags = new(id, group.Roster, group.Progress, round);
        return report.With([.. group.Topics.Where(logs.ContainsKey).Select(topic => lags.Of(topic, FiguresOf(topic)))]);

        LogFigures?[] FiguresOf(string topic) => [.. logs[topic].Select((log, i) => log ?? OfOwnReplica(new TopicPartition(topic, i)))];
    }

    /// <summary>
    /// The figures of this node's replica, if it is in sync. They stand in when the leader has sent none.
    /// </summary>
    private LogFigures? OfOwnReplica(TopicPartition name)
    {
        if (!_node.Metadata.Topics.TryGetValue(name.Topic, out TopicImage? topic)) return null;
        bool isInSync = _node.Locate(topic.Id, name.Partition) is { Leader.IsSome: true } location && location.Isr.Contains(_node.Id);
        if (!isInSync || _node.Find(topic.Id, name.Partition)?.View is not { } view) return null;
        return new LogFigures(view.LogStartOffset.Value, view.ShownEnd().Value, view.Log.SizeBytes);
    }

    /// <param name="Roster">Null if the coordinator did not answer.</param>
    /// <param name="Progress">Null if the coordinator did not answer.</param>
    private sealed record DescribedGroup(
        ListGroupsResponse.ListedGroup Listed, GroupRoster? Roster, GroupProgress? Progress, string[] Topics)
    {
        public (int Recent, RebalanceRow? Storm) History { get; init; }
    }
}
