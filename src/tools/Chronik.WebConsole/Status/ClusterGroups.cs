using Chronik.Admin;
using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>The groups of all nodes. Filters, sorts and pages them here, so that thousands of groups cost the browser nothing.</summary>
internal sealed class ClusterGroups
{
    private const int WorstMax = 4;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5); // A node describes all its groups first.

    private readonly ChronikNode _node;
    private readonly NodeGroups _own;
    private readonly CachedValue<GroupSnapshot> _snapshot;

    /// <param name="own">The groups of this node.</param>
    public ClusterGroups(ChronikNode node, NodeGroups own, TimeProvider? time = null)
    {
        _node = node;
        _own = own;
        Judge = new GroupJudge(new UnreadCache(node), time ?? TimeProvider.System);
        _snapshot = new(CollectAsync, TimeSpan.FromSeconds(0.5));
    }

    public GroupJudge Judge { get; }

    /// <summary>Drops the cached lags after a change. The caches of other nodes expire by themselves within a moment.</summary>
    public void Forget()
    {
        _own.Forget();
        _snapshot.Forget();
    }

    /// <summary>Returns one page of the groups.</summary>
    /// <param name="query">The filter is a part of the id. The order is lag or condition; anything else sorts by id.</param>
    /// <param name="topic">Only the groups that read this topic, with their lag there; null for all.</param>
    /// <param name="sees">Whether the caller may see a group or a topic.</param>
    public async Task<GroupPage> PageAsync(ListQuery query, string? topic, Func<AclResourceType, string, bool> sees)
    {
        GroupSnapshot snapshot = await _snapshot.GetAsync().ConfigureAwait(false);
        List<GroupReport> groups =
        [
            .. snapshot.Groups.Where(group => query.Matches(group.Id) && sees(AclResourceType.Group, group.Id))
                .Select(group => WithOnlyTopics(group, name => (topic is null || name == topic) && sees(AclResourceType.Topic, name)))
                .Where(group => topic is null || group.Topics.Count > 0),
        ];

        // The snapshot is sorted by id, and these sorts keep that order.
        GroupReport[] byLag = [.. groups.OrderByDescending(group => group.Lag ?? -1)];
        GroupReport[] troubled =
        [
            .. byLag.Select(group => (Group: group, Verdict: Judge.VerdictOf(group, snapshot.Holds, sees)))
                .Where(one => one.Verdict is { NeedsAttention: true })
                .OrderByDescending(one => one.Verdict!.Condition).Select(one => one.Group),
        ];
        IReadOnlyList<GroupReport> rows = query.PageOf<GroupReport>(query.Order switch
        {
            "lag" => byLag,
            "condition" => troubled.UnionBy(byLag, group => group.Id),
            _ => groups,
        });

        // Judge the worst groups before the await below. During that wait, the next snapshot may evict the cached records on which their
        // verdicts rest.
        GroupReport[] worst = [.. troubled.Take(WorstMax).Select(ToApiReport).Where(group => group.Advice is not null)];
        await Judge.LoadAsync(rows).ConfigureAwait(false);
        return new GroupPage(groups.Count, query.Offset, [.. rows.Select(ToApiReport)], snapshot.Silent)
        {
            IsIncomplete = snapshot.IsIncomplete,
            Attention = worst.Length == 0 ? null : new GroupAttention(troubled.Length, worst),
        };

        GroupReport ToApiReport(GroupReport group) => Judge.ToApiReport(group, snapshot.Holds, sees);
    }

    /// <summary>The recent drops of all groups, the largest first.</summary>
    /// <param name="sees">Whether the caller may see a group or a topic.</param>
    public async Task<(DropWarning[] Rows, bool IsIncomplete)> DropsAsync(Func<AclResourceType, string, bool> sees)
    {
        GroupSnapshot snapshot = await _snapshot.GetAsync().ConfigureAwait(false);
        IEnumerable<DropWarning> seen = snapshot.Groups.SelectMany(group => group.DropWarnings(DateTimeOffset.UtcNow))
            .Where(row => sees(AclResourceType.Group, row.Group) && sees(AclResourceType.Topic, row.Topic));
        return ([.. seen.OrderByDescending(row => row.Count)], snapshot.IsIncomplete);
    }

    /// <summary>The verdict that the list has for a group; null if there is none.</summary>
    /// <param name="sees">Whether the caller may see a topic or a transaction. Only such topics count.</param>
    public async Task<LagVerdict?> VerdictAsync(string id, Func<AclResourceType, string, bool> sees)
    {
        GroupSnapshot snapshot = await _snapshot.GetAsync().ConfigureAwait(false);
        if (snapshot.Groups.FirstOrDefault(one => one.Id == id) is not { } found) return null;
        GroupReport group = WithOnlyTopics(found, topic => sees(AclResourceType.Topic, topic));
        await Judge.LoadAsync([group]).ConfigureAwait(false);
        return Judge.VerdictOf(group, snapshot.Holds, sees);
    }

    /// <summary>
    /// True for a group whose offsets only mark which dead letters are handled. It reads nothing, so its lag raises no alarm.
    /// </summary>
    public static bool HoldsMarks(string id) => LetterMarks.TopicOf(id) is not null;

    private static GroupReport WithOnlyTopics(GroupReport group, Func<string, bool> isShown)
    {
        if (group.Topics.All(lag => isShown(lag.Topic))) return group;
        return group.With([.. group.Topics.Where(lag => isShown(lag.Topic))]);
    }

    private async Task<GroupSnapshot> CollectAsync()
    {
        MetadataImage image = _node.Metadata;
        if (!image.Topics.TryGetValue(TopicNames.ConsumerOffsets, out TopicImage? offsets))
            return new GroupSnapshot([], [], IsIncomplete: false);
        NodeId[] nodes = [.. image.Brokers.Keys];
        GroupList?[] lists = await Task.WhenAll(nodes.Select(async id =>
            id == _node.Id ? await _own.AllAsync().ConfigureAwait(false) : await OfAsync(id).ConfigureAwait(false))).ConfigureAwait(false);
        GroupList[] answered = [.. lists.OfType<GroupList>()];
        int coordinators = answered.Sum(list => list.Coordinators);
        bool isComplete = answered.All(list => list.Groups.Count >= list.Total) && coordinators >= offsets.Partitions.Length;

        // While a coordinator's leadership transfers, two nodes may report its groups.
        GroupReport[] groups =
        [
            .. lists.SelectMany(list => list?.Groups ?? []).DistinctBy(group => group.Id).OrderBy(one => one.Id, StringComparer.Ordinal)
                .Select(group => HoldsMarks(group.Id) ? group.With([]) : group),
        ];
        await Judge.LoadWorstAsync(groups).ConfigureAwait(false);
        Holds holds = await Holds.CollectAsync(_node, Judge.PositionsOf(groups)).ConfigureAwait(false);
        Judge.NoteHolds(groups, holds);
        return new GroupSnapshot(
            groups, [.. nodes.Where((id, i) => lists[i] is null && _node.IsSelfOrReachable(id)).Select(id => id.Value)], !isComplete)
        {
            Holds = holds,
        };
    }

    /// <summary>All groups of another node; null if it does not answer.</summary>
    private async Task<GroupList?> OfAsync(NodeId id)
    {
        List<GroupReport> groups = [];
        string after = "";
        while (true)
        {
            NodeRequest request = new() { About = NodeRequest.Groups, Most = NodeAnswer.RowsMax, After = after };
            if ((await _node.RequestAsync(id, request, RequestTimeout).ConfigureAwait(false)).Answer?.Groups is not { } list) return null;
            groups.AddRange(list.Groups);

            // Groups come and go between two pages, so the total is the number received.
            if (list.Next is null) return list with { Groups = groups, Total = groups.Count };
            after = list.Next;
        }
    }

    /// <summary>All groups at one moment. <c>Silent</c> lists the nodes that are reachable but did not answer.</summary>
    private sealed record GroupSnapshot(IReadOnlyList<GroupReport> Groups, IReadOnlyList<int> Silent, bool IsIncomplete)
    {
        public Holds Holds { get; init; } = Holds.Unknown;
    }
}
