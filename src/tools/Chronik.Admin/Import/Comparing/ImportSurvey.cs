using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Runs a <see cref="CopyVerification"/>, and shows its progress.</summary>
internal delegate Task<VerifiedTopic> VerifyTopic(ImportStatus topic);

/// <summary>Finds the <see cref="ImportStatus"/> of topics. All commands judge a copy by these checks.</summary>
internal static class ImportSurvey
{
    /// <summary>Compares the ends of both clusters' topics, sorted by name.</summary>
    /// <exception cref="ClientException">A partition has not answered within the timeout.</exception>
    public static async Task<IReadOnlyList<ImportStatus>> ReadAsync(ImportClusters clusters, IEnumerable<string> names)
    {
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        return await ReadAsync(clusters, source, names, positionsHere: null);
    }

    /// <summary>As <see cref="ReadAsync(ImportClusters, IEnumerable{string})"/>, and also checks each partition's next batch.</summary>
    /// <param name="pauseMax">How long the source's quotas may pause the checks, before the rest is left out; null for no limit.</param>
    /// <param name="positionsHere">Of all groups; null to list them if a check needs them.</param>
    public static async Task<IReadOnlyList<ImportStatus>> ReadWithNextAsync(
        ImportClusters clusters, IEnumerable<string> names, TimeSpan? pauseMax = null, IReadOnlyList<GroupPosition>? positionsHere = null)
    {
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        source.PauseMax = pauseMax;
        IReadOnlyList<ImportStatus> all = await ReadAsync(clusters, source, names, positionsHere);
        await CopyCheck.CheckNextAsync(source, all.SelectMany(topic => topic.Partitions));
        return all;
    }

    /// <summary>Compares all records of the chosen topics, unless they have a problem already. A difference becomes one.</summary>
    public static async Task<IReadOnlyList<ImportStatus>> VerifyAsync(
        IEnumerable<ImportStatus> topics, Func<ImportStatus, bool> isChosen, VerifyTopic verify)
    {
        List<ImportStatus> verified = [];
        foreach (ImportStatus topic in topics)
        {
            bool isDue = topic.Problem is null && isChosen(topic);
            verified.Add(isDue && (await verify(topic)).Differences is [var first, ..] ? topic with { Difference = first } : topic);
        }

        return verified;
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

    /// <exception cref="ClientException">A topic has no copy, or has a <see cref="ImportStatus.Problem"/>.</exception>
    public static void ThrowIfAnyProblem(IEnumerable<ImportStatus> topics)
    {
        foreach ((ImportTopic topic, string? problem) in topics.Select(one => (one.Topic, one.Problem)))
        {
            if (problem is not null) throw new ClientException($"{topic.Name}: {problem}");
            if (topic.Copy is null) throw new ClientException($"{topic.Name} is not imported. `chronik import run` copies it.");
        }
    }

    private static async Task<IReadOnlyList<ImportStatus>> ReadAsync(
        ImportClusters clusters, LeaderRequests source, IEnumerable<string> names, IReadOnlyList<GroupPosition>? positionsHere)
    {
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
            if (Unchecked(all) is not [var failed, ..])
            {
                await MissedRecords.StopIfNeededAsync(
                    clusters, [.. all.SelectMany(topic => topic.Partitions).Where(copy => copy.Missed is not null)], positionsHere);
                return all;
            }

            retries.ThrowIfExpired($"{failed.Name}: {failed.Problem}");
            await Task.Delay(RetryTimeout.Backoff, clusters.Stop);
        }

        PartitionCopy[] CopiesOf(ImportTopic topic) =>
            topic.WhyOtherSource is null ? [.. topic.Routes.Select(route => done.GetValueOrDefault(route) ?? new(route))] : [];

        PartitionCopy[] Unchecked(IEnumerable<ImportStatus> topics) =>
            [.. topics.SelectMany(topic => topic.Partitions).Where(copy => !done.ContainsKey(copy.Route))];
    }
}
