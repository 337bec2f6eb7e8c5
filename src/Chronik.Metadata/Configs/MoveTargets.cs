using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Says to which topics the broker may move records. Those records pass none of the checks that a producer's do.</summary>
internal sealed class MoveTargets(MetadataImage image, NodeId node, BrokerSettings settings)
{
    public static MoveTargets Of(Draft draft) => new(draft.Image, draft.Context.Self, draft.Context.Settings);

    public MoveTarget ForSchedule(string name)
    {
        if (name.StartsWith("__", StringComparison.Ordinal) || name == TopicNames.Schemas) return MoveTarget.Refusing(name, "is internal");
        if (!image.Topics.TryGetValue(name, out TopicImage? topic)) return MoveTarget.Refusing(name, "does not exist");
        TopicConfig config = TopicConfigs.Parse(image, topic, node, settings);
        if (config.Schedule is not null) return MoveTarget.Refusing(name, $"has a {ScheduleConfigs.Target} itself");
        if (config.KeyIndex == KeyIndexMode.Versions) return MoveTarget.Refusing(name, "has key.index=versions");
        if (config.SchemaChecks != default) return MoveTarget.Refusing(name, "validates schemas");
        return new MoveTarget(name, topic.Partitions.Length, config, null);
    }

    public MoveTarget ForLetters(string name)
    {
        string prefix = BrokerConfigs.Value(image, node, settings, DeadLetterConfigs.Prefix);
        if (!name.StartsWith(prefix, StringComparison.Ordinal))
            return MoveTarget.Refusing(name, $"does not begin with \"{prefix}\" ({DeadLetterConfigs.Prefix})");
        MoveTarget target = ForSchedule(name);
        if (target.Config is null) return target;
        if (target.Config.IsCompacted) return MoveTarget.Refusing(name, "is compacted, and letters may have no key");
        return image.Topics[name].Configs.GetValueOrDefault(DeadLetterConfigs.Consent) == "true"
            ? target
            : MoveTarget.Refusing(name, $"needs {DeadLetterConfigs.Consent}=true");
    }
}
