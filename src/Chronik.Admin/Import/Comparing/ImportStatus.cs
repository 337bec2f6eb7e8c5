using Chronik.Client;

namespace Chronik.Admin;

/// <summary>How far the import of one topic is.</summary>
/// <param name="Partitions">Those that both clusters have.</param>
internal sealed record ImportStatus(ImportTopic Topic, IReadOnlyList<PartitionCopy> Partitions)
{
    private const string CausesOfDifference = "A producer has written there after `import finish`, or this topic is no copy";

    /// <summary>Why the topic here does not continue the source's; null if it does, or does not exist.</summary>
    public string? Problem
    {
        get
        {
            if (Topic is { Original: null, IsImporting: true }) return "the source's topic was deleted";
            string? reason = Topic.WhyOtherSource ?? Partitions.Select(copy => copy.StopReason).FirstOrDefault(one => one is not null);
            if (!Topic.IsOrdinary) return reason;
            if (LacksPartitions) reason ??= $"the source has {Topic.Original!.Partitions} partitions, not {Partitions.Count}";
            return reason is null ? null : $"{reason.TrimEnd('.')}. {CausesOfDifference}";
        }
    }

    public string State => (Topic.Copy, Topic.IsImporting, Problem) switch
    {
        (null, _, _) => "not imported",
        (_, true, null) => "importing",
        (_, true, _) => "stopped",
        (_, false, null) => "finished",
        _ => "differs",
    };

    public bool LacksPartitions => Topic.Original?.Partitions > Partitions.Count;

    /// <summary>The source's offsets that the copy lacks, also those of open transactions.</summary>
    public long Lag => Partitions.Sum(copy => Math.Max(0, copy.SourceEnd - Math.Max(copy.End, copy.SourceStart)));

    /// <summary>The source's partitions that have an open transaction.</summary>
    public IEnumerable<PartitionCopy> Unstable => Partitions.Where(copy => copy.SourceStableEnd < copy.SourceEnd);

    /// <summary>Says if an unfinished copy keeps other records than the source. The user may want that, so it stops nothing.</summary>
    public IEnumerable<string> Warnings()
    {
        if (Topic is not { IsImporting: true, Original: { } original, Copy: { } copy }) yield break;
        foreach (string key in DescribedTopic.RetentionKeys.Where(key => original.ValueOf(key) != copy.ValueOf(key)))
            yield return $"{Topic.Name}: {key} is {copy.ValueOf(key)} here, and {original.ValueOf(key)} at the source";
        if (Partitions.FirstOrDefault(one => one.Start > one.SourceStart) is { } shorter)
            yield return $"{shorter.Name}: the offsets {shorter.SourceStart} to {shorter.Start - 1} are deleted here, not at the source";
    }

    /// <summary>Compares the ends of both clusters' topics, sorted by name.</summary>
    /// <exception cref="ClientException">A partition has not answered within the timeout.</exception>
    public static async Task<IReadOnlyList<ImportStatus>> ReadAsync(ImportClusters clusters, IEnumerable<string> names)
    {
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        using LeaderRequests target = LeaderRequests.ToTarget(clusters);
        RetryTimeout retries = clusters.Target.NewRetryTimeout();
        string[] asked = [.. names];
        Dictionary<ImportRoute, PartitionCopy> done = [];
        while (true)
        {
            ImportStatus[] all = [.. (await clusters.DescribeAsync(asked)).Select(topic => new ImportStatus(topic, CopiesOf(topic)))];
            await CopyCheck.CheckImportingAsync(source, target, Unchecked(all.Where(one => one.Topic.IsImporting)));
            await CopyCheck.CheckFinishedAsync(source, target, Unchecked(all.Where(one => one.Topic.IsOrdinary)));
            foreach (PartitionCopy copy in Unchecked(all).Where(copy => copy.Problem is null)) done[copy.Route] = copy;
            if (Unchecked(all) is not [var failed, ..]) return all;
            retries.ThrowIfExpired($"{failed.Name}: {failed.Problem}");
            await Task.Delay(RetryTimeout.Backoff, clusters.Stop);
        }

        PartitionCopy[] CopiesOf(ImportTopic topic) =>
            topic.WhyOtherSource is null ? [.. topic.Routes.Select(route => done.GetValueOrDefault(route) ?? new(route))] : [];

        PartitionCopy[] Unchecked(IEnumerable<ImportStatus> topics) =>
            [.. topics.SelectMany(topic => topic.Partitions).Where(copy => !done.ContainsKey(copy.Route))];
    }

    /// <summary>As <see cref="ReadAsync"/>, and also finds a topic that is stopped by its next batch.</summary>
    public static async Task<IReadOnlyList<ImportStatus>> ReadWithNextAsync(ImportClusters clusters, IEnumerable<string> names)
    {
        IReadOnlyList<ImportStatus> all = await ReadAsync(clusters, names);
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        await CopyCheck.CheckNextAsync(source, all.SelectMany(topic => topic.Partitions));
        return all;
    }

    /// <summary>Waits until the copies have reached offsets of the source, as long as they advance.</summary>
    /// <param name="missing">How much is still missing. It may throw to end the wait.</param>
    /// <exception cref="ClientException">A topic has stopped, or nothing was copied within the timeout.</exception>
    public static async Task<IReadOnlyList<ImportStatus>> WaitAsync(
        ImportClusters clusters, IReadOnlyList<ImportStatus> topics, Func<ImportStatus, long> missing, Action<string> note)
    {
        RetryTimeout patience = clusters.Target.NewRetryTimeout();
        Deadline noteAt = Deadline.In(TimeSpan.FromSeconds(1));
        for (long before = long.MaxValue; ;)
        {
            ThrowIfAnyProblem(topics);
            long left = topics.Sum(missing);
            if (left == 0) return topics;
            if (left < before) patience.Reset();
            before = left;
            string names = Words.FirstFew(topics.Where(one => missing(one) > 0).Select(one => one.Topic.Name));
            patience.ThrowIfExpired(
                $"{names}: the copy lacks {Words.Count(left, "offset")}, and does not advance (--timeout). "
                + "Start `chronik import run`, or read the cause in its output.");
            if (noteAt.HasPassed)
            {
                note($"waiting for the copy of {names}: {Words.Count(left, "offset")} left");
                noteAt = Deadline.In(TimeSpan.FromSeconds(5));
            }

            await Task.Delay(2 * RetryTimeout.Backoff, clusters.Stop);
            topics = await ReadAsync(clusters, topics.Select(one => one.Topic.Name));
        }
    }

    /// <exception cref="ClientException">A topic has no copy, or has a <see cref="Problem"/>.</exception>
    public static void ThrowIfAnyProblem(IEnumerable<ImportStatus> topics)
    {
        foreach ((ImportTopic topic, string? problem) in topics.Select(one => (one.Topic, one.Problem)))
        {
            if (topic.Copy is null) throw new ClientException($"{topic.Name} is not imported. `chronik import run` copies it.");
            if (problem is not null) throw new ClientException($"{topic.Name}: {problem}");
        }
    }
}
