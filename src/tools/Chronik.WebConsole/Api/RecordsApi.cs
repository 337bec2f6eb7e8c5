using System.Buffers;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Shows, downloads and writes single records.</summary>
internal static class RecordsApi
{
    private delegate T Reader<T>(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable);

    public static async Task<ShownRecord> ReadRecordAsync(ApiCall call)
    {
        HitMarker marker = new(FilterParser.Parse(call.QueryText("filter") ?? ""));
        RecordViewer viewer = new(SearchApi.FormatOf(call, "key"), SearchApi.FormatOf(call, "value"), isOpened: true);
        SchemaDecoder? schemas = await CallerSchemas.DecoderAsync(call, call["topic"]);
        ShownRecord shown = await FindAsync(call, (partition, in batch, in record, isHidden, stable) =>
            viewer.Show(partition, batch, schemas is null || batch.IsControl ? record : schemas.Decode(record), isHidden, stable));
        return marker.Mark(shown.DescribedBy(schemas));
    }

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
        TopicImage image = call.RequireTopic(AclOperation.Write);
        if (TopicNames.IsInternal(image.Name))
            throw ApiException.BadRequest($"{image.Name} belongs to the brokers: clients cannot write to it");
        NewRecord unencoded = Read(body);
        SchemaEncoder? keys = await CallerSchemas.EncoderAsync(call, image.Name, isKey: true);
        NewRecord record = SchemaEncoder.Encode(unencoded, keys, await CallerSchemas.EncoderAsync(call, image.Name, isKey: false));
        DeliverAt? deliverAt = DeliverAt.Of(call, image);
        record = deliverAt?.Stamp(record) ?? record;
        MetadataResponse.MetadataResponseTopic topic = await call.Cluster.TopicAsync(image.Name);
        int? askedPartition = call.Number("partition");
        int? partition = null;
        if (askedPartition is { } one) partition = topic.ChoosePartitions([one])[0];
        else if (record.Key is { } key) partition = Partitioner.PartitionOf(key.Span, topic.Partitions.Count);
        string size = record.Value is { } value ? $"a record of {Words.Size(value.Length + (record.Key?.Length ?? 0))}" : "a tombstone";
        string place = partition is null ? "any partition" : $"partition {partition}";
        string summary = $"Write {size} to {place} of {image.Name}. {deliverAt?.Summary}".TrimEnd();
        Change change = new(summary, call.ProduceCommand(image.Name, askedPartition, unencoded, body))
        {
            Warnings = WarningFor(record) is { } warning ? [warning] : [],
        };
        if (call.IsDry) return change;
        Producer producer = await Producer.OpenAsync(call.Cluster, topic, CompressionType.None);
        try
        {
            await producer.AddAsync(record, partition);
            await producer.FlushAsync();
        }
        catch (ClientException e) when (producer.RecordsInDoubt > 0)
        {
            throw new ApiException(StatusCodes.Status503ServiceUnavailable, $"{e.Message} The record may be written or not.", e.Error);
        }

        return change with
        {
            Record = producer.LastBatchStart is (int written, >= 0 and long offset) ? new RecordPlace(written, offset) : null
        };
    }

    private static string? WarningFor(NewRecord record) => record.Value is { } value
        ? JsonDamage.WarningFor(value.Span)
        : "A tombstone has no value. In a compacted topic it deletes its key.";

    private static NewRecord Read(JsonElement body)
    {
        try
        {
            if (body.ValueKind != JsonValueKind.Object) throw new JsonException("it is not an object");
            return body.EnumerateObject().Select(field => field.Name).Except(RecordJson.Fields).FirstOrDefault() is { } unknown
                ? throw new JsonException($"the field '{unknown}' is unknown; there are: {string.Join(", ", RecordJson.Fields)}")
                : RecordJson.Read(body);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // The latter for half a character in a name.
        {
            throw ApiException.BadRequest($"the body is not a record: {e.Message}");
        }
    }

    /// <summary>Fetches the record that the path names.</summary>
    private static async Task<T> FindAsync<T>(ApiCall call, Reader<T> read)
        where T : class
    {
        string topic = call.RequireTopic(AclOperation.Read).Name;
        int partition = call.NumberInPath<int>("partition");
        long offset = call.NumberInPath<long>("offset");
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        KafkaCluster cluster = call.Cluster;
        int[] one = (await cluster.TopicAsync(topic)).ChoosePartitions([partition]);
        long stable = (await PartitionOffsets.ListAsync(cluster, topic, one, PartitionOffsets.End, isCommitted: true))[partition];

        // A limit of 1 byte fetches one batch. Only read_committed tells whether the batch was aborted, but such a fetch returns nothing
        // from the last stable offset on.
        Fetcher fetcher = new(cluster, topic) { PartitionBytes = 1, MaxWaitMs = 0, ReadsCommitted = offset < stable };
        FetchedPartition answer = await fetcher.FetchAsync(partition, offset);
        for (BatchEnumerator batches = answer.Batches; batches.MoveNext();)
        {
            foreach (RecordView record in batches.Batch.BoundedRecords())
            {
                if (record.Offset.Value == offset) return read(partition, batches.Batch, record, batches.IsHidden, stable);
            }
        }

        throw new ApiException(
            StatusCodes.Status404NotFound, $"{topic}-{partition} has no record at offset {offset}: it is deleted, or not written yet.");
    }
}
