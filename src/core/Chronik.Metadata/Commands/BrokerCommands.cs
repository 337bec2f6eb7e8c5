using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on the commands that register, demote, drain and remove brokers, or mark them as live or down.</summary>
/// <remarks>
/// A draining broker gives its replicas to others. A leaving broker drains and is then removed. A standby also counts as draining. An open
/// broker is live and does not drain. The draft collects the command's metadata records, and its image includes them.
/// </remarks>
internal static class BrokerCommands
{
    public static ItemResult Register(Draft draft, RegisterBroker register)
    {
        if (!register.Id.IsSome) return new ItemResult(KafkaError.InvalidRegistration, $"{register.Id} is not a broker id.");
        if (register.Endpoints.IsDefaultOrEmpty || register.Endpoints.Any(endpoint => endpoint.Port is < 1 or > 65535))
            return new ItemResult(KafkaError.InvalidRegistration, $"Broker {register.Id} must have endpoints with ports from 1 to 65535.");
        if (!register.Protocol.Includes(draft.Image.Level))
        {
            string message = $"Broker {register.Id} speaks {FeatureLevel.Name} {register.Protocol}, this cluster is at " +
                             $"{draft.Image.Level}.";
            return new ItemResult(KafkaError.UnsupportedVersion, message);
        }

        BrokerImage broker = register.ToImage();
        if (draft.Image.Brokers.TryGetValue(register.Id, out BrokerImage? known))
        {
            if (known.IsLive && known.Directory != register.Directory && known.Directory != Guid.Empty)
            {
                string message = $"Broker {register.Id} is live with data directory {known.Directory}, not {register.Directory}.";
                return new ItemResult(KafkaError.DuplicateBrokerRegistration, message);
            }

            // The same process has repeated its registration, and nothing has changed.
            if (known.IsAs(broker) && known.Incarnation == broker.Incarnation) return new ItemResult(KafkaError.None, null);
        }

        draft.Add(broker.ToRecord());
        return new ItemResult(KafkaError.None, null);
    }

    public static ItemResult ChangeLiveness(Draft draft, ChangeLiveness change)
    {
        if (!draft.Image.Brokers.TryGetValue(change.Id, out BrokerImage? broker))
            return new ItemResult(KafkaError.BrokerIdNotRegistered, $"No broker has the id {change.Id}.");
        if (broker.IsLive != change.IsLive) draft.Add(new BrokerLivenessChanged(change.Id, change.IsLive));
        return new ItemResult(KafkaError.None, null);
    }

    /// <summary>After a refusal, the caller must drop the records of the draft.</summary>
    public static ItemResult Drain(Draft draft, DrainBroker drain)
    {
        MetadataImage image = draft.Image;
        if (!image.Brokers.TryGetValue(drain.Id, out BrokerImage? broker))
            return new ItemResult(KafkaError.BrokerIdNotRegistered, $"No broker has the id {drain.Id}.");
        bool leaves = drain.IsDraining && (drain.ThenRemove || broker.IsLeaving); // A plain drain request does not cancel a removal.
        bool isStandby = drain.IsDraining && !leaves && (drain.AsStandby || broker.IsStandby); // Nor does it end a standby.
        bool isRepeated = broker.IsDraining == drain.IsDraining && broker.IsLeaving == leaves && broker.IsStandby == isStandby;
        if (!isRepeated) draft.Add(new BrokerDrainingChanged(drain.Id, drain.IsDraining, leaves) { IsStandby = isStandby });
        if (!drain.IsDraining) return new ItemResult(KafkaError.None, null);

        // A repeated command also lowers the factors, because a partition may have lacked a majority the first time.
        string? note = FactorCommands.UndoGrowth(draft);
        if (isRepeated) return new ItemResult(KafkaError.None, note);
        string? reason = RefuseToDrain(image, drain.Id);
        if (leaves) reason ??= RefuseToRemove(draft.Image, broker);
        return reason is null ? new ItemResult(KafkaError.None, note) : new ItemResult(KafkaError.PolicyViolation, reason);
    }

