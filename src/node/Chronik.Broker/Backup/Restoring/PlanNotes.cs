using Chronik.Metadata;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>Adds lines to a restore's output that tell the operator which records or positions of a topic are not restored.</summary>
internal static class PlanNotes
{
    public const string CutAdvice = "'chronik topic restore' with --until and the time of the loss gets the later records.";

    /// <param name="knowsDeletions">False below level 6, where a missing first object may have expired.</param>
    public static void AddGaps(this OperatorNotes notes, RestoredTopic topic, bool knowsDeletions)
    {
        string gapMessage = knowsDeletions
            ? "Objects are missing, or records were deleted before their copy, so these offsets are lost"
            : "These offsets have expired, or are lost";
        bool expectsRecords = topic.LatestUpload is not null && !TopicNames.IsInternal(topic.Topic.Name);
        foreach ((int number, RestoredPartition partition) in topic.Partitions.Index())
        {
            string name = $"{topic.Topic.Name}-{number}";
            foreach ((long first, long last) in partition.FindGaps()) notes.Add(gapMessage, $"{name} from {first} to {last}");
            if (expectsRecords && partition is { Sequence.IsEmpty: true, LogStart: null }) notes.Add("The store has no records for", name);
        }
    }

    /// <param name="endsEarly">By partition: true if the operator's limit leaves out records.</param>
    public static void AddCuts(this OperatorNotes notes, RestoredTopic topic, Func<int, bool> endsEarly)
    {
        List<int> cut = [.. Enumerable.Range(0, topic.Partitions.Count).Where(endsEarly)];
        foreach (int i in cut) notes.Add("Records are left out", $"{topic.Topic.Name}-{i} from offset {topic.Partitions[i].End} on");
        bool isWhole = cut.Count == 0 && !topic.Partitions.Any(partition => partition.OmitsCutRanges);
        if (isWhole) notes.Add("No record comes after that point, so none is left out", topic.Topic.Name);
    }

    public static void AddEarlierCuts(this OperatorNotes notes, RestoredTopic topic)
    {
        const string Note = "Records that a restore has cut are left out; --until with the time of that loss gets them";
        foreach ((int number, RestoredPartition partition) in topic.Partitions.Index())
            if (partition.OmitsCutRanges) notes.Add(Note, $"{topic.Topic.Name}-{number}");
    }

    public static void AddPointCuts(this OperatorNotes notes, RestoredTopic topic)
    {
        foreach ((int number, RestoredPartition partition) in topic.Partitions.Index())
        {
            string name = $"{topic.Topic.Name}-{number}";
            if (partition.CutRecords > 0) notes.Add("Records after the restore point are cut", $"{name} from offset {partition.End} on");
            // MissedEnd is null, unless the store lacks the objects to end at the restore point. Then it is the point's end offset.
            if (partition.MissedEnd <= partition.End.Value)
                notes.Add("The store lacks the state at the restore point, so later records come back, maybe half a transaction", name);
        }
    }

    /// <param name="free">Null if it is unknown.</param>
    public static void AddLackOfRoom(this OperatorNotes notes, long needed, long? free)
    {
        if (needed == 0 || free is not { } room || needed <= room) return;
        notes.Add(
            "The records may not fit. Add disk space or brokers, or the restore waits once a disk is full",
            $"each broker needs about {needed >> 20} MiB, "
            + $"and this one has {Math.Max(0, room) >> 20} MiB above chronik.storage.reserve-bytes");
    }

    public static void AddWaitingSchedule(this OperatorNotes notes, RestoredTopic topic)
    {
        bool lacksCursor = topic.Partitions.Any(partition => partition is { Sequence.Count: > 0, Positions: null or { Schedule: null } });
        if (lacksCursor && topic.Topic.Configs.ContainsKey(ScheduleConfigs.Target))
            notes.Add($"The schedule delivers nothing until you set {ScheduleConfigs.ResumeAt}", topic.Topic.Name);
    }
}
