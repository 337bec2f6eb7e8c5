using Chronik.Clients;
using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;

namespace Chronik.WebConsole;

/// <summary>All routes below /api/v1. Each begins with its audience.</summary>
internal static class ApiV1
{
    public const string Prefix = "/api/v1/";

    private const string Lines = "application/x-ndjson";

    private static readonly ApiParameter Internal = new("internal", "boolean", "true: also the topics that brokers use themselves");
    private static readonly ApiParameter Problems = new("problems", "boolean", "true: only partitions with problems");
    private static readonly ApiParameter GroupId = new("id", "string", "The group's id, if a path cannot hold it. It replaces {group}");

    private static readonly ApiParameter[] Paging =
    [
        new("filter", "string", "Only rows whose name contains this text"),
        new("offset", "integer", "How many rows to skip"),
        new("limit", "integer", $"How many rows to return: {ListQuery.Rows} by default, {ListQuery.RowsMax} at most"),
    ];

    private static readonly ApiParameter[] Formats =
    [
        new("key", "string", $"The format of keys: {string.Join(", ", ValueFormats.All)}. By default, each key's bytes decide"),
        new("value", "string", "The format of values, as for keys"),
    ];

    private static readonly ApiParameter[] Search =
    [
        new("from", "string", $"The start of the range: {Position.Forms}; or a bookmark of an earlier answer. By default start"),
        new("to", "string", "The end of the range, in the same forms. By default end"),
        Order("oldest (the default) or newest: which records come first"),
        new("filter", "string", $"Only matching records: {RecordFilter.Forms}"),
        new("partition", "integer", "Only this partition"),
        new("limit", "integer", $"How many records to return: {RecordsApi.Records} by default, {RecordsApi.RecordsMax} at most"),
        .. Formats,
    ];

    public static IReadOnlyList<ApiRoute> Routes { get; } = [.. OfCluster(), .. OfTopics(), .. OfRecords(), .. OfGroups()];

    private static ApiParameter Order(string orders) => new("order", "string", orders);

    private static ApiRoute[] OfCluster() =>
    [
        new(OperatorsAndClients, "GET", "openapi.json", "This document", call => ApiCall.WriteAsync(call.Context, OpenApi.Document)),
        Get(OperatorsAndClients, "session", "The caller, and its permissions on the cluster",
            ApiJson.Default.SessionAnswer, ClusterApi.SessionAsync),
        Get(Operators, "cluster", "The nodes, counts of partitions with problems, and the work of the last 15 minutes",
            StatusJson.Default.ClusterReport, call => call.Api.View.ClusterAsync()),
        Get(Operators, "nodes", "The nodes",
            ApiJson.Default.IReadOnlyListNodeRow, async call => (await call.Api.View.ClusterAsync()).Nodes),
        Change(KafkaClients, "POST", "nodes/{node}/drain", "Move all replicas of a node to other nodes",
            call => ClusterApi.DrainAsync(call, drains: true)),
        Change(KafkaClients, "DELETE", "nodes/{node}/drain", "Use a drained node again",
            call => ClusterApi.DrainAsync(call, drains: false)),
        Get(Operators, "partitions", "The partitions of all topics", StatusJson.Default.PartitionPage, TopicsApi.AllPartitionsAsync,
            [.. Paging, Order("name (the default), lag or size"), Problems, Internal]),
        Get(KafkaClients, "rights", "The access control list, and the users", ApiJson.Default.RightsPage, SecurityApi.AclsAsync, Paging),
        Get(KafkaClients, "quotas", "The quotas of users, clients and addresses",
            ApiJson.Default.QuotaPage, SecurityApi.QuotasAsync, Paging),
        Get(KafkaClients, "entrances", "The ports of this node, and whom they admit",
            ApiJson.Default.IReadOnlyListEntranceRow, SecurityApi.EndpointsAsync),
    ];