    public static ItemResult Demote(Draft draft, DemoteBroker demote)
    {
        if (!draft.Image.Brokers.TryGetValue(demote.Id, out BrokerImage? broker))
            return new ItemResult(KafkaError.BrokerIdNotRegistered, $"No broker has the id {demote.Id}.");
        if (broker.IsDemoted == demote.IsDemoted)
            return new ItemResult(KafkaError.None, broker.IsDemoted ? "It was demoted already." : "It was not demoted.");
        if (demote.IsDemoted && !draft.Image.Brokers.Values.Any(other => other.Id != demote.Id && other.IsOpen && !other.IsDemoted))
        {
            string message = $"No other broker can lead in place of broker {demote.Id}: all are down, draining or demoted.";
            return new ItemResult(KafkaError.PolicyViolation, message);
        }

        draft.Add(new BrokerDemotionChanged(demote.Id, demote.IsDemoted));
        return new ItemResult(KafkaError.None, null);
    }

    public static ItemResult Unregister(Draft draft, UnregisterBroker unregister)
    {
        if (!draft.Image.Brokers.TryGetValue(unregister.Id, out BrokerImage? broker))
            return new ItemResult(KafkaError.BrokerIdNotRegistered, $"No broker has the id {unregister.Id}.");
        if (broker.IsLive)
        {
            string message = $"Broker {unregister.Id} is live and would register again at once: stop it first.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        int replicas = draft.Image.ReplicaCounts.GetValueOrDefault(unregister.Id);
        if (replicas > 0)
        {
            string message = $"Broker {unregister.Id} holds {replicas} replica(s): move them to other brokers first, " +
                             "with kafka-reassign-partitions or chronik cluster remove.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        draft.Add(new BrokerUnregistered(unregister.Id));
        return new ItemResult(KafkaError.None, null);
    }

    private static string? RefuseToDrain(MetadataImage image, NodeId id) =>
        image.Brokers.Values.Any(other => other.Id != id && other.IsOpen)
            ? null
            : $"Broker {id} is the last one that is live and does not drain, so its replicas cannot move.";

    /// <summary>Why a broker cannot be removed; null if it can.</summary>
    private static string? RefuseToRemove(MetadataImage image, BrokerImage broker)
    {
        NodeId[] leaving = [.. image.Brokers.Values.Where(other => other.IsLeaving || other.Id == broker.Id).Select(other => other.Id)];
        if (2 * leaving.Length > image.Brokers.Count)
        {
            return $"Brokers {string.Join(", ", leaving.OrderBy(id => id.Value))} would be leaving at once, the majority of " +
                   $"{image.Brokers.Count}: wait until the others have left.";
        }

        int open = image.Brokers.Values.Count(other => other.Id != broker.Id && other.IsOpen);
        TopicImage? largest = image.Topics.Values.OrderByDescending(Factor).ThenBy(topic => topic.Name, StringComparer.Ordinal)
            .FirstOrDefault();
        if (largest is not null && Factor(largest) > open)
        {
            return $"Topic '{largest.Name}' has {Factor(largest)} replicas of each partition, and without broker {broker.Id} only {open} " +
                   "broker(s) would be live and not draining: add a broker first, or delete the topic. " +
                   "chronik topic replicas gives it fewer replicas.";
        }

        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                if (RefuseToLose(image, topic.Partitions[i], broker) is { } reason)
                    return $"Partition {topic.Name}-{i}: {reason}";
            }
        }

        return null;
    }

    /// <summary>Why a partition needs its replica on a broker; null if it does not, or has none there.</summary>
    private static string? RefuseToLose(MetadataImage image, PartitionImage partition, BrokerImage broker)
    {
        if (!partition.Replicas.Contains(broker.Id)) return null;
        ImmutableArray<NodeId> inSync = partition.Isr;
        if (broker.IsLive)
        {
            // The replica is copied before it is removed, so a partition with only this one loses nothing.
            return partition.Replicas.Length > 1 && inSync.All(node => node == broker.Id)
                ? $"broker {broker.Id} has the last in-sync replica; wait until another one is in sync."
                : null;
        }

        if (!inSync.Any(node => node != broker.Id && IsLive(node)))
            return $"broker {broker.Id} is down and had the last replica in sync: records that only it has would be lost. Start it first.";
        int live = partition.Replicas.Count(IsLive);
        return 2 * live > partition.Replicas.Length
            ? null
            : $"only {live} of its {partition.Replicas.Length} replicas are live, and a change needs a majority. " +
              "Start another one first. If they are lost for good, delete the topic.";

        bool IsLive(NodeId node) => image.Brokers.TryGetValue(node, out BrokerImage? other) && other.IsLive;
    }

    private static int Factor(TopicImage topic) => topic.Partitions.Max(partition => partition.Target.Length);
}
