using Chronik.Admin;
using Chronik.Http;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The blocked deliveries and open letters that the caller of one request may see.</summary>
/// <remarks>
/// An open letter is a dead letter that was neither sent back nor dismissed. A blocked delivery with a group is about that group's dead
/// letters; one without a group is about a schedule. The cause is hidden from callers who may not read the topic.
/// </remarks>
/// <param name="isLate">True if the figures are those of an earlier request.</param>
internal sealed class SeenFailures(HttpCaller caller, MetadataImage image, BlockedList blocked, LetterCounter counter, bool isLate)
{
    private BlockedDelivery[] Blocked => field ??=
    [
        .. blocked.Rows.Where(row => caller.SeesTopic(row.Topic) && (row.Group is null || caller.Sees(AclResourceType.Group, row.Group)))
            .Select(row => row with { Cause = CauseOf(row) }),
    ];

    /// <summary>
    /// The counts by topic and group. No permission on the group is needed, because a reader of the letters sees its name anyway.
    /// </summary>
    private FailedRecords[] Letters => field ??=
    [
        .. counter.Counts.Where(open => MayRead(open.Topic))
            .SelectMany(open => open.ByGroup, (open, group) =>
                new FailedRecords(open.Topic, group.Key is "" ? null : group.Key, group.Value, open.IsPartial, open.Doubt))
            .OrderByDescending(row => row.Count).ThenBy(row => row.Topic, StringComparer.Ordinal),
    ];

    private HeldRecords[] Held => field ??=
        [.. (blocked.Held ?? []).Where(row => caller.SeesTopic(row.Topic) && caller.Sees(AclResourceType.Group, row.Group))];

    public FailureReport Report(DropWarning[] drops, bool lacksGroups) => new(
        [.. Blocked.Take(ListQuery.Rows)], [.. Letters.Take(ListQuery.Rows)],
        More: ((int[])[Blocked.Length, Letters.Length, drops.Length, Held.Length]).Sum(rows => Math.Max(0, rows - ListQuery.Rows)),
        IsIncomplete: isLate || lacksGroups || blocked.IsIncomplete || !counter.IsComplete)
    {
        Dropped = [.. drops.Take(ListQuery.Rows)],
        Held = [.. Held.Take(ListQuery.Rows)],
    };

    public FailureMarks? OfTopic(string topic) =>
        MarksOf(Blocked.Any(row => row.Group is null && row.Topic == topic), [.. Letters.Where(row => row.Topic == topic)],
            isUncounted: false, dropped: 0);

    public FailureMarks? OfGroup(string group, IEnumerable<DropWarning> drops) =>
        MarksOf(Blocked.Any(row => row.Group == group), [.. Letters.Where(row => row.Group == group)], UncountedTopicOf(group) is not null,
            drops.Sum(row => row.Count));

    public IEnumerable<Finding> FindingsOf(string group)
    {
        // Only deliveries with a hidden cause are reported here. GroupsApi adds the findings that name a cause.
        foreach (BlockedDelivery row in Blocked.Where(row => row.Group == group && row.Cause is null))
            yield return new("bad", $"Dead letters for {row.Topic} cannot be written.", "To see the cause, you need Read on that topic.");
        FailedRecords[] own = [.. Letters.Where(row => row.Group == group)];
        foreach (FailedRecords row in own)
        {
            string advice = $"These records have failed. Mend the cause, then send the letters back or dismiss them. {row.Doubt}";
            yield return new("warn", $"The group has {row.InWords()}.", advice.TrimEnd()) { LetterTopic = row.Topic };
        }

        if (own.Length > 0 || UncountedTopicOf(group) is not { } topic) yield break;
        const string Unknown = "It is not known whether the group has dead letters.";
        yield return MayRead(topic)
            ? new("note", Unknown, $"Not all letters in {topic} are counted.") { LetterTopic = topic }
            : new("note", Unknown, "You need Read on their topic.");
    }

    private static FailureMarks? MarksOf(bool isBlocked, FailedRecords[] letters, bool isUncounted, long dropped) =>
        isBlocked || isUncounted || letters.Length > 0 || dropped > 0
            ? new(isBlocked, letters.Sum(row => row.Count), isUncounted || letters.Any(row => row.IsPartial), dropped)
            : null;

    /// <summary>The first of the group's topics for letters that may have letters that are not counted.</summary>
    private string? UncountedTopicOf(string group) =>
        DeadLetterConfigs.TopicsOf(image, group).FirstOrDefault(topic => image.Topics.ContainsKey(topic) && !IsFullyCounted(topic));

    private bool IsFullyCounted(string topic) =>
        MayRead(topic) && counter.IsFullyCounted(topic) && !Letters.Any(row => row.IsPartial && row.Topic == topic);

    private string? CauseOf(BlockedDelivery row) =>
        row.Cause is { } cause && MayRead(row.Topic) ? HiddenTopics.From(caller, image).Mask(cause) : null;

    private bool MayRead(string topic) => caller.May(AclOperation.Read, AclResourceType.Topic, topic);
}
