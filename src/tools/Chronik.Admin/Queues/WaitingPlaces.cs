using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <param name="Due">In milliseconds since 1970.</param>
internal sealed record WaitingRow<T>(long Due, string? Id, T Record);

/// <param name="Total">All records that are known to wait.</param>
/// <param name="Rows">The next ones, earliest first.</param>
/// <param name="Problems">Why records are not delivered at the moment.</param>
/// <param name="IsIncomplete">True if some partitions are not counted, so more records may wait.</param>
/// <param name="Searched">With a filter: how many of the next records were compared with it.</param>
internal sealed record WaitingList<T>(
    long Total, IReadOnlyList<WaitingRow<T>> Rows, IReadOnlyList<string> Problems, bool IsIncomplete, int? Searched = null);

/// <summary>Where the next records of a schedule are, as its leaders say. Reads those records.</summary>
/// <remarks>
/// A place is the partition, offset and due time of a waiting record. A backlog is a leader's report about one partition. A schedule's
/// backlog has an empty group id; the other backlogs are about the dead letters of groups.
/// </remarks>
/// <param name="partitions">How many partitions the topic has.</param>
internal sealed class WaitingPlaces(KafkaCluster cluster, string topic, int partitions, List<DescribeWaitingResponse.Backlog> backlogs)
{
    /// <summary>Earliest first.</summary>
    public IEnumerable<Place> Next =>
        backlogs.SelectMany(one => one.Next, (one, due) => new Place(one.Partition, due.Offset, due.DueMs)).OrderBy(one => one.Due);

    /// <summary>
    /// True if a partition is not counted. A new leader may report no backlog yet. And if a backlog has a problem but no waiting records,
    /// its leader has not read the log.
    /// </summary>
    private bool IsIncomplete => backlogs.Count < partitions || backlogs.Exists(one => one is { Problem: not null, Waiting: 0 });

    /// <param name="count">How many places each partition names at most.</param>
    public static async Task<WaitingPlaces> FindAsync(KafkaCluster cluster, string topic, int count)
    {
        await Schedules.RequireAsync(cluster, topic);
        int partitions = (await cluster.TopicAsync(topic)).Partitions.Count;
        return new(cluster, topic, partitions, (await Backlogs.ListAsync(cluster, topic, count)).FindAll(one => one.GroupId is ""));
    }

    public static async Task<WaitingList<T>> ListAsync<T>(KafkaCluster cluster, string topic, int count, RecordMapper<T> map)
    {
        WaitingPlaces places = await FindAsync(cluster, topic, count);
        return places.ListOf(await places.ReadAsync(places.Next.Take(count), map));
    }

    public async Task<IEnumerable<WaitingRow<T>>> ReadAsync<T>(IEnumerable<Place> places, RecordMapper<T> map)
    {
        List<WaitingRow<T>> rows = [];
        foreach (IGrouping<int, Place> same in places.GroupBy(one => one.Partition))
        {
            Dictionary<long, long> times = same.ToDictionary(one => one.Offset, one => one.Due);
            PartitionReader<WaitingRow<T>> reader = new(cluster, topic, same.Key, (partition, in batch, in record) =>
                new(times[record.Offset.Value], record.HeaderText(ScheduleHeaders.Id), map(partition, batch, record)));
            rows.AddRange((await reader.ReadAtAsync(times.Keys)).Values);
        }

        return rows.OrderBy(row => row.Due);
    }

    public WaitingList<T> ListOf<T>(IEnumerable<WaitingRow<T>> rows)
    {
        IEnumerable<string> problems = backlogs.Where(one => one.Problem is not null)
            .GroupBy(one => one.Problem, one => $"{topic}-{one.Partition}")
            .Select(same => $"Nothing is delivered from {Words.FirstFew(same)}: {same.Key}");
        return new(backlogs.Sum(one => one.Waiting), [.. rows], [.. problems], IsIncomplete);
    }

    internal readonly record struct Place(int Partition, long Offset, long Due);
}
