using Chronik.Admin;
using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Client;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Lists and describes topics from this node's metadata. Leaders are asked only about the rows that are shown.</summary>
internal static class TopicsApi
{
    private const int BusiestShown = 5;

    private static readonly string[] RateOrders = ["traffic", "bytes-in", "bytes-out"];

    public static async Task<TopicPage> ListAsync(ApiCall call)
    {
        ListQuery query = call.List;
        string order = call.Choice("order", otherwise: "name", "name", "partitions", "records", "size", "traffic", "bytes-in", "bytes-out");
        if (order is "size" or "bytes-in" or "bytes-out") call.Require(AclOperation.Describe, AclResource.Cluster);
        Task<ClusterTraffic?> traffic = TrafficAsync(call);
        bool withInternal = call.Flag("internal");
        TopicImage[] seen =
            [.. call.Metadata.Topics.Values.Where(topic => query.Matches(topic.Name) && call.Caller.SeesTopic(topic.Name))];
        TopicImage[] shown = [.. seen.Where(topic => withInternal || !TopicNames.IsInternal(topic.Name))];
        Dictionary<string, LogFigures?[]>? logs = order is "records" or "size" or "traffic" ? await call.Api.AllLogs.GetAsync() : null;
        ClusterTraffic? ranking = order is "bytes-in" or "bytes-out" ? await traffic : null;

        // A topic without a leader has no figures. It comes first, so that it does not drop out of a short list.
        IReadOnlyList<TopicImage> page = query.PageOf(shown.OrderByDescending(topic => order switch
        {
            "partitions" => topic.Partitions.Length,
            "records" => RecordsOf(logs!.GetValueOrDefault(topic.Name)) ?? double.MaxValue,
            "size" => logs!.GetValueOrDefault(topic.Name).Sum(log => log.Size) ?? double.MaxValue,
            "traffic" => call.Api.View.Traffic.RecordsPerSecond(topic.Id, logs!.GetValueOrDefault(topic.Name)) ?? double.MaxValue,
            "bytes-in" => ranking!.Of(topic)?.BytesIn ?? double.MaxValue,
            "bytes-out" => ranking!.Of(topic)?.BytesOut ?? double.MaxValue,
            _ => TopicNames.IsInternal(topic.Name) ? 0 : 1, // By name, with the internal topics last.
        }).ThenBy(topic => topic.Name, StringComparer.Ordinal));
        logs ??= await ClusterLogs.CollectAsync(call.Api.Node, [.. page.Select(topic => topic.Name)]);
        SeenFailures failures = await call.Api.Failures.RecentAsync(call.Caller);
        ClusterTraffic? rates = await traffic;
        return new TopicPage(
            shown.Length, query.Offset, [.. page.Select(one => Summarize(call, one, logs, failures, rates))], seen.Length - shown.Length,
            MayCreate(call) ? DefaultsOf(call) : null);
    }

    /// <summary>Whether the caller may create at least some topics.</summary>
    public static bool MayCreate(ApiCall call) => call.May(AclOperation.Create, AclResource.Cluster)
        || call.Caller.Access!.AllowsAny(call.Caller.Client, AclOperation.Create, AclResourceType.Topic);

    public static async Task<TopicAnswer> DescribeAsync(ApiCall call)
    {
        TopicImage topic = call.RequireTopic(AclOperation.Describe);
        string? target = QueueSettings.ScheduleTargetOf(topic);
        return new TopicAnswer(await SummarizeAsync(call, topic), call.OperationsOn(AclResource.Topic(topic.Name)))
        {
            KeyIndex = topic.Configs.GetValueOrDefault(TopicConfigs.KeyIndex, "off"),
            ScheduleTarget = target is null || call.Caller.SeesTopic(target) ? target : HiddenTopics.Placeholder,
            TakesDeadLetters = DeadLetterConfigs.Consents(topic),
        };
    }

    public static async Task<TopicSummary> SummarizeAsync(ApiCall call, TopicImage topic)
    {
        Task<ClusterTraffic?> traffic = TrafficAsync(call);
        Dictionary<string, LogFigures?[]> logs = await ClusterLogs.CollectAsync(call.Api.Node, [topic.Name]);
        return Summarize(call, topic, logs, await call.Api.Failures.RecentAsync(call.Caller), await traffic);
    }

    public static Task<IReadOnlyList<SettingRow>> SettingsAsync(ApiCall call) =>
        TopicSettings.ReadAsync(call.Cluster, call.RequireTopic(AclOperation.DescribeConfigs).Name, explains: true);

    public static Task<PartitionPage> AllPartitionsAsync(ApiCall call) => PartitionsAsync(
        call, call.List with { Order = call.Choice("order", otherwise: "name", ["name", "state", "lag", "size", .. RateOrders]) },
        call.Flag("internal"), call.Caller.SeesTopic);

