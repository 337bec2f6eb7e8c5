using Chronik.Admin;
using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// The data of the console, as this node knows it: the metadata, the announcements of leaders, and the answers of other nodes about
/// themselves. Also asks the nodes while the console is not open, so that it can show the past of a lost node.
/// </summary>
internal sealed class ClusterView : IDisposable
{
    private const int RisksShown = 6;

    private static readonly TimeSpan ReportAge = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(Samples.StepSeconds);

    private readonly ChronikNode _node;
    private readonly ClusterSamples _samples;
    private readonly NodesWithoutWrites _unusedNodes;
    private readonly PeriodicTimer _watchTimer = new(WatchInterval);
    private CachedValue<ClusterReport>? _report;
    private NodeGroups? _ownGroups;
    private ClusterGroups? _groups;
    private volatile bool _hasAskedForHistory;

    /// <param name="samples">Keeps the samples of all nodes.</param>
    public ClusterView(ChronikNode node, ClusterSamples samples)
    {
        _node = node;
        _samples = samples;
        States = new PartitionStates(node);
        _unusedNodes = new NodesWithoutWrites(() => ClusterLogs.CollectAsync(node, topics: null), LeaderOf, TimeProvider.System);
        _ = WatchAsync();
    }

    public PartitionStates States { get; }

    public TopicTraffic Traffic { get; } = new();

    /// <summary>The groups that this node coordinates. Created on first use.</summary>
    public NodeGroups OwnGroups => LazyInitializer.EnsureInitialized(ref _ownGroups, () => new NodeGroups(_node));

    /// <summary>The groups of all nodes. Created on first use.</summary>
    public ClusterGroups Groups => LazyInitializer.EnsureInitialized(ref _groups, () => new ClusterGroups(_node, OwnGroups));

    public void Dispose() => _watchTimer.Dispose();

    /// <summary>The cluster and its nodes. Collected at most every 2 s, however many browsers ask.</summary>
    public Task<ClusterReport> ClusterAsync() =>
        LazyInitializer.EnsureInitialized(ref _report, () => new(CollectAsync, ReportAge)).GetAsync();

    /// <summary>The console has changed the cluster: the next report shows that.</summary>
    public void InvalidateReport() => _report?.Forget();

    /// <summary>Returns one page of the partitions, filtered and sorted.</summary>
    /// <param name="query">The filter is a part of topic-number. The order is state, lag or size; anything else sorts by name.</param>
    /// <param name="onlyProblems">True for only the partitions with problems, if they are sorted by name or state.</param>
    /// <param name="withInternal">Whether to include internal topics. Their partitions with problems are always included.</param>
    /// <param name="ofTopic">Chooses topics by their names.</param>
    /// <param name="rateOf">If given, the partitions are sorted by it, the highest first.</param>
    public async Task<PartitionPage> PartitionsAsync(
        ListQuery query, bool onlyProblems, bool withInternal, Func<string, bool> ofTopic, Func<TopicImage, int, double>? rateOf = null)
    {
        MetadataImage image = _node.Metadata;
        bool isRanked = query.Order is "lag" or "size";
        bool filtersProblems = !isRanked && onlyProblems;
        List<(TopicImage Topic, int Partition)> all = [.. MatchingPartitions(image, query.Filter, ofTopic)];
        List<(TopicImage Topic, int Partition)> shown =
            withInternal || filtersProblems ? all : all.FindAll(one => !TopicNames.IsInternal(one.Topic.Name));
        if (query.Order == "state") shown = [.. shown.OrderByDescending(one => States.AlarmOf(image, one.Topic, one.Partition))];
        if (rateOf is not null) shown = [.. shown.OrderByDescending(one => rateOf(one.Topic, one.Partition))];
        PartitionPage page = isRanked
            ? await PageByLagOrSizeAsync(image, shown, query).ConfigureAwait(false)
            : await PageInOrderAsync(image, shown, filtersProblems, query.Offset, query.Limit).ConfigureAwait(false);
        return page with { Hidden = all.Count - shown.Count };
    }

    private async Task WatchAsync()
    {
        while (await _watchTimer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            try
            {
                States.SampleMetadata();
                List<int> due = _samples.ChoosePeersToAsk(_node.Metadata.Brokers.Keys.Where(IsReachablePeer).Select(id => id.Value));
                await AskNodesAsync([_node.Id, .. due.Select(id => new NodeId(id))]).ConfigureAwait(false);
            }
            catch (Exception)
            {
                // The node is stopping, or the next round shows the problem.
            }
        }
    }

    private int LeaderOf(string topic, int partition) =>
        _node.Metadata.Topics.TryGetValue(topic, out TopicImage? known) ? _node.Locate(known.Id, partition)?.Leader.Value ?? -1 : -1;

