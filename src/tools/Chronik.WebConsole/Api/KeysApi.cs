using Chronik.Admin;
using Chronik.Client;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <param name="Version">The key's current version; 0 for none.</param>
/// <param name="Next">The parameter after for the next page; null on the last one.</param>
internal sealed record KeyAnswer(long Version, IReadOnlyList<ShownRecord> Records, string? Next);

/// <summary>Reads records by their key. This node's replica answers, if it has one.</summary>
internal static class KeysApi
{
    public static ApiRoute Route() => ApiRoute.Get(
        HttpAudience.KafkaClients, "topics/{topic}/keys/{key}",
        "The last record of a key, or its history, in a topic with key.index. 404 if there is none", ApiJson.Default.KeyAnswer, ReadAsync,
        new("id", "string", "The key, if a path cannot hold it. It replaces {key}"),
        new("key-type", "string", $"What the key is: {string.Join(", ", KeyBytes.Types)}. By default text"),
        new("history", "boolean", "true: all records of the key, oldest first, in pages"),
        new("from-version", "integer", "The history from this version on"),
        new("after", "string", "Continues a history: the field next of the page before"),
        new("limit", "integer", $"Records of a page: {SearchApi.DefaultRecordLimit} by default, {SearchApi.RecordsMax} at most"),
        new("value", "string", $"The format of values: {string.Join(", ", ValueFormats.All)}. By default, their bytes decide"));

    private static async Task<KeyAnswer> ReadAsync(ApiCall call)
    {
        TopicImage topic = call.RequireTopic(AclOperation.Read);
        string name = call.QueryText("id") ?? call["key"];
        byte[] key = KeyBytes.Parse(name, call.Choice("key-type", KeyBytes.Text, KeyBytes.Types));
        int limit = Math.Clamp(call.Number("limit") ?? SearchApi.DefaultRecordLimit, 1, SearchApi.RecordsMax);
        KeyReader reader = new(call.Cluster, topic.Name) { PreferredBroker = call.Api.Node.Id.Value, PageRecords = limit };
        (int, long)? after = PlaceOf(call.QueryText("after"), topic);
        bool isHistory = call.Flag("history") || call.Number("from-version") is not null || after is not null;
        IAsyncEnumerable<KeyPage> pages = isHistory
            ? reader.HistoryAsync(key, call.Number("from-version") ?? 0, after)
            : AsyncEnumerable.Repeat(await reader.LastAsync(key), 1);
        KeyAnswer answer = await CollectAsync(call, pages, limit, await CallerSchemas.DecoderAsync(call, topic.Name));
        if (!isHistory && answer.Records is [{ Value: null }])
            throw new ApiException(StatusCodes.Status404NotFound, $"{topic.Name}: the key {name} is deleted.");
        return answer is { Records: [], Version: 0, Next: null } && after is null
            ? throw new ApiException(StatusCodes.Status404NotFound, $"{topic.Name}: no record has the key {name}.")
            : answer;
    }

    private static async Task<KeyAnswer> CollectAsync(ApiCall call, IAsyncEnumerable<KeyPage> pages, int limit, SchemaDecoder? schemas)
    {
        RecordViewer viewer = new(ValueFormats.Auto, SearchApi.FormatOf(call, "value"), isOpened: true);
        List<ShownRecord> records = [];
        long version = 0;
        await foreach (KeyPage page in pages)
        {
            version = page.Version;
            for (BatchEnumerator batches = new(page.Batches); batches.MoveNext();)
            {
                foreach (RecordView record in batches.Batch.BoundedRecords())
                {
                    if (records.Count == limit) return new KeyAnswer(version, records, $"{page.Partition}@{record.Offset.Value}");
                    RecordView decoded = schemas is null ? record : schemas.Decode(record);
                    records.Add(viewer.Show(page.Partition, batches.Batch, decoded, isHidden: false, page.End).DescribedBy(schemas));
                }
            }

            if (page.Next is { } next) return new KeyAnswer(version, records, $"{page.Partition}@{next}");
        }

        return new KeyAnswer(version, records, null);
    }

    private static (int Partition, long Offset)? PlaceOf(string? text, TopicImage topic)
    {
        if (text is null) return null;
        if (text.Split('@') is not [string first, string second]) throw Invalid();
        if (!uint.TryParse(first, out uint partition) || partition >= topic.Partitions.Length) throw Invalid();
        if (!long.TryParse(second, out long offset) || offset < 0) throw Invalid();
        return ((int)partition, offset);

        ApiException Invalid() => ApiException.BadRequest($"after={text}: must be the field next of an earlier answer");
    }
}
