namespace Chronik.Admin;

/// <summary>How far the import of one topic is.</summary>
/// <param name="Partitions">Those that both clusters have.</param>
internal sealed record ImportStatus(ImportTopic Topic, IReadOnlyList<PartitionCopy> Partitions)
{
    private const string CausesOfDifference = "A producer has written there after `import finish`, or this topic is no copy";

    /// <summary>What a comparison of all records has found; null if it has found nothing, or if there was none.</summary>
    public string? Difference { private get; init; }

    /// <summary>Why the topic here does not continue the source's; null if it does, or does not exist.</summary>
    public string? Problem
    {
        get
        {
            if (Topic.Refusal is { } refusal) return refusal;
            if (Difference is not null) return $"{Difference}. {CopyCheck.Remedy}";
            if (Topic is { Original: null, IsImporting: true }) return "the source's topic was deleted";
            string? reason = Topic.WhyOtherSource ?? Partitions.Select(copy => copy.StopReason).FirstOrDefault(one => one is not null);
            if (!Topic.IsOrdinary) return reason;
            if (LacksPartitions) reason ??= $"the source has {Topic.Original!.Partitions} partitions, not {Partitions.Count}";
            return reason is null ? null : $"{reason.TrimEnd('.')}. {CausesOfDifference}";
        }
    }

    public string State => (Topic.Copy, Topic.IsImporting, Problem) switch
    {
        _ when Topic.Refusal is not null => "refused",
        (null, _, _) => "not imported",
        (_, true, null) => "importing",
        (_, true, _) => "stopped",
        (_, false, null) => "finished",
        _ => "differs",
    };

    /// <summary>True for a copy that could go on, but has no importer.</summary>
    public bool IsAbandoned => Problem is null && Partitions.Any(copy => copy.IsAbandoned);

    public bool LacksPartitions => Topic.Original?.Partitions > Partitions.Count;

    /// <summary>The source's offsets that the copy lacks, also those of open transactions.</summary>
    /// <remarks>Deleted offsets do not count. But a copy that must still skip some lacks at least one.</remarks>
    public long Lag => Partitions.Where(copy => copy.End < copy.SourceEnd)
        .Sum(copy => Math.Max(1, copy.SourceEnd - Math.Max(copy.End, copy.SourceStart)));

    /// <summary>True for a compacted copy, unless it is known to have each tombstone of the source.</summary>
    public bool MayMissTombstone => Topic is { IsImporting: true, IsCompacted: true }
        && (!ExactTime.IsRecent(Topic) || Partitions.Any(copy => copy.IsLastRecordGone));

    /// <summary>The source's partitions that have an open transaction.</summary>
    public IEnumerable<PartitionCopy> Unstable => Partitions.Where(copy => copy.SourceStableEnd < copy.SourceEnd);

    /// <summary>What the user should know, although it stops nothing.</summary>
    public IEnumerable<string> Warnings()
    {
        if (Partitions.Count(one => one.IsCheckCutShort) is > 0 and var cut)
            yield return $"{Topic.Name}: the records of {Words.Count(cut, "partition")} are not checked, because of the source's quota";
        if (Topic is not { IsImporting: true, Original: not null }) yield break;
        if (Partitions.FirstOrDefault(one => one.Start > one.SourceStart) is { } shorter)
            yield return $"{shorter.Name}: the offsets {shorter.SourceStart} to {shorter.Start - 1} are deleted here, not at the source";
        if (Partitions.FirstOrDefault(one => one is { Missed.First: > 0, StopReason: null }) is { } overtaken)
            yield return $"{overtaken.Name}: {overtaken.Missed}. `import run` goes on after them";
        if (Partitions.FirstOrDefault(one => one.Route.Source.Epoch > one.Route.Target.Epoch) is { } younger)
            yield return $"{younger.Name}: the source's leader epoch is above the copy's. A program that stores offsets must drop epochs";
        if (Unstable.MaxBy(one => one.HeldOffsets) is { } held)
            yield return $"{held.Name}: {Words.Count(held.HeldOffsets, "offset")} cannot be copied until an open transaction ends";
    }
}
