using Chronik.Clients;
using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;
using static Chronik.WebConsole.ApiV1;

namespace Chronik.WebConsole;

/// <summary>The routes of <see cref="ApiV1"/> that read and write records.</summary>
internal static class RecordRoutes
{
    private const string Lines = "application/x-ndjson";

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

    public static ApiRoute[] Create() =>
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
}
