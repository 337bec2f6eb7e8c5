using System.Globalization;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Formats a node's answers about the backup for the terminal.</summary>
internal static class BackupText
{
    private const int NamesShown = 10;
    private const int ShownBytes = 1 << 20;

    public static IEnumerable<string> LinesOf(ClusterStatus status)
    {
        if (status.Restores is { Count: > 0 } restores)
            yield return $"restoring {Words.Count(restores.Count, "topic")}{Left(restores, status.Partitions.Leaderless)}";
        if (status.Backup is not { } backup) yield break;
        // A node without a version has not answered.
        bool lacksLeaders = status.Partitions.Leaderless > 0 || status.Nodes.Any(node => node.Leaders > 0 && node.Version is null);
        string caveat = "";
        if (lacksLeaders) caveat = "; some partitions have no leader that answers";
        else if (backup.UnknownPartitions > 0) caveat = $"; the state of {Words.Count(backup.UnknownPartitions, "partition")} is unknown";
        string state = backup switch
        {
            { PendingBytes: > 0, LostObjects: 0, HasUnknownAge: false } => $"is {Math.Max(1, Math.Ceiling(backup.SecondsBehind))} s behind",
            // A partition of unknown state counts as 1 pending byte. Only bytes beyond those prove that the backup is behind.
            { LostObjects: 0 } when backup.PendingBytes > backup.UnknownPartitions =>
                $"is {ClusterText.Size(backup.PendingBytes)} behind, for an unknown time",
            { State: BackupState.Failing } => "has a problem",
            { State: BackupState.UpToDate } when !lacksLeaders => "is up to date",
            _ => "may be behind",
        };
        yield return $"backup: {backup.Store} {state}{caveat}";
        if (Restorable(backup.RestorableTo, backup.HeldBackBy) is { } point) yield return $"backup: {point}";
        foreach (string warning in backup.Warnings ?? []) yield return $"backup: {warning}";
        if (backup.Problem is { } problem) yield return $"backup: {problem}";
        if (backup.LostObjects > 0)
            yield return $"backup: it lacks {Words.Count(backup.LostObjects, "intact object")}; run chronik cluster verify";
        if (backup.UncopiedCount > 0) yield return $"backup: {Uncopied(backup.Uncopied!, backup.UncopiedCount)}";
    }

    /// <summary>The end of a line about a running restore.</summary>
    /// <param name="waiting">The partitions that are not restored yet. Their sizes are known once their leaders have begun.</param>
    public static string Left(IReadOnlyList<RestoreStatus> restores, int waiting)
    {
        long bytes = restores.Sum(topic => topic.BytesLeft);
        string bound = restores.Sum(topic => topic.Measured) < waiting ? "at least " : "";
        RestoreStatus? failing = restores.FirstOrDefault(topic => topic.Problem is not null);
        string problem = failing is null ? "" : $"; {failing.Topic}: {failing.Problem}";
        return (bytes > 0 ? $", {bound}{ClusterText.Size(bytes)} left" : "") + problem;
    }

    public static string OfCluster(RestoreAnswer answer, bool isLatest)
    {
        if (answer is { Topics.Count: 0, Notes.Count: > 0 }) return string.Join('\n', answer.Notes);
        string topics = string.Concat(answer.Topics.Select(topic => $"  {Line(topic)}\n"));
        string notes = string.Concat(answer.Notes?.Select(note => note + "\n") ?? []);
        if (answer.BytesPerBroker >= ShownBytes)
            notes += $"Each broker needs about {ClusterText.Size(answer.BytesPerBroker)} of disk space.\n";
        string lost = answer.RestoredTo is null ? "Later" : "Uncopied";
        return $"The object store has these topics of the cluster {answer.ClusterId}:\n\n{topics}\n{notes}"
            + $"{RestorePointText(answer, isLatest)}\n{lost} records are lost. Transactions that were still open are aborted.";
    }

    public static string OfTopic(RestoreAnswer answer, bool isDry) =>
        string.Join('\n', [$"{(isDry ? "would create" : "creating")} {Line(answer.Topics[0])}", .. answer.Notes ?? []]);

    public static string Progress(BackupAnswer line) => line.Partitions == 0
        ? $"waiting: {line.Waiting}"
        : $"{line.PartitionsDone} of {line.Partitions} partitions are copied, {Words.Count(line.RecordsLeft, "record")} left; "
            + line.Waiting;

