using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;

namespace Chronik.WebConsole;

/// <summary>All routes below /api/v1. Each begins with its audience.</summary>
internal static class ApiV1
{
    public const string Prefix = "/api/v1/";

    private static readonly ApiParameter Internal = new("internal", "boolean", "true: also the topics that brokers use themselves");
    private static readonly ApiParameter Problems = new("problems", "boolean", "true: only partitions with problems");

    public static readonly ApiParameter[] Paging =
    [
        new("filter", "string", "Only rows whose name contains this text"),
        new("offset", "integer", "How many rows to skip"),
        new("limit", "integer", $"How many rows to return: {ListQuery.Rows} by default, {ListQuery.RowsMax} at most"),
    ];

    public static IReadOnlyList<ApiRoute> Routes { get; } =
        [.. OfCluster(), .. AccessRoutes.Create(), .. OfTopics(), .. RecordRoutes.Create(), .. GroupRoutes.Create(),
            KeysApi.Route(), .. QueuesApi.Routes(), .. LettersApi.Routes(), .. SchemasApi.Routes(), ClientsApi.Route()];

    public static ApiParameter Order(string orders) => new("order", "string", orders);

    private static ApiRoute[] OfCluster() =>
    [
        new(OperatorsAndClients, "GET", "openapi.json", "The OpenAPI document",
            call => ApiCall.WriteAsync(call.Context, OpenApi.Document)),
        Get(OperatorsAndClients, "session", "The caller, and its permissions on the cluster",
            ApiJson.Default.SessionAnswer, ClusterApi.SessionAsync),
        Report("cluster", "The nodes, counts of partitions with problems, and the work of the last 15 minutes",
            StatusJson.Default.ClusterReport, call => call.Api.View.ClusterAsync()),
        Get(OperatorsAndClients, "failures", "The list of problems: of nodes, partitions, the backup, groups, schedules and queues",
            ApiJson.Default.FailureReport, call => call.Api.Failures.ReportAsync(call.Caller)),
        Report("nodes", "The nodes", ApiJson.Default.IReadOnlyListNodeRow, async call => (await call.Api.View.ClusterAsync()).Nodes),
        Change(KafkaClients, "POST", "nodes/{node}/drain", "Move all replicas of a node to other nodes",
            call => ClusterApi.DrainAsync(call, drains: true)),
        Change(KafkaClients, "DELETE", "nodes/{node}/drain", "Use a drained node again",
            call => ClusterApi.DrainAsync(call, drains: false)),
        Get(Operators, "partitions", "The partitions of all topics", StatusJson.Default.PartitionPage, TopicsApi.AllPartitionsAsync,
            [.. Paging, Order("name (the default), state, lag, size, traffic, bytes-in or bytes-out"), Problems, Internal]),
    ];

    private static ApiRoute[] OfTopics() =>
    [
        Get(KafkaClients, "topics", "The topics", ApiJson.Default.TopicPage, TopicsApi.ListAsync,
            [.. Paging, Order("name (the default), partitions, records, size, traffic, bytes-in or bytes-out"), Internal]),
        Change(KafkaClients, "POST", "topics", "Create a topic", ApiJson.Default.TopicCreation, TopicChangesApi.CreateAsync),
        Get(KafkaClients, "topics/{topic}", "A topic, and the caller's permissions on it",
            ApiJson.Default.TopicAnswer, TopicsApi.DescribeAsync),
        Change(KafkaClients, "DELETE", "topics/{topic}", "Delete a topic with its records", TopicChangesApi.DeleteAsync),
        Get(KafkaClients, "topics/{topic}/partitions", "The partitions of a topic",
            StatusJson.Default.PartitionPage, TopicsApi.PartitionsAsync,
            [.. Paging, Order("name (the default), state, lag, size, traffic, bytes-in or bytes-out"), Problems]),
        Change(KafkaClients, "POST", "topics/{topic}/partitions", "Add partitions", ApiJson.Default.TopicGrowth, TopicChangesApi.GrowAsync),
        Get(KafkaClients, "topics/{topic}/settings", "The settings of a topic",
            ApiJson.Default.IReadOnlyListSettingRow, TopicsApi.SettingsAsync),
        Change(KafkaClients, "PATCH", "topics/{topic}/settings", "Change settings. Null gives a setting its default",
            ApiJson.Default.DictionaryStringString, TopicChangesApi.AlterAsync),
    ];
}
