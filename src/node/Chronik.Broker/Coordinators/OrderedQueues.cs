using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>Finds the share groups with share.ordering=key whose order more partitions would break. Thread-safe.</summary>
/// <remarks>
/// Added partitions move most keys, also between the old partitions, and each leader keeps only the order of its own records.
/// </remarks>
/// <param name="askLeaders">Returns an answer for each partition.</param>
internal sealed class OrderedQueues(Func<ShareOrder, Task<IReadOnlyList<ShareAnswer>>> askLeaders, TimeProvider time)
{
    /// <summary>Workers that keep up have no lag at most moments. A second look after this time shows that their producers write.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);

    private const string Cure = "Stop the producers, let the workers finish all jobs, and try again.";

    /// <summary>Why the topic must not get more partitions now; null if it may.</summary>
    public async Task<string?> WhyNotGrowAsync(MetadataImage image, TopicImage topic)
    {
        // A schedule's waiting records stay in their partitions, so they would reach the target where their keys no longer are.
        string? target = ScheduleConfigs.TargetOf(topic.Configs);
        if (image.Topics.GetValueOrDefault(target ?? topic.Name) is not { } read) return null;
        string?[] reasons = await Task.WhenAll(GroupConfigs.OrderedGroups(image).Select(CheckAsync)).ConfigureAwait(false);
        return reasons.FirstOrDefault(reason => reason is not null);

        async Task<string?> CheckAsync(string group) =>
            await FindObstacleAsync(group, read, isTarget: target is not null).ConfigureAwait(false) is { } obstacle
                ? $"More partitions would break the order of keys in the group {group} ({QueueKeys.Ordering}={QueueKeys.ByKey}): {obstacle}"
                : null;
    }

    private static string? FindUnfinished(IReadOnlyList<ShareAnswer> answers)
    {
        foreach ((int partition, ShareAnswer answer) in answers.Index())
        {
            if (answer.Error != KafkaError.None) return $"its lag is unknown while partition {partition} has no leader. Try again later.";
            if (answer.Start < 0) return $"it has not begun to read partition {partition}. {Cure}";
        }

        long lag = answers.Sum(answer => answer.Open);
        return lag > 0 ? $"it has {lag} unfinished job(s). {Cure}" : null;
    }

    private async Task<string?> FindObstacleAsync(string group, TopicImage topic, bool isTarget)
    {
        SharePlace[] places = [.. Enumerable.Range(0, topic.Partitions.Length).Select(i => new SharePlace(new PartitionId(topic.Id, i)))];
        ShareOrder question = new(Id: 0, group, ShareOrderKind.Describe, places);
        IReadOnlyList<ShareAnswer> before = await askLeaders(question).ConfigureAwait(false);
        bool readsOtherTopics = before.All(answer => answer.Start < 0) && before.Any(answer => answer.Error == KafkaError.None);
        if (readsOtherTopics) return null;
        if (isTarget)
            return $"it reads this schedule's target {topic.Name}. Create a second schedule with more partitions, and write to that.";
        if (FindUnfinished(before) is { } obstacle) return obstacle;

        await Task.Delay(QuietTime, time).ConfigureAwait(false);
        IReadOnlyList<ShareAnswer> after = await askLeaders(question).ConfigureAwait(false);
        bool hasMoved = before.Zip(after).Any(pair => pair.First.Start != pair.Second.Start);
        return FindUnfinished(after) ?? (hasMoved ? $"it still gets new jobs. {Cure}" : null);
    }
}
