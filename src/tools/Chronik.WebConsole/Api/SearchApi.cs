using System.Buffers;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>Searches records, and exports the results.</summary>
internal static class SearchApi
{
    public const int DefaultRecordLimit = 50;
    public const int RecordsMax = 500;

    private const int FlushBytes = 64 << 10;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="range">The range from the request's body; null if it has none.</param>
    public static Task SearchAsync(ApiCall call, SearchRange? range)
    {
        string topic = call.RequireTopic(AclOperation.Read).Name;
        ExplainedFilter filter = FilterOf(call);
        RecordField[] columns = Columns.Of(filter.Condition, call.QueryText("columns") ?? "");
        RecordViewer viewer = new(FormatOf(call, "key"), FormatOf(call, "value"), isOpened: false) { Columns = columns };
        SearchRequest request = RequestOf(call, topic, range, filter, viewer) with
        {
            IsNewestFirst = call.Choice("order", otherwise: "oldest", "oldest", "newest") == "newest",
            Records = Math.Clamp(call.Number("limit") ?? DefaultRecordLimit, 1, RecordsMax),
        };
        HitMarker marker = new(filter.Condition);
        return RunAsync(call, request, "application/x-ndjson", async (lines, output) =>
        {
            await foreach (SearchLine line in lines)
            {
                using (Utf8JsonWriter json = new(output, Readable))
                    JsonSerializer.Serialize(json, WithDetails(line), ApiJson.Default.SearchLine);
                output.Write("\n"u8);
                if (line.Progress is not null) await output.FlushAsync(call.Context.RequestAborted);
            }
        });

        SearchLine WithDetails(SearchLine line)
        {
            if (line.Progress is not { } progress) return new SearchLine(marker.Mark(line.Record!));
            IReadOnlyList<string>? fields = progress.Ended is null ? null : viewer.Names.All;
            return new SearchLine(Progress: progress with { Columns = [.. columns.Select(one => one.Name)], Fields = fields });
        }
    }

    public static Task ExportAsync(ApiCall call)
    {
        string topic = call.RequireTopic(AclOperation.Read).Name;
        ExplainedFilter filter = FilterOf(call);
        RecordField[] columns = Columns.Of(filter.Condition, call.QueryText("columns") ?? "");
        string format = call.Choice("format", otherwise: "jsonl", "csv", "jsonl");
        RecordExport export =
            format == "csv" ? new CsvExport(FormatOf(call, "key"), FormatOf(call, "value"), columns) : new JsonLinesExport();
        return RunAsync(call, RequestOf(call, topic, range: null, filter, export), export.ContentType, async (lines, output) =>
        {
            call.Context.Response.Headers.ContentDisposition = $"attachment; filename=\"{topic}.{format}\"";
            output.Write(export.Heading);
            long unflushed = 0;
            await foreach (SearchLine line in lines)
            {
                if (line.Progress is { Ended: not null } last && WhatIsMissing(last) is { } why) output.Write(export.Incomplete(why));
                if (line.Record?.Line is not { } bytes) continue;
                output.Write(bytes);
                unflushed += bytes.Length;
                if (unflushed < FlushBytes) continue;
                unflushed = 0;
                await output.FlushAsync(call.Context.RequestAborted);
            }

            await output.FlushAsync(call.Context.RequestAborted);
        });
    }

    public static string FormatOf(ApiCall call, string part) => call.Choice(part, ValueFormats.Auto, ValueFormats.All);

    private static string? WhatIsMissing(SearchProgress last) => last switch
    {
        { Ended: "error" } => $"The export has ended early: {last.Why}",
        { Ended: not "done" } => $"The export has ended at the limit {last.Why}, with {Words.Count(last.Left, "record")} not searched. "
            + "`chronik consume --filter` has no limit.",
        { Unavailable.Count: > 0 } =>
            $"Records are missing: no leader answers for partition {Words.FirstFew(last.Unavailable.Select(one => $"{one}"))}.",
        _ => null,
    };

    private static ExplainedFilter FilterOf(ApiCall call) =>
        new(call.QueryText("filter") ?? "", FormatOf(call, "key"), FormatOf(call, "value"));

    private static SearchRequest RequestOf(ApiCall call, string topic, SearchRange? range, ExplainedFilter filter, IRecordViewer viewer) =>
        new(topic, range?.From ?? call.QueryText("from") ?? "start", range?.To ?? call.QueryText("to") ?? "end",
            call.Number("partition"), filter, viewer);

    private static async Task RunAsync(
        ApiCall call, SearchRequest request, string contentType, Func<IAsyncEnumerable<SearchLine>, PipeWriter, Task> write)
    {
        SearchLimits limits = call.Api.Host.SearchLimits;
        HttpResponse response = call.Context.Response;
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);

        // Only a few searches run at once, so a caller that reads slowly is cut off. The deadline is the search's time limit, plus a margin
        // of a few timeouts for requests to brokers.
        using CancellationTokenSource overdue = new(limits.Time + (4 * call.Timeout));
        using CancellationTokenRegistration abort = overdue.Token.Register(call.Context.Abort);
        RecordSearch search = new(call.Cluster, request with { Schemas = await CallerSchemas.DecoderAsync(call, request.Topic) }, limits);
        await search.PrepareAsync();
        response.ContentType = contentType;
        response.Headers["X-Accel-Buffering"] = "no"; // Tells nginx to pass each line on at once.
        await write(search.RunAsync(), response.BodyWriter);
    }
}
