using Chronik.Model;
using static Chronik.Metadata.TopicChangeKind;

namespace Chronik.Metadata;

/// <param name="Kinds">The commands that must keep the rule.</param>
/// <param name="Doc">The rule as a sentence in docs/reference/topic-settings.md.</param>
/// <param name="Check">Returns why a change breaks the rule; null if it does not.</param>
internal sealed record TopicRule(
    TopicChangeKind Kinds, string Doc, Func<TopicChange, string?> Check, KafkaError Error = KafkaError.InvalidConfig);

/// <summary>
/// Which settings go together, in one topic and between topics. Every command that creates or changes a topic asks this table.
/// <see cref="TopicConfigTable"/> judges each value by itself.
/// </summary>
internal static class TopicRules
{
    // No rule applies to a restore: a change of the brokers' defaults can make a topic break a rule, and it must still be restorable.
    // An undo keeps only the rules that follow from the topic's name, because the operator can choose another one.
    private const TopicChangeKind SetConfigs = Create | Configure;

    /// <summary>The rules that need only the values in effect, which is all that <see cref="TopicConfigs.Conflict"/> has.</summary>
    public static readonly IReadOnlyList<(string Doc, Func<Func<string, string>, string?> Check)> ValueRules =
    [
        ("min.compaction.lag.ms must not exceed max.compaction.lag.ms.", TopicConfigs.RefuseCompactionLags),
        ("With remote.storage.enable, a topic with compaction, key.index or schedule.target cannot have a shorter local retention.",
            RemoteConfigs.RefuseShorterLocalRetention),
        ("With remote.storage.enable, the local retention must not exceed the retention.", RemoteConfigs.RefuseLongerLocalRetention),
    ];

    /// <summary>The client hears of the first rule that its change breaks.</summary>
    public static readonly IReadOnlyList<TopicRule> All =
    [
        new(Create, "A schedule's target cannot be internal, be a schedule, validate schemas, or have key.index=versions.",
            ScheduleConfigs.RefuseTarget),
        new(Configure, "schedule.target and schedule.delay.ms cannot change.",
            change => ScheduleConfigs.RefuseChange(change.Before.Configs, change.Configs)),
        .. ValueRules.Select(rule => new TopicRule(SetConfigs, rule.Doc, change => rule.Check(RemoteConfigs.ValuesToValidate(change)))),
        new(SetConfigs, "chronik.schema.validation=payload needs the validation of keys or values.",
            change => SchemaConfigs.Conflict(change.Configs)),
        new(SetConfigs, "The other schedule.* settings need schedule.target.",
            change => ScheduleConfigs.RefuseWithoutTarget(change.Configs)),
        new(SetConfigs, "A schedule gets cleanup.policy=delete and message.timestamp.type=LogAppendTime, and accepts no other values.",
            change => ScheduleConfigs.RefuseWithoutImplied(change.Configs)),
        new(SetConfigs, "schedule.delay.ms must not exceed schedule.max.delay.ms.",
            change => ScheduleConfigs.RefuseDelay(change.Configs)),
        new(SetConfigs, "remote.storage.enable needs brokers with an object store.",
            RemoteConfigs.RefuseWithoutStore),
        new(Configure, "Turning off remote.storage.enable needs remote.log.delete.on.disable=true.",
            RemoteConfigs.RefuseDisabling),
        new(Configure, "Only a new topic can get key.index=versions. It keeps that setting and its cleanup.policy.",
            change => KeyIndexConfigs.RefuseChange(change.Before.Configs, change.Configs)),
        new(SetConfigs, "key.erase.ms, key.index.header and key.required.headers need key.index=versions.",
            change => KeyIndexConfigs.RefuseWithoutVersions(change.Configs)),
        new(SetConfigs, "A compacted topic cannot have key.index.header.",
            change => KeyIndexConfigs.RefuseCompactedHeaderIndex(RemoteConfigs.ValuesToValidate(change))),
        new(Configure, "key.erase.ms can be changed, but not removed.",
            KeyIndexConfigs.RefuseEndOfErasure),
        new(Create, "An internal topic, a schedule or a topic with key.index=versions cannot have chronik.import.source.",
            ImportConfigs.RefuseUnchecked),
        new(Configure, "Only a new topic can get chronik.import.source or chronik.import.epoch. They can be removed, but not changed.",
            ImportConfigs.RefuseChange),
        new(Create | Undo,
            "The registry's topic _schemas has one partition, cleanup.policy=compact, durability=fsync, and no key.index=versions.",
            SchemasTopic.RefuseNew),
        new(Configure, "The registry's topic _schemas keeps cleanup.policy=compact, and cannot get durability=relaxed.",
            SchemasTopic.RefuseChange),
        new(SetConfigs | Undo, "A schedule's target cannot get schedule.target, schema validation or key.index=versions.",
            DeliveryTargets.RefuseToStopSchedule),
        new(SetConfigs | Undo,
            "A group's dead-letter topic cannot get compaction, schedule.target, schema validation or key.index=versions.",
            DeliveryTargets.RefuseToStopLetters),
        new(AddPartitions, "The registry's topic _schemas keeps its one partition.",
            SchemasTopic.RefuseChange, KafkaError.PolicyViolation),
        new(AddPartitions, "A topic with key.index=versions keeps its number of partitions.",
            change => KeyIndexConfigs.RefuseMorePartitions(change.Configs), KafkaError.InvalidPartitions),
    ];

    /// <summary>Null if the change keeps all rules.</summary>
    public static Refusal? FindRefusal(TopicChange change)
    {
        foreach (TopicRule rule in All)
            if (rule.Kinds.HasFlag(change.Kind) && rule.Check(change) is { } reason) return new Refusal(rule.Error, reason);
        return null;
    }
}