    public static string Of(BackupAnswer result)
    {
        if (result.Fault is { } fault) return $"the backup is not complete: {fault}";
        return result.Uncopied.Count == 0
            ? "the backup has everything that was acknowledged before this command"
            : $"{Uncopied(result.Uncopied, result.Uncopied.Count)}\nof the other topics, the backup has everything that was acknowledged";
    }

    public static string Progress(VerifyAnswer line)
    {
        string work = line switch
        {
            { Copying: > 0 } => $"copying the last records of {Words.Count(line.Copying, "partition")}",
            { Topics: 0 } => "waiting for the store",
            _ => $"{line.TopicsDone} of {line.Topics} topics are checked: {Amount(line)}",
        };
        return line.Problem is { } problem ? $"{work}; {problem}" : work;
    }

    public static string Of(VerifyAnswer result)
    {
        List<string> lines = [.. result.Faults];
        if (result.Uncopied.Count > 0) lines.Add(Uncopied(result.Uncopied, result.Uncopied.Count));
        string point = Restorable(result.RestorableTo, result.HeldBackBy) is { } text ? $"; {text}" : "";
        string faults = result.FaultCount == 0 ? "no fault" : Words.Count(result.FaultCount, "fault");
        string verdict = result.IsUnfinished ? "the check is not complete, so run it again" : $"the backup has {faults}";
        lines.Add($"{verdict}: checked {Words.Count(result.TopicsDone, "topic")}, {Amount(result)}{point}");
        return string.Join('\n', lines);
    }

    public static Table Of(List<KeptTopicAnswer> topics, bool isForPeople)
    {
        Table table = new("TOPIC", "ID", "RECORDS", "LAST COPY", "DELETED", "UNDO UNTIL");
        foreach (KeptTopicAnswer one in topics)
            table.Add(one.Name, one.Id, $"{one.Records}", Time(one.LatestUpload), Time(one.DeletedAt), Time(one.KeptUntil));
        return table;

        string Time(DateTimeOffset? time) => time is { } known ? LocalTime.Format(known.ToUnixTimeMilliseconds(), isForPeople) : "-";
    }

    /// <summary>Null if there is nothing to say.</summary>
    private static string? Restorable(DateTimeOffset? time, string? heldBackBy)
    {
        if (time is not { } known) return heldBackBy is null ? null : $"the first restore point waits for {heldBackBy}";
        return $"restorable to {Utc(known)}{(heldBackBy is null ? "" : $"; the next restore point waits for {heldBackBy}")}";
    }

    private static string RestorePointText(RestoreAnswer answer, bool isLatest)
    {
        if (answer.RestoredTo is not { } time)
        {
            string cause = isLatest ? "--latest ignores the restore point" : "There is no restore point";
            return $"{cause}, so transactions may come back in part, and groups may skip work.";
        }

        string what = answer.IsExact ? "All topics and groups" : "Transactions, groups and schedules";
        string point = $"{what} come back as of the restore point, {Utc(time)}.";
        const string Advice = "The records that are cut stay in the store. To get them, run 'chronik topic restore TOPIC --as NAME "
            + "--until TIME' with a time between the loss and this restore. A restore with --latest cuts nothing.";
        return answer.Topics.Any(topic => topic.Cut > 0) ? $"{point}\n{Advice}" : point;
    }

    private static string Utc(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    private static string Amount(VerifyAnswer line) => $"{Words.Count(line.Objects, "object")}, {ClusterText.Size(line.Bytes)}";

    private static string Uncopied(IReadOnlyList<string> names, int count) =>
        $"not copied: {string.Join(", ", names.Take(NamesShown))}{(count > NamesShown ? $" and {count - NamesShown} more" : "")}";

    private static string Line(RestoredTopicAnswer topic)
    {
        string latest = topic switch
        {
            { LatestUpload: { } at, Cut: > 0 } => $"{topic.Records} records; the store's last upload was at {Utc(at)}",
            { LatestUpload: { } at } => $"{topic.Records} records, the last ones copied at {Utc(at)}",
            { Name: TopicNames.TransactionState } => "no records: a restore needs none",
            { Missing: > 0 } => "no records",
            _ => "no records in the store: it was empty, or they are lost",
        };
        string missing = topic.Missing > 0 ? $"; {topic.Missing} more are missing" : "";
        string cut = topic.Cut > 0 ? $"; {topic.Cut} later ones are cut" : "";
        return $"{topic.Name}, {topic.Partitions} partitions: {latest}{missing}{cut}";
    }
}