    private static ApiRoute[] OfTopics() =>
    [
        Get(KafkaClients, "topics", "The topics", ApiJson.Default.TopicPage, TopicsApi.ListAsync,
            [.. Paging, Order("name (the default), partitions, records or size"), Internal]),
        Change(KafkaClients, "POST", "topics", "Create a topic", ApiJson.Default.TopicCreation, TopicChangesApi.CreateAsync),
        Get(KafkaClients, "topics/{topic}", "A topic, and the caller's permissions on it",
            ApiJson.Default.TopicAnswer, TopicsApi.DescribeAsync),
        Change(KafkaClients, "DELETE", "topics/{topic}", "Delete a topic with its records", TopicChangesApi.DeleteAsync),
        Get(KafkaClients, "topics/{topic}/partitions", "The partitions of a topic",
            StatusJson.Default.PartitionPage, TopicsApi.PartitionsAsync, [.. Paging, Problems]),
        Change(KafkaClients, "POST", "topics/{topic}/partitions", "Add partitions", ApiJson.Default.TopicGrowth, TopicChangesApi.GrowAsync),
        Get(KafkaClients, "topics/{topic}/settings", "The settings of a topic",
            ApiJson.Default.IReadOnlyListSettingRow, TopicsApi.SettingsAsync),
        Change(KafkaClients, "PATCH", "topics/{topic}/settings", "Change settings. Null gives a setting its default",
            ApiJson.Default.DictionaryStringString, TopicChangesApi.AlterAsync),
    ];

    private static ApiRoute[] OfRecords() =>
    [
        new(KafkaClients, "GET", "topics/{topic}/records",
            "Search records. Each line has a record or the progress; the last one says why it ended",
            call => RecordsApi.SearchAsync(call, range: null))
        {
            Parameters = Search,
            Answer = ApiJson.Default.SearchLine,
            ContentType = Lines,
        },
        new(KafkaClients, "POST", "topics/{topic}/search",
            "The same search, with the range in the body: bookmarks of many partitions are long",
            async call => await RecordsApi.SearchAsync(call, await call.ReadAsync(ApiJson.Default.SearchRange)))
        {
            Parameters = Search,
            Body = ApiJson.Default.SearchRange,
            Answer = ApiJson.Default.SearchLine,
            ContentType = Lines,
        },
        Change(KafkaClients, "POST", "topics/{topic}/records", "Write a record. The body is an object as `chronik produce --json` reads it",
            ApiJson.Default.JsonElement, RecordsApi.WriteAsync, new ApiParameter("partition", "integer", "By default the key decides")),
        Change(KafkaClients, "DELETE", "topics/{topic}/records", "Delete all records of a topic", TopicChangesApi.EmptyAsync),
        Get(KafkaClients, "topics/{topic}/records/{partition}/{offset}", "One record, with up to 64 KiB of its key and its value",
            ApiJson.Default.ShownRecord, RecordsApi.OneAsync, Formats),
        new(KafkaClients, "GET", "topics/{topic}/records/{partition}/{offset}/{part}",
            "Download a record's key or value, or the whole record as `chronik consume --json` prints it", RecordsApi.DownloadAsync)
        {
            ContentType = "application/octet-stream",
        },
    ];

    private static ApiRoute[] OfGroups() =>
    [
        Get(OperatorsAndClients, "groups", "The groups with their lag", StatusJson.Default.GroupPage, GroupsApi.ListAsync,
            [.. Paging, Order("name (the default) or lag"),
                new("topic", "string", "Only groups that read this topic, with their lag there")]),
        Get(KafkaClients, "groups/{group}", "A group: members, a page of its partitions, its lag over time, and why it is behind",
            ApiJson.Default.GroupAnswer, GroupsApi.DescribeAsync, [.. Paging, Order("name (the default) or lag"), GroupId]),
        Change(KafkaClients, "POST", "groups/{group}/reset", "Change the offsets of a group without members", ApiJson.Default.OffsetReset,
            GroupsApi.ResetAsync, GroupId),
    ];
}
