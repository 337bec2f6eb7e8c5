using Chronik.Admin;
using static Chronik.Http.HttpAudience;
using static Chronik.WebConsole.ApiRoute;
using static Chronik.WebConsole.ApiV1;

namespace Chronik.WebConsole;

/// <summary>The routes of <see cref="ApiV1"/> that read and write records.</summary>
internal static class RecordRoutes
{
    private const string Lines = "application/x-ndjson";

    /// <summary>They are also options of <c>chronik produce</c>.</summary>
    public static readonly ApiParameter[] Encoding =
    [
        new("value-schema", "string", "Write the value's JSON with this version of the subject TOPIC-value: latest, or a number"),
        new("value-message", "string", "For Protobuf: another message than the schema's first"),
        new("key-schema", "string", "The same for the key, with the subject TOPIC-key"),
        new("key-message", "string", "The Protobuf message of the key"),
    ];

    private static readonly ApiParameter[] Formats =
    [
        new("key", "string", $"The format of keys: {string.Join(", ", ValueFormats.All)}. By default, each key's bytes decide"),
        new("value", "string", "The format of values, as for keys"),
    ];

    private static readonly ApiParameter[] Results =
    [
        new("from", "string", $"The start of the range: {Position.Forms}; or a bookmark of an earlier answer. By default start"),
        new("to", "string", "The end of the range, in the same forms. By default end"),
        new("filter", "string", $"Only matching records: {RecordFilter.Forms}"),
        new("partition", "integer", "Only this partition"),
        new("columns", "string", $"Up to {Columns.ChosenMax} fields to show beside those of the filter, such as total,header.source"),
        .. Formats,
    ];

    private static readonly ApiParameter[] Search =
    [
        .. Results,
        Order("oldest (the default) or newest: which records come first"),
        new("limit", "integer", $"How many records to return: {SearchApi.DefaultRecordLimit} by default, {SearchApi.RecordsMax} at most"),
    ];

    public static ApiRoute[] Create() =>
    [
        new(KafkaClients, "GET", "topics/{topic}/records",
            "Search records. Each line has a record or the progress; the last one says why it ended",
            call => SearchApi.SearchAsync(call, range: null))
        {
            Parameters = Search,
            Answer = ApiJson.Default.SearchLine,
            ContentType = Lines,
        },
        new(KafkaClients, "POST", "topics/{topic}/search",
            "The same search, with the range in the body: bookmarks of many partitions are long",
            async call => await SearchApi.SearchAsync(call, await call.ReadAsync(ApiJson.Default.SearchRange)))
        {
            Parameters = Search,
            Body = ApiJson.Default.SearchRange,
            Answer = ApiJson.Default.SearchLine,
            ContentType = Lines,
        },
        new(KafkaClients, "GET", "topics/{topic}/export",
            "Download all results of a search, oldest first and not cut. If records are missing, the last line says so: it begins with "
            + "INCOMPLETE in CSV, and has the field incomplete in JSON lines", SearchApi.ExportAsync)
        {
            Parameters = [.. Results, new("format", "string", "jsonl (the default), as `chronik produce --json` reads it; or csv")],
            ContentType = Lines,
        },
        Change(KafkaClients, "POST", "topics/{topic}/records", "Write a record. The body is an object as `chronik produce --json` reads it",
            ApiJson.Default.JsonElement, RecordsApi.WriteAsync,
            [new("partition", "integer", "By default the key decides"), DeliverAt.Parameter, .. Encoding]),
        Change(KafkaClients, "DELETE", "topics/{topic}/records", "Delete all records of a topic", TopicChangesApi.EmptyAsync),
        Get(KafkaClients, "topics/{topic}/records/{partition}/{offset}", "One record, with up to 64 KiB of its key and its value",
            ApiJson.Default.ShownRecord, RecordsApi.ReadRecordAsync,
            [.. Formats, new("filter", "string", "Marks the hits of this filter")]),
        new(KafkaClients, "GET", "topics/{topic}/records/{partition}/{offset}/{part}",
            "Download a record's key or value, or the whole record as `chronik consume --json` prints it", RecordsApi.DownloadAsync)
        {
            ContentType = "application/octet-stream",
        },
    ];
}
