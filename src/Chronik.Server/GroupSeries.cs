using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Chronik.Admin;
using Chronik.Metadata;
using Chronik.WebConsole;

namespace Chronik.Server;

/// <summary>Writes the metrics that have a series for each group and topic. They use no meter, as a meter never forgets a series.</summary>
internal static class GroupSeries
{
    /// <summary>How many pairs of a group and a topic have series on one node.</summary>
    public const int PairsMax = 500;

    /// <summary>A group's name may have 32 KiB, and each of its series would repeat it.</summary>
    public const int NameMax = 200;

    private const int HashBytes = 8;

    private static readonly string[] Pair = ["group", "topic"];

    private static readonly GaugeFamily Records = new(
        "chronik_group_lag_records", "records", Pair, "Records of the topic that the group has not committed or finished.");

    private static readonly GaugeFamily Age = new(
        "chronik_group_lag_seconds", "seconds", Pair,
        "Age of the oldest of these records, by its timestamp, among the partitions that lag most or stand still.");

    private static readonly GaugeFamily Stalled = new(
        "chronik_group_stalled_seconds", "seconds", Pair,
        "For how long a record has waited while the group did not move in its partition.");

    private static readonly GaugeFamily Dropped = new(
        "chronik_group_dropped_records", "records", Pair,
        "A share group's records that failed without a dead letter or were deleted unfinished, since it began or was reset.");

    private static readonly GaugeFamily LastDrop = new(
        "chronik_group_last_drop_timestamp_seconds", "seconds", Pair, "When the group dropped the last of these records, in Unix time.");

    private static readonly GaugeFamily Held = new(
        "chronik_group_held_bytes", "bytes", Pair,
        "Bytes of the partitions that this node leads which outlast the default retention, because the group has not finished them. "
        + "The group chronik.letters.TOPIC stands for open dead letters. No series without any.");

    private static readonly GaugeFamily Omitted = new(
        "chronik_group_lags_omitted", "pairs", ["reason"],
        "Pairs of a group and a topic without series, by reason: limit (too many), acl (the caller may not describe both).");

    private static readonly GaugeFamily Rebalances = new(
        "chronik_group_recent_rebalances", "rebalances", ["group"],
        "Joins, departures and other changes that made the group rebalance in the last 6 minutes, up to 256. No series without any.");

    private static readonly GaugeFamily Repeats = new(
        "chronik_group_rebalance_repeats", "rebalances", ["group"],
        "How often in a row one client has come back or asked for a rebalance. 0 unless the group rebalances again and again.");

    public static IReadOnlyList<GaugeFamily> All { get; } = [Records, Age, Stalled, Dropped, LastDrop, Held, Omitted, Rebalances, Repeats];

    /// <param name="held">The largest come first.</param>
    /// <param name="sees">Whether the caller may see a group or a topic.</param>
    public static void WriteHeld(IBufferWriter<byte> target, IEnumerable<HeldRecords> held, Func<AclResourceType, string, bool> sees) =>
        Held.Write(target, held.Where(one => sees(AclResourceType.Group, one.Group) && sees(AclResourceType.Topic, one.Topic))
            .Take(PairsMax).Select(one => (LabelsOf(one.Group, one.Topic), (long?)one.Bytes)));

    /// <param name="groups">The worst group comes first.</param>
    /// <param name="sees">Whether the caller may see a group.</param>
    public static void WriteRebalances(
        IBufferWriter<byte> target, IEnumerable<GroupRebalances> groups, Func<AclResourceType, string, bool> sees)
    {
        GroupRebalances[] shown = [.. groups.Where(one => sees(AclResourceType.Group, one.Group)).Take(PairsMax)];
        Rebalances.Write(target, shown.Select(one => (LabelsOf(one), (long?)one.Recent)));
        Repeats.Write(target, shown.Select(one => (LabelsOf(one), (long?)one.Repeats)));

        static string LabelsOf(GroupRebalances one) => $"group=\"{LabelOf(one.Group)}\"";
    }

    /// <param name="lags">The worst lag comes first.</param>
    /// <param name="sees">Whether the caller may see a group or a topic.</param>
    public static void Write(IBufferWriter<byte> target, IEnumerable<GroupLag> lags, Func<AclResourceType, string, bool> sees)
    {
        ILookup<bool, GroupLag> byVisibility =
            lags.ToLookup(lag => sees(AclResourceType.Group, lag.Group) && sees(AclResourceType.Topic, lag.Topic));
        (string Labels, GroupLag Lag)[] shown =
            [.. byVisibility[true].Take(PairsMax).Select(lag => (LabelsOf(lag.Group, lag.Topic), lag))];
        Records.Write(target, shown.Select(series => (series.Labels, series.Lag.Records)));
        Age.Write(target, shown.Select(series => (series.Labels, series.Lag.AgeMs / 1000)));
        Stalled.Write(target, shown.Select(series => (series.Labels, series.Lag.StalledMs / 1000)));

        // A count that lacks a partition would fall during an election, and then seem to rise.
        Dropped.Write(
            target, shown.Where(series => series.Lag.Jobs is { IsPartial: false })
                .Select(series => (series.Labels, series.Lag.Jobs?.Dropped)));
        LastDrop.Write(target, shown.Select(series => (series.Labels, series.Lag.Jobs?.LastDropMs / 1000)));
        int overLimit = byVisibility[true].Count() - shown.Length;
        int forbidden = byVisibility[false].Count();
        Omitted.Write(target, [("reason=\"limit\"", overLimit), ("reason=\"acl\"", forbidden)]);
    }

    private static string LabelsOf(string group, string topic) => $"group=\"{LabelOf(group)}\",topic=\"{topic}\"";

    /// <summary>Clients choose any text as a group's name. Names of topics need no such care.</summary>
    private static string LabelOf(string group)
    {
        if (group.Length > NameMax || group.Any(char.IsControl))
        {
            // The hash keeps two such groups apart.
            string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(group)), 0, HashBytes);
            string start = string.Concat(group.Take(NameMax).Select(letter => char.IsControl(letter) ? '?' : letter));
            group = $"{start}~{hash}";
        }

        return group.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
    }
}
