using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Searches, shows, downloads and writes records.</summary>
internal static class RecordsApi
{
    public const int Records = 50;
    public const int RecordsMax = 500;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private delegate T Reader<T>(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable);

    /// <param name="range">The range from the request's body; null if it has none.</param>
    public static async Task SearchAsync(ApiCall call, SearchRange? range)
    {
        SearchRequest request = RequestOf(call, range);
        SearchLimits limits = call.Api.Host.SearchLimits;
        HttpResponse response = call.Context.Response;
        using IDisposable slot = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);

        // A caller that reads slowly must not keep the slot.
        using CancellationTokenSource overdue = new(limits.Time + (4 * call.Timeout));
        using CancellationTokenRegistration abort = overdue.Token.Register(call.Context.Abort);
        RecordSearch search = new(call.Cluster, request, limits);
        await search.PrepareAsync();
        response.ContentType = "application/x-ndjson";
        response.Headers["X-Accel-Buffering"] = "no"; // Tells nginx to pass each line on at once.
        await foreach (SearchLine line in search.RunAsync())
        {
            using (Utf8JsonWriter json = new(response.BodyWriter, Readable))
                JsonSerializer.Serialize(json, line, ApiJson.Default.SearchLine);
            response.BodyWriter.Write("\n"u8);
            if (line.Progress is not null) await response.BodyWriter.FlushAsync(call.Context.RequestAborted);
        }
    }

    public static Task<ShownRecord> OneAsync(ApiCall call) => FindAsync(call, ViewerOf(call, isOpened: true).Show);

    public static async Task DownloadAsync(ApiCall call)
    {
        string part = call["part"];
        if (part is not ("key" or "value" or "record")) throw ApiException.BadRequest($"{part}: must be one of key, value, record");
        ArrayBufferWriter<byte> bytes = await FindAsync(call, (int partition, in RecordBatchView _, in RecordView record, bool _, long _) =>
        {
            ArrayBufferWriter<byte> copy = new();
            if (part == "record") RecordJson.Write(copy, partition, record);
            else copy.Write(part == "key" ? record.Key : record.Value);
            return copy;
        });

        // As a page of this node, a record with HTML could run scripts. So browsers may only save it.
        HttpResponse response = call.Context.Response;
        string name = $"{call["topic"]}-{call["partition"]}-{call["offset"]}.{(part == "record" ? "json" : part)}";
        response.ContentType = "application/octet-stream";
        response.Headers.ContentDisposition = $"attachment; filename=\"{name}\"";
        response.ContentLength = bytes.WrittenCount;
        await response.Body.WriteAsync(bytes.WrittenMemory, call.Context.RequestAborted);
    }

    public static async Task<Change> WriteAsync(ApiCall call, JsonElement body)
    {
        TopicImage image = call.Topic(AclOperation.Write);
        if (TopicNames.IsInternal(image.Name))
            throw ApiException.BadRequest($"{image.Name} belongs to the brokers: clients cannot write to it");
        NewRecord record = Read(body);
        MetadataResponse.MetadataResponseTopic topic = await call.Cluster.TopicAsync(image.Name);
        int? named = call.Number("partition");
        int? partition = null;
        if (named is { } one) partition = topic.Choose([one])[0];
        else if (record.Key is { } key) partition = Partitioner.PartitionOf(key.Span, topic.Partitions.Count);
        string size = record.Value is { } value ? $"a record of {Words.Size(value.Length + (record.Key?.Length ?? 0))}" : "a tombstone";
        string place = partition is null ? "any partition" : $"partition {partition}";
        Change change = new($"Write {size} to {place} of {image.Name}.", call.ProduceCommand(image.Name, named, record, body))
        {
            Warnings = record.Value is null ? ["A tombstone has no value. In a compacted topic it deletes its key."] : [],
        };
        if (call.IsDry) return change;
        Producer producer = await Producer.OpenAsync(call.Cluster, topic, CompressionType.None);
        try
        {
            await producer.AddAsync(record, partition);
            await producer.FlushAsync();
        }
        catch (ClientException e) when (producer.Doubtful > 0)
        {
            throw new ApiException(StatusCodes.Status503ServiceUnavailable, $"{e.Message} The record may be written or not.", e.Error);
        }

        return change with { Record = producer.Last is (int written, >= 0 and long offset) ? new RecordPlace(written, offset) : null };
    }

    private static SearchRequest RequestOf(ApiCall call, SearchRange? range)
    {
        string topic = call.Topic(AclOperation.Read).Name;
        string from = range?.From ?? call.Text("from") ?? "start";
        string to = range?.To ?? call.Text("to") ?? "end";
        int? partition = call.Number("partition");
        bool isNewestFirst = call.Choice("order", "oldest", "oldest", "newest") == "newest";
        int records = Math.Clamp(call.Number("limit") ?? Records, 1, RecordsMax);
        RecordFilter filter = new(FilterParser.Parse(call.Text("filter") ?? ""), FormatOf(call, "key"), FormatOf(call, "value"));
        return new SearchRequest(topic, from, to, partition, isNewestFirst, records, filter, ViewerOf(call, isOpened: false));
    }

    private static NewRecord Read(JsonElement body)
    {
        try
        {
            return body.ValueKind == JsonValueKind.Object ? RecordJson.Read(body) : throw new JsonException("it is not an object");
        }
        catch (JsonException e)
        {
            throw ApiException.BadRequest($"the body is not a record: {e.Message}");
        }
    }

    private static RecordViewer ViewerOf(ApiCall call, bool isOpened) => new(FormatOf(call, "key"), FormatOf(call, "value"), isOpened);

    private static string FormatOf(ApiCall call, string part) => call.Choice(part, ValueFormats.Auto, ValueFormats.All);

    /// <summary>Fetches the record that the path names.</summary>
    private static async Task<T> FindAsync<T>(ApiCall call, Reader<T> read)
        where T : class
    {
        string topic = call.Topic(AclOperation.Read).Name;
        (int partition, long offset) = (call.NumberInPath<int>("partition"), call.NumberInPath<long>("offset"));
        using IDisposable slot = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        KafkaCluster cluster = call.Cluster;
        int[] one = (await cluster.TopicAsync(topic)).Choose([partition]);
        long stable = (await PartitionOffsets.ListAsync(cluster, topic, one, PartitionOffsets.End, isCommitted: true))[partition];
        FetchResponse.PartitionData answer = await cluster.RetryAsync($"{topic}-{partition}", async () =>
        {
            int leader = (await cluster.TopicAsync(topic, one)).ByLeader(one).First().Key;
            FetchResponse.PartitionData data =
                (await FetchedBatches.FetchAsync(cluster, leader, topic, [new(partition, offset)], offset < stable, 1)).First();
            return (data, data.ErrorCode == (short)KafkaError.OffsetOutOfRange ? KafkaError.None : Refusal.OfLeader(data.ErrorCode));
        });
        for (BatchEnumerator batches = new(answer); batches.MoveNext();)
        {
            foreach (RecordView record in batches.Batch.Records())
            {
                if (record.Offset.Value == offset) return read(partition, batches.Batch, record, batches.IsHidden, stable);
            }
        }

        throw new ApiException(
            StatusCodes.Status404NotFound, $"{topic}-{partition} has no record at offset {offset}: it is deleted, or not written yet.");
    }
}