    private bool IsReachablePeer(NodeId id) => id != _node.Id && _node.IsSelfOrReachable(id);

    /// <summary>
    /// Asks nodes about themselves. Once, also asks the first other node that answers for the samples from before this node started.
    /// </summary>
    private async Task<NodeReply[]> AskNodesAsync(IEnumerable<NodeId> nodes)
    {
        NodeReply[] answers = await _node.RequestAllAsync(
            nodes,
            id => new NodeRequest { About = NodeRequest.Self, Newest = _samples.MissingSampleCount(id.Value) }).ConfigureAwait(false);

        foreach ((NodeId id, NodeAnswer? answer, _) in answers)
            if (answer?.Self is { } self) _samples.AddSamples(id.Value, self.Clock, self.Samples);
        NodeReply peer = answers.FirstOrDefault(one => one.Node != _node.Id && one.Answer?.Self is not null);
        if (!_hasAskedForHistory && peer.Answer is not null)
        {
            _hasAskedForHistory = true;
            NodeRequest request = new() { About = NodeRequest.Heard };
            (_, NodeAnswer? answer, _) = await _node.RequestAsync(peer.Node, request).ConfigureAwait(false);
            if (answer?.Heard is { } history) _samples.AddSamples(peer.Node.Value, history);
        }

        return answers;
    }

    private async Task<ClusterReport> CollectAsync()
    {
        MetadataImage image = _node.Metadata;
        NodeReply[] answers = await AskNodesAsync(image.Brokers.Keys).ConfigureAwait(false);
        await _node.WaitForLeasesAsync().ConfigureAwait(false); // Otherwise a short pause would show as an outage.
        Dictionary<NodeId, NodeReply> byNode = answers.ToDictionary(one => one.Node);
        IEnumerable<BrokerImage> brokers = image.Brokers.Values.OrderBy(broker => broker.Id.Value);
        PartitionTally tally = new(_node, image, States);
        IReadOnlyList<TopicRisk> risks = new TopicRisks(image, _node.Settings).All();
        ClusterReport report = new()
        {
            ClusterId = _node.ClusterId,
            Self = _node.Id.Value,
            Controller = _node.Controller.Value,
            Level = image.Level,
            Partitions = tally.Problems,
            Moves = tally.Moves,
            Nodes =
            [
                .. brokers.Select(broker => Row(broker, byNode) with
                {
                    Use = UseOf(broker),
                    Unfit = _node.Operator.Unfit.Describe(image, broker),
                    Leads = tally.LeaderCountOf(broker.Id),
                    Holds = image.ReplicaCounts.GetValueOrDefault(broker.Id),
                }),
            ],
            AtRisk = [.. risks.Take(RisksShown)],
            AtRiskCount = risks.Count,
            Backup = _node.Backup.CombineStatuses(answers.Select(one => one.Answer?.Self?.Backup)),
            Samples = _samples.CombinedSeries(),
        };
        IReadOnlyList<Problem> unused = await _unusedNodes.FindAsync(report.Nodes, _samples.HasWrites).ConfigureAwait(false);
        return report with { Problems = [.. ClusterProblems.Of(report), .. unused] };
    }

    private static string? UseOf(BrokerImage broker) => broker switch
    {
        { IsStandby: true } => "standby",
        { IsLeaving: true } => "leaving",
        { IsDraining: true } => "draining",
        _ => null,
    };

    private static string? NoteOn(BrokerImage broker) => broker switch
    {
        { IsStandby: true } => "standby: it has a copy of every partition",
        { IsDraining: true } => "draining: its replicas move to others",
        _ => null,
    };

    private NodeRow Row(BrokerImage broker, Dictionary<NodeId, NodeReply> answers)
    {
        string address = broker.Endpoints.Length == 0 ? "" : $"{broker.Endpoints[0].Host}:{broker.Endpoints[0].Port}";
        (NodeId _, NodeAnswer? answer, string? why) = answers.GetValueOrDefault(broker.Id);
        long? heardAt = _samples.HeardAt(broker.Id.Value);
        if (answer?.Self is { } report)
            return new NodeRow(broker.Id.Value, address, broker.Place, "up", NoteOn(broker), heardAt, States.WithoutFalseAlarm(report));
        return _node.IsSelfOrReachable(broker.Id)
            ? new NodeRow(broker.Id.Value, address, broker.Place, "silent", $"does not answer: {why}", heardAt, Report: null)
            : new NodeRow(broker.Id.Value, address, broker.Place, "down", "cannot be reached", heardAt, Report: null);
    }

