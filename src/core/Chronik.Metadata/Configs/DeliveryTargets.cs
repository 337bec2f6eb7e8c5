using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides which topics may receive scheduled records and dead letters.</summary>
/// <remarks>
/// A delivery skips the checks of a Produce request. So the receiving topic, the target, must have no config that relies on those checks,
/// such as schema validation. A flaw is a config that rules out deliveries, worded for a message: "validates schemas".
/// </remarks>
internal sealed class DeliveryTargets(MetadataImage image, NodeId node, BrokerSettings settings)
{
    private const string Compacted = "is compacted, and letters may have no key";

    public static DeliveryTargets Of(Draft draft) => new(draft.Image, draft.Context.Self, draft.Context.Settings);

    /// <summary>The schedules and the groups with dead letters, by the name of their target.</summary>
    public static ILookup<string?, ConfigResource> SourcesByTarget(MetadataImage image)
    {
        List<(string? Target, ConfigResource Source)> routes = [];
        foreach (TopicImage topic in image.Topics.Values)
            if (ScheduleConfigs.TargetOf(topic.Configs) is { } target) routes.Add((target, ConfigResource.OfTopic(topic.Name)));
        foreach (string groupId in image.GroupConfigs.Keys)
            foreach (string target in DeadLetterConfigs.TopicsOf(image, groupId)) routes.Add((target, ConfigResource.OfGroup(groupId)));
        return routes.ToLookup(route => route.Target, route => route.Source);
    }

    /// <summary>Refuses a change after which a schedule could no longer deliver to the topic.</summary>
    public static string? RefuseToStopSchedule(TopicChange change)
    {
        if (NewFlaw(change, topic => Flaw(topic.Configs)) is not { } flaw) return null;
        string? schedule = change.Draft.Image.Topics.Values.Where(topic => ScheduleConfigs.TargetOf(topic.Configs) == change.Name)
            .Select(topic => topic.Name).Min(StringComparer.Ordinal);
        return schedule is null
            ? null
            : $"{change.Name} is the {ScheduleConfigs.Target} of {schedule}, which cannot deliver to a topic that {flaw}. "
                + $"{WayOut(change)}, or delete {schedule} first.";
    }

    /// <summary>
    /// Refuses a change after which a group's dead letters could no longer go to the topic. Turning off errors.deadletterqueue.group.enable
    /// is allowed, because it is meant to stop them.
    /// </summary>
    public static string? RefuseToStopLetters(TopicChange change)
    {
        if (change.Value(DeadLetterConfigs.Consent) != "true" || NewFlaw(change, FlawForLetters) is not { } flaw) return null;
        MetadataImage image = change.Draft.Image;
        string? group = image.GroupConfigs.Keys.Where(id => DeadLetterConfigs.TopicsOf(image, id).Contains(change.Name))
            .Min(StringComparer.Ordinal);
        return group is null
            ? null
            : $"{change.Name} gets the dead letters of the group {group}, which cannot go to a topic that {flaw}. "
                + $"{WayOut(change)}, or change the group's {DeadLetterConfigs.Topic} first.";
    }

    /// <summary>Why a setting cannot name a target; null if it can. The topic may be created later.</summary>
    public static string? RefuseName(DeliveryTarget target) =>
        target.IsMissing ? TopicNames.Refusal(target.Topic)?.TrimEnd('.') : target.Problem;

    public DeliveryTarget ForSchedule(string name)
    {
        bool isInternal = name.StartsWith("__", StringComparison.Ordinal) || name == TopicNames.Schemas;
        if (isInternal) return DeliveryTarget.Refusing(name, "is internal");
        if (!image.Topics.TryGetValue(name, out TopicImage? topic))
            return DeliveryTarget.Refusing(name, "does not exist") with { IsMissing = true };
        if (Flaw(topic.Configs) is { } flaw) return DeliveryTarget.Refusing(name, flaw);
        return new DeliveryTarget(name, topic.Partitions.Length, TopicConfigs.Parse(image, topic, node, settings), null);
    }

    public DeliveryTarget ForDeadLetters(string name)
    {
        string prefix = BrokerConfigs.Value(image, node, settings, DeadLetterConfigs.Prefix);
        if (!name.StartsWith(prefix, StringComparison.Ordinal))
            return DeliveryTarget.Refusing(name, $"does not begin with \"{prefix}\" ({DeadLetterConfigs.Prefix})");
        DeliveryTarget target = ForSchedule(name);
        if (target.Config is null) return target;
        if (target.Config.IsCompacted) return DeliveryTarget.Refusing(name, Compacted);
        return DeadLetterConfigs.Consents(image.Topics[name])
            ? target
            : DeliveryTarget.Refusing(name, $"needs {DeadLetterConfigs.Consent}=true");
    }

    private static string WayOut(TopicChange change) =>
        change.Kind == TopicChangeKind.Undo ? "Choose another name" : "Leave that setting out";

    /// <summary>Why a topic with these configs takes no deliveries; null if it does.</summary>
    private static string? Flaw(IReadOnlyDictionary<string, string> configs)
    {
        if (ScheduleConfigs.TargetOf(configs) is not null) return $"has a {ScheduleConfigs.Target} itself";
        if (KeyIndexConfigs.ModeOf(configs) == KeyIndexMode.Versions) return "has key.index=versions";
        return SchemaConfigs.ChecksOf(configs) == SchemaChecks.None ? null : "validates schemas";
    }

    private static string? FlawForLetters(TopicChange topic)
    {
        if (Flaw(topic.Configs) is { } flaw) return flaw;
        return TopicConfigs.Compacts(TopicConfigs.CleanupPolicy, topic.Value(TopicConfigs.CleanupPolicy)) ? Compacted : null;
    }

    /// <summary>
    /// The flaw that a change brings; null if there is none, or if the topic had a flaw before. A restore or an older version may have left
    /// such a target, and its other settings must remain changeable.
    /// </summary>
    private static string? NewFlaw(TopicChange change, Func<TopicChange, string?> flawOf)
    {
        bool hadFlaw = change.Kind == TopicChangeKind.Configure && flawOf(change with { Configs = change.Before.Configs }) is not null;
        return hadFlaw ? null : flawOf(change);
    }
}
