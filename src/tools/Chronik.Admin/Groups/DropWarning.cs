using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Records of a share group have recently failed without a dead letter, or expired: their topic deleted them unfinished.</summary>
/// <param name="Count">All drops since the group began or was reset, also the older ones.</param>
/// <param name="IsPartial">True if there may be more.</param>
/// <param name="AgeSeconds">The time since the last drop.</param>
internal sealed record DropWarning(string Group, string Topic, long Count, bool IsPartial, long AgeSeconds)
{
    /// <summary>The warning ends after this time, because a dropped record cannot be marked as handled.</summary>
    public const int LastsHours = 24;

    public static readonly string Cure =
        $"To keep failed records, a group needs the setting {DeadLetterConfigs.Topic}. "
        + "Records expire if their topic deletes them before the group has finished them: check its retention. "
        + $"This warning ends {LastsHours} h after the last drop.";

    /// <summary>Null without a recent drop.</summary>
    public static DropWarning? Of(string group, string topic, JobCounts? jobs, DateTimeOffset now)
    {
        if (jobs?.LastDropMs is not { } lastMs) return null;
        long ageSeconds = Math.Max(0, now.ToUnixTimeMilliseconds() - lastMs) / 1000; // The leader's clock may be ahead.
        return ageSeconds < LastsHours * TimeSpan.SecondsPerHour ? new(group, topic, jobs.Dropped, jobs.IsPartial, ageSeconds) : null;
    }

    public static DropWarning[] Of(GroupDetails group, DateTimeOffset now) =>
    [
        .. group.Partitions.GroupBy(row => row.Topic, row => row.Jobs)
            .Select(topic => Of(group.Group, topic.Key, JobCounts.Sum(topic), now)).OfType<DropWarning>(),
    ];

    public string CountInWords() => $"dropped {(IsPartial ? "at least " : "")}{Words.Count(Count, "failed or expired record")} of {Topic}";

    public string InWords() => $"{CountInWords()}, the last one {Words.Duration(TimeSpan.FromSeconds(AgeSeconds))} ago";
}
