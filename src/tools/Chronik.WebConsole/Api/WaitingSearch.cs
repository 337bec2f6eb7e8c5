using System.Diagnostics;
using Chronik.Admin;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Searches the next records of a schedule in the order of their delivery, within the limits of one search.</summary>
internal static class WaitingSearch
{
    private const int RecordsAtOnce = 200;

    public static readonly ApiParameter Filter =
        new("filter", "string", $"Only matching records among the next {Schedules.ListedMax}: {RecordFilter.Forms}");

    public static async Task<WaitingList<ShownRecord>> RunAsync(ApiCall call, string topic, int limit, RecordMapper<ShownRecord> show)
    {
        RecordFilter filter = new(FilterParser.Parse(call.QueryText(Filter.Name) ?? ""));
        if (filter.IsEmpty) return await WaitingPlaces.ListAsync(call.Cluster, topic, limit, show);
        SchemaDecoder? schemas = await CallerSchemas.DecoderAsync(call, topic);
        WaitingPlaces places = await WaitingPlaces.FindAsync(call.Cluster, topic, Schedules.ListedMax);
        SearchLimits limits = call.Api.Host.SearchLimits;
        List<WaitingRow<ShownRecord>> hits = [];
        int searched = 0;
        long bytes = 0;
        long began = Stopwatch.GetTimestamp();
        foreach (WaitingPlaces.Place[] chunk in places.Next.Take(Schedules.ListedMax).Chunk(RecordsAtOnce))
        {
            foreach (WaitingRow<ShownRecord?> row in (await places.ReadAsync(chunk, ShowHit)).TakeWhile(_ => hits.Count < limit))
            {
                searched++;
                if (row.Record is { } hit) hits.Add(new(row.Due, row.Id, hit));
            }

            if (hits.Count == limit || bytes > limits.Bytes || Stopwatch.GetElapsedTime(began) > limits.Time) break;
        }

        return places.ListOf(hits) with { Searched = searched };

        ShownRecord? ShowHit(int partition, in RecordBatchView batch, in RecordView record)
        {
            bytes += record.Bytes;
            return filter.Matches(schemas is null ? record : schemas.Decode(record)) ? show(partition, batch, record) : null;
        }
    }
}
