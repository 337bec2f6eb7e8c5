using Chronik.Clients;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using static Chronik.Http.HttpAudience;

namespace Chronik.WebConsole;

internal sealed record LetterRow(DeadLetter Letter, ShownRecord Record);

/// <param name="Rows">Newest first.</param>
/// <param name="HasMore">True if the topic has older letters.</param>
internal sealed record LetterList(IReadOnlyList<LetterRow> Rows, bool HasMore);

/// <summary>Lists and cancels waiting records. Lists dead letters, and sends them back.</summary>
internal static class QueuesApi
{
    private static readonly ApiParameter Limit =
        new("limit", "integer", $"How many to return: {SearchApi.Records} by default, {SearchApi.RecordsMax} at most");

    public static ApiRoute[] Routes() =>
    [
        ApiRoute.Get(KafkaClients, "topics/{topic}/waiting", "The records that a topic with schedule.target delivers next",
            ApiJson.Default.WaitingListShownRecord, WaitingAsync, Limit),
        ApiRoute.Change(KafkaClients, "DELETE", "topics/{topic}/waiting/{partition}/{offset}", "Cancel a waiting record", CancelAsync),
        ApiRoute.Get(KafkaClients, "topics/{topic}/dead-letters", "The newest dead letters in a topic",
            ApiJson.Default.LetterList, LettersAsync, Limit),
        ApiRoute.Change(KafkaClients, "POST", "topics/{topic}/dead-letters/resend",
            "Send the records of all dead letters back to their partitions", ResendAllAsync),
        ApiRoute.Change(KafkaClients, "POST", "topics/{topic}/dead-letters/{partition}/{offset}/resend",
            "Send the record of one dead letter back to its partition", ResendOneAsync),
    ];

    private static async Task<WaitingList<ShownRecord>> WaitingAsync(ApiCall call)
    {
        string topic = call.Topic(AclOperation.Read).Name;
        using IDisposable slot = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        return await Schedules.ListAsync(call.Cluster, topic, LimitOf(call), await ViewerAsync(call, topic));
    }

    private static async Task<Change> CancelAsync(ApiCall call)
    {
        string topic = call.Topic(AclOperation.Write).Name;
        (int partition, long offset) = PlaceOf(call);
        await Schedules.CancelOffsetAsync(call.Cluster, topic, partition, offset, call.IsDry);
        string command = call.CommandAbout(["schedule", "cancel"], topic, ["-p", $"{partition}", "-o", $"{offset}"]);
        return new Change($"Cancel the delivery of {topic}-{partition}@{offset}.", command) { Warnings = [Schedules.TooLate] };
    }

    private static async Task<LetterList> LettersAsync(ApiCall call)
    {
        string topic = call.Topic(AclOperation.Read).Name;
        int limit = LimitOf(call);
        using IDisposable slot = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        RecordMapper<ShownRecord> show = await ViewerAsync(call, topic);
        LetterRange range = await LetterRange.FromAsync(call.Cluster, topic, Position.Last(limit + 1));
        IAsyncEnumerable<List<LetterRow>> pages = range.ReadAsync(call.Cluster, (partition, in batch, in record) =>
            new LetterRow(DeadLetter.Read(partition, record), show(partition, batch, record)));
        LetterRow[] newest = [];
        await foreach (List<LetterRow> page in pages)
            newest = [.. newest.Concat(page).OrderByDescending(row => (row.Letter.Timestamp, row.Letter.Offset)).Take(limit + 1)];
        return new LetterList([.. newest.Take(limit)], HasMore: newest.Length > limit);
    }

    private static async Task<Change> ResendAllAsync(ApiCall call)
    {
        string topic = call.Topic(AclOperation.Read).Name;
        return await ResendAsync(call, await LetterRange.FromAsync(call.Cluster, topic, Position.Start), "--all");
    }

    private static Task<Change> ResendOneAsync(ApiCall call)
    {
        string topic = call.Topic(AclOperation.Read).Name;
        (int partition, long offset) = PlaceOf(call);
        return ResendAsync(call, LetterRange.One(topic, partition, offset), "-p", $"{partition}", "-o", $"{offset}");
    }

    private static async Task<Change> ResendAsync(ApiCall call, LetterRange range, params string[] options)
    {
        using IDisposable slot = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        LetterResend result = await LetterResend.RunAsync(call.Cluster, range, isDry: true);

        // The broker would refuse some topics only after the others are written.
        foreach (string target in result.Targets) call.Require(AclOperation.Write, AclResource.Topic(target));
        if (!call.IsDry) result = await LetterResend.RunAsync(call.Cluster, range, isDry: false);
        return new Change($"Send {result.Summary}.", call.CommandAbout(["dead-letter", "resend"], range.Topic, options))
        {
            Warnings = [LetterResend.Consequences, .. result.Refusals],
        };
    }

    private static async Task<RecordMapper<ShownRecord>> ViewerAsync(ApiCall call, string topic)
    {
        RecordViewer viewer = new(ValueFormats.Auto, ValueFormats.Auto, isOpened: false);
        SchemaDecoder? schemas = await CallerSchemas.DecoderAsync(call, topic);
        return (partition, in batch, in record) => viewer
            .Show(partition, batch, schemas is null ? record : schemas.Decode(record), isHidden: false, long.MaxValue).DescribedBy(schemas);
    }

    private static int LimitOf(ApiCall call) => Math.Clamp(call.Number("limit") ?? SearchApi.Records, 1, SearchApi.RecordsMax);

    private static (int, long) PlaceOf(ApiCall call) => (call.NumberInPath<int>("partition"), call.NumberInPath<long>("offset"));
}
