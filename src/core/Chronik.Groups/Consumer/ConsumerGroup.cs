using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>The state of a consumer group (KIP-848).</summary>
internal sealed record ConsumerGroup : GroupImage<ConsumerGroup, ConsumerMember>
{
    /// <summary>
    /// The topics that match each regular expression of the members. A new expression has no entry until its search ends.
    /// </summary>
    public ImmutableSortedDictionary<string, ResolvedTopics> Expressions { get; init; } =
        ImmutableSortedDictionary.Create<string, ResolvedTopics>(StringComparer.Ordinal);

    /// <summary>The regular expressions that members subscribe to.</summary>
    public Tally<string> SubscribedExpressions { get; private init; } = Tally<string>.Empty;

    /// <summary>The partitions in the members' current assignments.</summary>
    public Tally<PartitionId> Assigned { get; private init; } = Tally<PartitionId>.Empty;

    /// <summary>The partitions that members must give back.</summary>
    public Tally<PartitionId> Revoked { get; private init; } = Tally<PartitionId>.Empty;

    public ClassicSubgroup Classic { get; private init; } = ClassicSubgroup.Empty;

    /// <summary>The topics that any member reads, by name or by expression. Names may repeat.</summary>
    public IEnumerable<string> SubscribedTopics => SubscribedNames.Keys.Concat(
        Expressions.Where(found => SubscribedExpressions.Contains(found.Key)).SelectMany(found => found.Value.Topics));

    /// <summary>The assignor that most members ask for.</summary>
    public string AssignorName => Members.Values
        .Where(member => member.Assignor is not null)
        .GroupBy(member => member.Assignor!)
        .OrderByDescending(votes => votes.Count())
        .ThenBy(votes => votes.Key, StringComparer.Ordinal)
        .FirstOrDefault()?.Key ?? UniformAssignor.Name;

    /// <summary>The topics that a member reads, by name or by expression.</summary>
    public NameList TopicsOf(ConsumerMember member)
    {
        if (member.Expression is null || !Expressions.TryGetValue(member.Expression, out ResolvedTopics? matched)) return member.Topics;
        return member.Topics.Count == 0 ? matched.Topics : NameList.From(member.Topics.Concat(matched.Topics));
    }

    /// <summary>Checks that the sender is a classic member. A static member must also use its current member id.</summary>
    public KafkaError ValidateClassic(string memberId, string? instanceId)
    {
        if (instanceId is not null)
        {
            if (!StaticMembers.TryGetValue(instanceId, out string? current)) return KafkaError.UnknownMemberId;
            if (current != memberId) return KafkaError.FencedInstanceId;
        }

        return Members.GetValueOrDefault(memberId)?.Classic is null ? KafkaError.UnknownMemberId : KafkaError.None;
    }

    protected override ConsumerGroup Replace(ConsumerMember? old, ConsumerMember? next)
    {
        ConsumerGroup group = base.Replace(old, next) with
        {
            Assigned = Replace(Assigned, old?.Assigned ?? PartitionSet.Empty, next?.Assigned ?? PartitionSet.Empty),
            Revoked = Replace(Revoked, old?.Revoked ?? PartitionSet.Empty, next?.Revoked ?? PartitionSet.Empty),
            Classic = Classic.Replace(old, next),
        };
        if (old?.Expression == next?.Expression) return group;
        Tally<string> expressions = SubscribedExpressions.Replace(ExpressionOf(old), ExpressionOf(next), out bool haveChanged);
        return group with { SubscribedExpressions = expressions, ComparedWith = haveChanged ? null : group.ComparedWith };

        static string[] ExpressionOf(ConsumerMember? member) => member?.Expression is { } expression ? [expression] : [];
    }

    private static Tally<PartitionId> Replace(Tally<PartitionId> all, PartitionSet old, PartitionSet next) => old.HasSamePartitions(next)
        ? all
        : all.Replace(old.Except(next).Select(partition => partition.Id), next.Except(old).Select(partition => partition.Id));
}

/// <summary>The topics that a regular expression matched, and the time at which the group got this result.</summary>
internal sealed record ResolvedTopics(NameList Topics, long AtMs);

/// <summary>A member of a <see cref="ConsumerGroup"/>.</summary>
internal sealed record ConsumerMember : ImageMember
{
    /// <summary>The epoch of a static member that has left for a while, and keeps its partitions.</summary>
    public const int StaticLeaveEpoch = -2;

    private const int Overhead = 768;
    private const long BytesPerPartition = 24;
    private const long BytesPerOwnedPartition = 72; // In the indexes of the group.

    /// <summary>Subscribes to all topics that match; null for none.</summary>
    public string? Expression { get; init; }

    /// <summary>The assignor that the member asked for; null for the default.</summary>
    public string? Assignor { get; init; }

    /// <summary>Null for a member that uses the consumer protocol.</summary>
    public ClassicClient? Classic { get; init; }

    /// <summary>The member's current assignment.</summary>
    public PartitionSet Assigned { get; init; } = PartitionSet.Empty;

    /// <summary>True when the client has said that it owns exactly <see cref="Assigned"/>. Not in the log.</summary>
    public bool IsAcknowledged { get; init; }

    /// <summary>Partitions pending revocation. The member still owns them.</summary>
    public PartitionSet Revoked { get; init; } = PartitionSet.Empty;

    /// <summary>The member's target assignment.</summary>
    public PartitionSet Target { get; init; } = PartitionSet.Empty;

    public bool IsAway => Epoch == StaticLeaveEpoch;

    public override object? Revocation => Revoked.Count > 0 ? Revoked : null;

    public override bool IsReconciled => Revoked.Count == 0 && Assigned.HasSamePartitions(Target);

    /// <summary>Approximate memory. The instance id counts twice, because the group also has it as a key.</summary>
    public override long Bytes => Overhead + Topics.Bytes + (Classic?.Bytes ?? 0)
        + (sizeof(char) * (IdsLength + (2L * (InstanceId?.Length ?? 0)) + (Expression?.Length ?? 0)))
        + (BytesPerPartition * (Assigned.Count + Revoked.Count + Target.Count))
        + (BytesPerOwnedPartition * (Assigned.Count + Revoked.Count));

    public override bool HasSubscriptionOf(ImageMember earlier) =>
        earlier is ConsumerMember known && Topics.Equals(known.Topics) && Expression == known.Expression;
}
