using System.Collections.Immutable;
using System.Globalization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on AlterConfigs and IncrementalAlterConfigs. All changes of a resource succeed, or none.</summary>
internal static class ConfigCommands
{
    private const int GroupsMax = 100_000;
    private const int SubscriptionsMax = 1_000;
    private const int NameMax = 1_000;

    public static IEnumerable<ConfigResult> Alter(Draft draft, AlterConfigs alter)
    {
        HashSet<ConfigResource> duplicates = Duplicates.Of(alter.Resources.Select(resource => resource.Resource));
        foreach (ConfigReplacement replacement in alter.Resources)
        {
            List<ConfigChange> changes =
            [
                .. replacement.Configs.Select(config => new ConfigChange(config.Key, ConfigOperation.Set, config.Value)),
            ];
            yield return AlterOne(draft, replacement.Resource, duplicates, changes, replacesAll: true);
        }
    }

    public static IEnumerable<ConfigResult> Alter(Draft draft, IncrementalAlterConfigs alter)
    {
        HashSet<ConfigResource> duplicates = Duplicates.Of(alter.Resources.Select(resource => resource.Resource));
        foreach (ConfigAlteration alteration in alter.Resources)
            yield return AlterOne(draft, alteration.Resource, duplicates, alteration.Changes, replacesAll: false);
    }

    /// <summary>Why a topic cannot have its leaders in this data centre; null if it can, or if the value does not ask for it.</summary>
    public static string? RefuseDataCenter(Draft draft, string name, string value)
    {
        if (name != TopicConfigs.LeaderDataCenter || value.Length == 0) return null;
        string[] known = [.. draft.Image.Brokers.Values.Select(broker => broker.DataCenter).OfType<string>().Distinct().Order()];
        if (known.Contains(value)) return null;
        string others = known.Length > 0 ? $"brokers are in {string.Join(", ", known)}" : "no broker has one (chronik.datacenter)";
        return $"Invalid value {value} for configuration {name}: no broker is in this data centre; {others}.";
    }

    /// <summary>The value of a config for a topic that does not set it.</summary>
    public static string DefaultOf(Draft draft, string key)
    {
        ConfigKey known = TopicConfigs.Find(key)!;
        return known.BrokerKey is { } inherited
            ? BrokerConfigs.Value(draft.Image, draft.Context.Self, draft.Context.Settings, inherited) : known.Default;
    }

    private static ConfigResult AlterOne(
        Draft draft, ConfigResource resource, HashSet<ConfigResource> duplicates, IReadOnlyList<ConfigChange> changes, bool replacesAll)
    {
        ConfigResult Refused(KafkaError error, string message) => new(error, message, resource);

        if (duplicates.Contains(resource))
            return Refused(KafkaError.InvalidRequest, $"Each resource must appear at most once; {resource} does not.");
        Refusal? refusal = RefuseResource(draft, resource);
        if (refusal is not null) return Refused(refusal.Error, refusal.Message);
        HashSet<string> duplicateKeys = Duplicates.Of(changes.Select(change => change.Key));
        if (duplicateKeys.Count > 0)
            return Refused(KafkaError.InvalidRequest, $"Error due to duplicate config keys: {string.Join(", ", duplicateKeys)}");

        ImmutableSortedDictionary<string, string> before = draft.Image.ConfigsOf(resource);
        ImmutableSortedDictionary<string, string> after = replacesAll ? KeptOnReplace(before) : before;
        foreach (ConfigChange change in changes)
        {
            refusal = ApplyChange(draft, resource, change, ref after);
            if (refusal is not null) return Refused(refusal.Error, refusal.Message);
        }

        if (resource.Kind == ConfigResourceKind.Topic)
            refusal = TopicRules.FindRefusal(new TopicChange(draft, TopicChangeKind.Configure, resource.Name, after));
        if (refusal is not null) return Refused(refusal.Error, refusal.Message);
        if (before.IsEmpty && !after.IsEmpty && RefuseOneMore(draft.Image, resource) is { } full)
            return Refused(KafkaError.PolicyViolation, full);
        foreach (string key in before.Keys.Except(after.Keys)) draft.Add(new ConfigChanged(resource, key, null));
        foreach ((string key, string value) in after)
            if (before.GetValueOrDefault(key) != value) draft.Add(new ConfigChanged(resource, key, value));
        return new ConfigResult(KafkaError.None, null, resource);
    }