    /// <summary>Without Describe on the cluster, sizes are -1, and followers and rates are left out.</summary>
    public static async Task<PartitionPage> PartitionsAsync(ApiCall call)
    {
        string topic = call.RequireTopic(AclOperation.Describe).Name;
        PartitionPage page = await PartitionsAsync(call, call.List, withInternal: true, name => name == topic);
        return SeesSizes(call) ? page : page with
        {
            Rows = [.. page.Rows.Select(row => row with { Led = row.Led is { } led ? led with { Size = -1, Followers = [] } : null })],
        };
    }

    private static async Task<PartitionPage> PartitionsAsync(ApiCall call, ListQuery query, bool withInternal, Func<string, bool> ofTopic)
    {
        Task<ClusterTraffic?> asked = TrafficAsync(call);
        ClusterTraffic? ranking = null;
        if (RateOrders.Contains(query.Order))
        {
            call.Require(AclOperation.Describe, AclResource.Cluster);
            ranking = await asked;
        }

        PartitionPage page =
            await call.Api.View.PartitionsAsync(query, call.Flag("problems"), withInternal, ofTopic, ranking is null ? null : RateOf);
        if (await asked is not { } traffic) return page;
        MetadataImage image = call.Metadata;
        return page with { Rows = [.. page.Rows.Select(WithRates)], Busiest = [.. traffic.Busiest(image, IsListed).Take(BusiestShown)] };

        double RateOf(TopicImage topic, int partition) => (query.Order, ranking!.Of(topic, partition)) switch
        {
            (_, null) => double.MaxValue, // Unknown rates come first, as in the list of topics.
            ("bytes-in", { } rates) => rates.BytesIn,
            ("bytes-out", { } rates) => rates.BytesOut,
            (_, { } rates) => rates.RecordsIn,
        };

        PartitionRow WithRates(PartitionRow row) => image.Topics.TryGetValue(row.Topic, out TopicImage? topic)
            ? row with { PerSecond = traffic.Of(topic, row.Partition), IsHot = traffic.IsHot(topic, row.Partition) }
            : row;

        bool IsListed(string topic, int partition) =>
            (withInternal || !TopicNames.IsInternal(topic)) && query.Matches($"{topic}-{partition}") && ofTopic(topic);
    }

    /// <summary>Null for a caller who may not see sizes. Start it early, so that a silent node delays an answer only once.</summary>
    private static async Task<ClusterTraffic?> TrafficAsync(ApiCall call) => SeesSizes(call) ? await call.Api.Traffic.GetAsync() : null;

    private static TopicSummary Summarize(
        ApiCall call, TopicImage topic, Dictionary<string, LogFigures?[]> logs, SeenFailures failures, ClusterTraffic? traffic)
    {
        LogFigures?[]? own = logs.GetValueOrDefault(topic.Name);
        (PartitionProblem trouble, int troubled, bool isStarting) = call.Api.View.States.TroubleOf(call.Metadata, topic);
        return new TopicSummary(
            topic.Name, topic.Partitions.Length, topic.Partitions[0].Target.Length, RecordsOf(own),
            SeesSizes(call) ? own.Sum(log => log.Size) : null, trouble, trouble == PartitionProblem.None ? 0 : troubled,
            TopicNames.IsInternal(topic.Name))
        {
            IsStarting = isStarting,
            IsSchedule = QueueSettings.ScheduleTargetOf(topic) is not null,
            Failures = failures.OfTopic(topic.Name),
            RecordsPerSecond = call.Api.View.Traffic.RecordsPerSecond(topic.Id, own),
            PerSecond = traffic?.Of(topic),
        };
    }

    private static TopicDefaults DefaultsOf(ApiCall call)
    {
        ChronikNode node = call.Api.Node;

        // The defaults are the settings of a made-up topic that sets nothing itself.
        TopicImage plain = new() { Name = "", Id = default, Partitions = [new PartitionImage([node.Id])] };
        TopicConfig? config = call.May(AclOperation.DescribeConfigs, AclResource.Cluster)
            ? TopicConfigs.Parse(node.Metadata, plain, node.Id, node.Settings)
            : null;
        return new TopicDefaults(
            Number("num.partitions"), Number("default.replication.factor"), config?.RetentionMs, config?.RetentionBytes);

        int Number(string key) => BrokerConfigs.IntValue(node.Metadata, node.Id, node.Settings, key);
    }

    private static long? RecordsOf(LogFigures?[]? logs) => logs.Sum(log => log.End - log.Start);

    private static bool SeesSizes(ApiCall call) => call.May(AclOperation.Describe, AclResource.Cluster);
}
