using Chronik.Admin;
using Chronik.Metadata;
using static Chronik.Http.HttpAudience;

namespace Chronik.WebConsole;

/// <summary>Lists and cancels the scheduled records that wait for their delivery.</summary>
internal static class QueuesApi
{
    public static readonly ApiParameter Limit =
        new("limit", "integer", $"How many to return: {SearchApi.DefaultRecordLimit} by default, {SearchApi.RecordsMax} at most");

    public static ApiRoute[] Routes() =>
    [
        ApiRoute.Get(KafkaClients, "topics/{topic}/waiting", "The records that a topic with schedule.target delivers next",
            ApiJson.Default.WaitingListShownRecord, WaitingAsync, Limit, WaitingSearch.Filter),
        ApiRoute.Change(KafkaClients, "DELETE", "topics/{topic}/waiting/{partition}/{offset}", "Cancel a waiting record", CancelAsync),
    ];

    private static async Task<WaitingList<ShownRecord>> WaitingAsync(ApiCall call)
    {
        string topic = call.RequireTopic(AclOperation.Read).Name;
        using IDisposable searchPermit = await call.Api.Searches.TakeAsync(call.Context.RequestAborted);
        return await WaitingSearch.RunAsync(call, topic, LimitOf(call), await ViewerAsync(call, topic));
    }

    private static async Task<Change> CancelAsync(ApiCall call)
    {
        string topic = call.RequireTopic(AclOperation.Write).Name;
        (int partition, long offset) = PlaceOf(call);
        await Schedules.CancelOffsetAsync(call.Cluster, topic, partition, offset, call.IsDry);
        string command = call.CommandAbout(["schedule", "cancel"], topic, ["-p", $"{partition}", "-o", $"{offset}"]);
        return new Change($"Cancel the delivery of {topic}-{partition}@{offset}.", command) { Warnings = [Schedules.TooLate] };
    }

    private static async Task<RecordMapper<ShownRecord>> ViewerAsync(ApiCall call, string topic)
    {
        RecordViewer viewer = new(ValueFormats.Auto, ValueFormats.Auto, isOpened: false);
        SchemaDecoder? schemas = await CallerSchemas.DecoderAsync(call, topic);
        return (partition, in batch, in record) => viewer
            .Show(partition, batch, schemas is null ? record : schemas.Decode(record), isHidden: false, stable: long.MaxValue)
            .DescribedBy(schemas);
    }

    public static int LimitOf(ApiCall call) => Math.Clamp(call.Number("limit") ?? SearchApi.DefaultRecordLimit, 1, SearchApi.RecordsMax);

    private static (int, long) PlaceOf(ApiCall call) => (call.NumberInPath<int>("partition"), call.NumberInPath<long>("offset"));
}
