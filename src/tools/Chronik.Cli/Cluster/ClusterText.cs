using System.Globalization;
using System.Text;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Formats a node's answers for the terminal.</summary>
internal static class ClusterText
{
    private const int TroublesShown = 10;

    public static string Of(ClusterStatus status, TriedAddress[] tried)
    {
        StringBuilder text = new();
        PartitionCounts count = status.Partitions;
        string controller = status.Controller.IsSome ? status.Controller.ToString() : "none";
        text.AppendLine(CultureInfo.InvariantCulture, $"cluster {status.ClusterId}, level {status.Level}, controller {controller}");
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"{count.Topics} topics, {count.All} partitions: {count.UnderReplicated} under-replicated, "
            + $"{count.Leaderless} without a leader, {count.Moving} being moved");
        if (status.IsStarting) text.AppendLine($"node {status.AnsweredBy} is starting, and may not know all brokers and topics yet");
        if (status.Quorum is { } quorum)
        {
            IEnumerable<string> members = quorum.Members.Select(member =>
            {
                string role = member.IsVoter ? string.Empty : " (listens)";
                string lag = member.Lag > 0 ? $" lacks {member.Lag}" : string.Empty;
                return $"{member.Node}{role}{lag}";
            });
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"metadata: led by {quorum.Leader} in epoch {quorum.Epoch}, members {string.Join(", ", members)}");
        }

        if (status.Balancer is { } balancer)
        {
            string left = balancer.MovesLeft > 0 ? $", {balancer.MovesLeft} partitions left" : string.Empty;
            string why = balancer.Reason is { } reason ? $" ({reason})" : string.Empty;
            text.AppendLine(CultureInfo.InvariantCulture, $"balancer: {balancer.State}{left}{FormatTimeLeft(balancer.SecondsLeft)}{why}");
        }

        foreach (string line in BackupText.LinesOf(status)) text.AppendLine(line);
        text.AppendLine();
        Table nodes = new("node", "state", "rack", "leaders", "preferred", "replicas", "disk free", "version", "level", "kafka");
        foreach (NodeStatus node in status.Nodes) nodes.Add(Row(node));
        text.AppendJoin('\n', nodes.Lines("  ")).AppendLine();
        text.AppendLine(AdvertisedAddresses.Summary(tried));
        foreach (NodeStatus node in status.Nodes)
        {
            foreach (string line in UnfitText.LinesOf(node)) text.AppendLine(line);
            if (node.Standby is { } standby) text.AppendLine($"standby {node.Id} {ProgressOf(standby)}");
        }

        foreach (MoveStatus move in status.Moves)
        {
            string part = move.Fraction is { } fraction ? fraction.ToString("P0", CultureInfo.InvariantCulture) : "?";
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"moving {move.Topic}-{move.Partition}: {string.Join(',', move.From)} -> {string.Join(',', move.To)}, "
                + $"{part}{FormatTimeLeft(move.SecondsLeft)}");
        }

        foreach (TransferStatus transfer in status.Transfers)
        {
            string done = transfer.IsWaiting
                ? "waits for its turn"
                : $"{Size(transfer.BytesDone)} of {Size(transfer.BytesTotal)}{FormatTimeLeft(transfer.SecondsLeft)}";
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"filling {transfer.Topic}-{transfer.Partition} on {transfer.To} from {transfer.From}: {done}");
        }

        // False sorts first: partitions without a leader come first, and then users' topics come before internal ones.
        IEnumerable<PartitionTrouble> worstFirst =
            status.UnderReplicated.OrderBy(partition => partition.Leader.IsSome)
                .ThenBy(partition => TopicNames.IsInternal(partition.Topic));
        foreach (PartitionTrouble trouble in worstFirst.Take(TroublesShown))
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{trouble.Topic}-{trouble.Partition}: replicas {string.Join(',', trouble.Replicas)}, in sync "
                + $"{string.Join(',', trouble.Isr)}: {trouble.Reason}");
        }

        if (status.UnderReplicated.Count > TroublesShown)
        {
            text.AppendLine("... and more; --json names a hundred");
        }

        foreach (string line in RiskText.LinesOf(status.AtRisk ?? [])) text.AppendLine(line);
        return text.ToString().ReplaceLineEndings("\n").TrimEnd(); // On Windows, AppendLine writes CRLF.
    }

    public static string Of(PlanAnswer plan)
    {
        int replicas = plan.Moves.Count(move => move.MovesReplica);
        IEnumerable<string> lines = plan.Moves.Select(move =>
            $"{move.Topic}-{move.Partition}: {string.Join(',', move.From)} -> {string.Join(',', move.To)}  ({move.Reason})\n");
        return string.Concat(lines)
            + $"{replicas} partitions would move, and {plan.Moves.Count - replicas} only get another preferred leader"
            + (plan.Stuck.Count > 0 ? $"; {plan.Stuck.Count} replicas have nowhere to go ({StuckTopics(plan)})" : string.Empty)
            + (plan.Reason is null ? string.Empty : $"; nothing moves now: {plan.Reason}");
    }

    private static string StuckTopics(PlanAnswer plan) => string.Join(", ", plan.Stuck.Select(replica => replica.Topic).Distinct());

    /// <summary>Formats the time that is left, rounded because it is an estimate; empty if unknown.</summary>
    public static string FormatTimeLeft(double? seconds) => seconds switch
    {
        null => string.Empty,
        < 1 => ", about 1 s",
        < 90 => string.Create(CultureInfo.InvariantCulture, $", about {seconds:0} s"),
        < 90 * 60 => string.Create(CultureInfo.InvariantCulture, $", about {seconds / 60:0} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $", about {seconds / 3600:0.0} h"),
    };

    private static string ProgressOf(StandbyStatus standby)
    {
        string missing = standby.RecordsBehind > 0 ? $"; {standby.RecordsBehind} records are missing" : string.Empty;
        return standby.SecondsBehind is { } seconds
            ? string.Create(CultureInfo.InvariantCulture, $"has everything up to {Math.Max(0, seconds):0} s ago{missing}")
            : $"does not have everything yet{missing}";
    }

    private static string[] Row(NodeStatus node) =>
    [
        node.Id.ToString(),
        node.State + (node.Stuck > 0 ? $" ({node.Stuck} stuck)" : string.Empty)
            + (node.Unfit is { } unfit ? $" ({unfit.Reason})" : string.Empty),
        LocationOf(node),
        Number(node.Leaders),
        Number(node.PreferredLeaders),
        Number(node.Replicas),
        Disk(node.Disk),
        node.Version ?? "?",
        Number(node.NewestLevel),
        node.Kafka,
    ];

    private static string LocationOf(NodeStatus node)
    {
        if (node.DataCenter is not null && node.Rack is not null) return $"{node.DataCenter}/{node.Rack}";
        return node.DataCenter ?? node.Rack ?? "-";
    }

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Disk(DiskStatus? disk) => disk switch
    {
        null => "?",
        { Failure: not null } => "FAILED",
        { FreeBytes: < 0 } => "?",
        _ => $"{Size(disk.FreeBytes)} of {Size(disk.TotalBytes)}",
    };

    public static string Size(long bytes) => bytes switch
    {
        < 1 << 20 => $"{(bytes + 1023) >> 10} KiB", // Rounded up.
        < 1L << 30 => $"{bytes >> 20} MiB",
        _ => $"{(bytes / (double)(1L << 30)).ToString("0.0", CultureInfo.InvariantCulture)} GiB",
    };
}