    /// <summary>
    /// The configs that survive when AlterConfigs replaces all: only schedule.id.scope=partition. An older application does not know that
    /// key, and without it, scheduled records with the same id in different partitions would replace each other.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> KeptOnReplace(ImmutableSortedDictionary<string, string> configs) =>
        configs.GetValueOrDefault(ScheduleConfigs.IdScope) == ScheduleConfigs.PartitionScope
            ? MetadataImage.NoConfigs.Add(ScheduleConfigs.IdScope, ScheduleConfigs.PartitionScope)
            : MetadataImage.NoConfigs;

    private static Refusal? ApplyChange(
        Draft draft, ConfigResource resource, ConfigChange change, ref ImmutableSortedDictionary<string, string> configs)
    {
        if (change.Operation == ConfigOperation.Delete)
        {
            configs = configs.Remove(change.Key);
            return null;
        }

        if (!Enum.IsDefined(change.Operation))
            return new(KafkaError.InvalidRequest, $"Unknown operation type {(byte)change.Operation} for configuration {change.Key}.");
        if (change.Value is null) return new(KafkaError.InvalidRequest, $"Null value not supported for : {change.Key}");

        string value = change.Value.Trim();
        if (change.Operation is ConfigOperation.Append or ConfigOperation.Subtract)
        {
            if (FindKey(resource, change.Key) is { Type: not ConfigType.List } key)
            {
                string operation = change.Operation.ToString().ToUpperInvariant();
                string type = key.Type.ToString().ToUpperInvariant();
                return new(ErrorOf(resource), $"Can't {operation} to key {key.Name} because its type is {type}, not LIST.");
            }

            if (FindKey(resource, change.Key) is not null) value = Combine(draft, resource, change, configs);
        }

        string? reason = RefuseValue(draft, resource, change.Key, value) ?? RefuseDataCenter(draft, change.Key, value);
        if (reason is not null) return new(ErrorOf(resource), reason);
        configs = configs.SetItem(change.Key, ConfigValues.Canonical(FindKey(resource, change.Key)!, value));
        return null;
    }

    /// <summary>The current list with items appended or removed.</summary>
    private static string Combine(
        Draft draft, ConfigResource resource, ConfigChange change, ImmutableSortedDictionary<string, string> configs)
    {
        string current = configs.GetValueOrDefault(change.Key) ?? Inherited(draft, resource, change.Key);
        string[] items = ConfigValues.List(change.Value!);
        string[] currentItems = ConfigValues.List(current);
        return string.Join(',', change.Operation == ConfigOperation.Append ? currentItems.Union(items) : currentItems.Except(items));
    }

    private static string Inherited(Draft draft, ConfigResource resource, string key)
    {
        DecisionContext context = draft.Context;
        return resource.Kind switch
        {
            ConfigResourceKind.Topic =>
                TopicConfigs.Value(draft.Image, draft.Image.Topics[resource.Name], context.Self, context.Settings, key),
            ConfigResourceKind.Broker => BrokerConfigs.Value(draft.Image, context.Self, context.Settings, key),
            _ => FindKey(resource, key)!.Default,
        };
    }