    private async Task<PartitionPage> PageInOrderAsync(
        MetadataImage image, IEnumerable<(TopicImage Topic, int Partition)> all, bool onlyProblems, int offset, int limit)
    {
        int total = 0;
        List<PartitionRow> rows = new();
        foreach ((TopicImage? topic, int partition) in all)
        {
            if (onlyProblems && States.ProblemOf(image, topic, partition) == PartitionProblem.None) continue;
            bool isOnPage = total >= offset && rows.Count < limit;
            total++;
            if (isOnPage && Row(image, topic, partition, led: null) is { } row) rows.Add(row);
        }

        // Asks the leaders only about the partitions that are shown.
        IEnumerable<IGrouping<int, PartitionKey>> keys = rows.Where(row => row.Leader >= 0)
            .GroupBy(row => row.Leader, row => new PartitionKey(image.Topics[row.Topic].Id.Value, row.Partition));
        NodeReply[] answers = await Task.WhenAll(keys.Select(ofLeader =>
        {
            NodeRequest request = new() { About = NodeRequest.Partitions, Keys = [.. ofLeader], Most = ListQuery.RowsMax };
            return _node.RequestAsync(new NodeId(ofLeader.Key), request);
        })).ConfigureAwait(false);
        ILookup<(string Name, int Partition), LedReport> led =
            answers.SelectMany(one => one.Answer?.Partitions ?? []).ToLookup(one => (one.Name, one.Partition));
        return new PartitionPage(
            total, offset, [.. rows.Select(row => row with { Led = led[(row.Topic, row.Partition)].FirstOrDefault() })], Hidden: 0);
    }

    /// <summary>
    /// Merges the top partitions of each leader. The leaders also rank partitions that this list hides. So each leader is asked for the
    /// rows up to the end of the page, plus the number of hidden partitions.
    /// </summary>
    private async Task<PartitionPage> PageByLagOrSizeAsync(
        MetadataImage image, List<(TopicImage Topic, int Partition)> shown, ListQuery query)
    {
        int all = MatchingPartitions(image, query.Filter, ofTopic: null).Count();
        HashSet<string> names = shown.Select(one => one.Topic.Name).ToHashSet();
        NodeRequest request = new()
        {
            About = NodeRequest.Partitions,
            Order = query.Order,
            Filter = query.Filter,
            Most = (int)Math.Min((long)query.Offset + query.Limit + all - shown.Count, NodeAnswer.RowsMax),
        };
        NodeReply[] answers = await _node.RequestAllAsync(_node.Metadata.Brokers.Keys, _ => request).ConfigureAwait(false);
        List<LedReport> ranked = answers.SelectMany(one => one.Answer?.Partitions ?? []).Where(led => names.Contains(led.Name))
            .OrderByDescending(led => query.Order == "lag" ? led.Lag : led.Size)
            .ThenBy(led => led.Name, StringComparer.Ordinal).ThenBy(led => led.Partition).ToList();
        IEnumerable<PartitionRow> rows = query.PageOf(ranked)
            .Select(led => Row(image, image.Topics[led.Name], led.Partition, led)).OfType<PartitionRow>();
        return new PartitionPage(Math.Min(shown.Count, NodeAnswer.RowsMax), query.Offset, [.. rows], Hidden: 0);
    }

    private static IEnumerable<(TopicImage Topic, int Partition)> MatchingPartitions(
        MetadataImage image, string filter, Func<string, bool>? ofTopic)
    {
        // Internal topics come last.
        IOrderedEnumerable<TopicImage> topics = image.Topics.Values.Where(topic => ofTopic is null || ofTopic(topic.Name))
            .OrderBy(topic => TopicNames.IsInternal(topic.Name)).ThenBy(topic => topic.Name, StringComparer.Ordinal);
        foreach (TopicImage topic in topics)
        {
            for (int n = 0; n < topic.Partitions.Length; n++)
            {
                if (filter.Length == 0 || $"{topic.Name}-{n}".Contains(filter, StringComparison.OrdinalIgnoreCase)) yield return (topic, n);
            }
        }
    }

    private PartitionRow? Row(MetadataImage image, TopicImage topic, int partition, LedReport? led)
    {
        if (_node.Locate(topic.Id, partition) is not { } location) return null;
        PartitionHealth health = States.HealthOf(image, topic, partition);
        return new PartitionRow
        {
            Topic = topic.Name,
            Partition = partition,
            Leader = location.Leader.Value,
            Epoch = location.Epoch.Value,
            Replicas = [.. location.Replicas.Select(id => id.Value)],
            Isr = [.. location.Isr.Select(id => id.Value)],
            Trouble = health.Problem,
            IsStarting = States.IsStarting(topic, partition, health.Problem),
            Why = health.Why,
            Led = led,
        };
    }
}