    private static Refusal? RefuseResource(Draft draft, ConfigResource resource)
    {
        MetadataImage image = draft.Image;
        switch (resource.Kind)
        {
            case ConfigResourceKind.Topic when resource.Name.Length == 0:
                return new(KafkaError.InvalidRequest, "Default topic resources are not allowed.");
            case ConfigResourceKind.Topic when TopicNames.Refusal(resource.Name) is { } reason:
                return new(KafkaError.InvalidTopicException, reason);
            case ConfigResourceKind.Topic:
                return image.Topics.ContainsKey(resource.Name)
                    ? null
                    : new(KafkaError.UnknownTopicOrPartition, $"The topic '{resource.Name}' does not exist.");
            case ConfigResourceKind.Broker:
                return resource == ConfigResource.AllBrokers || IsRegisteredBroker(image, resource)
                    ? null
                    : new(KafkaError.InvalidRequest, $"Expected the id of a broker or the empty string, but received '{resource.Name}'.");
            case ConfigResourceKind.Group when resource.Name.Length == 0:
                return new(KafkaError.InvalidRequest, "Default group resources are not allowed.");
            case ConfigResourceKind.ClientMetrics when resource.Name.Length == 0:
                return new(KafkaError.InvalidRequest, "Subscription name can't be empty");
            case ConfigResourceKind.Group or ConfigResourceKind.ClientMetrics when resource.Name.Length > NameMax:
                return new(KafkaError.InvalidRequest, $"The name has {resource.Name.Length} characters; at most {NameMax} are allowed.");
            case ConfigResourceKind.Group or ConfigResourceKind.ClientMetrics:
                return null;
            default:
                return new(
                    KafkaError.InvalidRequest,
                    $"Unsupported resource type {(byte)resource.Kind}: not a topic (2), broker (4), client metrics (16) or group (32).");
        }
    }

    private static bool IsRegisteredBroker(MetadataImage image, ConfigResource resource)
    {
        if (!int.TryParse(resource.Name, NumberStyles.None, CultureInfo.InvariantCulture, out int id)) return false;
        NodeId node = new(id);
        return image.Brokers.ContainsKey(node) && ConfigResource.OfBroker(node) == resource; // "01" is not the name of broker 1.
    }

    /// <summary>Groups and subscriptions begin to exist with their first config, so their number needs a limit.</summary>
    private static string? RefuseOneMore(MetadataImage image, ConfigResource resource) => resource.Kind switch
    {
        ConfigResourceKind.Group when image.GroupConfigs.Count >= GroupsMax =>
            $"At most {GroupsMax} groups can have configs. Remove those of unused groups.",
        ConfigResourceKind.ClientMetrics when image.ClientMetrics.Count >= SubscriptionsMax =>
            $"There can be at most {SubscriptionsMax} subscriptions to client metrics. Remove unused ones.",
        _ => null,
    };

    private static string? RefuseValue(Draft draft, ConfigResource resource, string name, string value) => resource.Kind switch
    {
        ConfigResourceKind.Topic => TopicConfigs.Refusal(name, value),
        ConfigResourceKind.Group =>
            GroupConfigs.WhyNotValid(draft.Image, draft.Context, name, value) ?? DeadLetterConfigs.RefuseTarget(draft, name, value),
        ConfigResourceKind.ClientMetrics => ClientMetricsConfigs.WhyNotValid(name, value),
        _ => RefuseBrokerValue(name, value) ?? RemoteConfigs.RefuseCopyAll(draft, name, value),
    };

    private static string? RefuseBrokerValue(string name, string value)
    {
        ConfigKey? key = BrokerConfigs.Find(name);
        if (key is null && UnusedKafkaKeys.Has(name)) return $"{name} is a setting of Kafka that has no effect here. Leave it out.";
        if (key is null)
            return $"Unknown broker config name: {name}{Nearest.Question(name, BrokerConfigs.Keys.Select(known => known.Name))}";
        return key.IsDynamic ? ConfigValues.WhyNotValid(key, value) : $"Cannot update these configs dynamically: {name}";
    }

    private static ConfigKey? FindKey(ConfigResource resource, string name) => resource.Kind switch
    {
        ConfigResourceKind.Topic => TopicConfigs.Find(name),
        ConfigResourceKind.Group => GroupConfigs.Find(name),
        ConfigResourceKind.ClientMetrics => ClientMetricsConfigs.Find(name),
        _ => BrokerConfigs.Find(name),
    };

    /// <summary>A wrong config is INVALID_CONFIG, but INVALID_REQUEST for a broker, as in Kafka (KAFKA-13609).</summary>
    private static KafkaError ErrorOf(ConfigResource resource) =>
        resource.Kind == ConfigResourceKind.Broker ? KafkaError.InvalidRequest : KafkaError.InvalidConfig;
}
