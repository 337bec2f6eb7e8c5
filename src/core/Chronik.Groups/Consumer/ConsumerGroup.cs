using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>The state of a consumer group (KIP-848).</summary>
internal sealed record ConsumerGroup : GroupImage<ConsumerGroup, ConsumerMember>
{
    /// <summary>The member ids of static members, by instance id.</summary>
    public ImmutableDictionary<string, string> StaticMembers { get; init; } =
        ImmutableDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// The topics that match each regular expression of the members. A new expression has no entry until its search ends.
    /// </summary>
    public ImmutableSortedDictionary<string, ResolvedTopics> Expressions { get; init; } =
        ImmutableSortedDictionary.Create<string, ResolvedTopics>(StringComparer.Ordinal);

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
        return matched.Topics.Count > 0 ? NameList.From(member.Topics.Concat(matched.Topics)) : member.Topics;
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

    /// <summary>
    /// Adds or replaces a member, and updates <c>StaticMembers</c>. In a log that an older version wrote, a member's instance id may
    /// change. Its old instance id then becomes free.
    /// </summary>
    public override ConsumerGroup With(ConsumerMember member)
    {
        if (Members.GetValueOrDefault(member.Id)?.InstanceId == member.InstanceId) return base.With(member);
        ImmutableDictionary<string, string> others = StaticMembersWithout(member.Id);
        return base.With(member) with { StaticMembers = member.InstanceId is { } id ? others.SetItem(id, member.Id) : others };
    }

    public override ConsumerGroup Without(string memberId) =>
        base.Without(memberId) with { StaticMembers = StaticMembersWithout(memberId) };

    private ImmutableDictionary<string, string> StaticMembersWithout(string memberId)
    {
        string? instanceId = Members.GetValueOrDefault(memberId)?.InstanceId;
        if (instanceId is null) return StaticMembers;
        bool holdsInstanceId = StaticMembers.GetValueOrDefault(instanceId) == memberId;
        return holdsInstanceId ? StaticMembers.Remove(instanceId) : StaticMembers;
    }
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

    /// <summary>The group.instance.id of a static member, or null.</summary>
    public string? InstanceId { get; init; }

    /// <summary>Subscribed names, sorted and without repetitions.</summary>
    public NameList Topics { get; init; } = NameList.Empty;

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
        + (BytesPerPartition * (Assigned.Count + Revoked.Count + Target.Count));

    public override bool HasSubscriptionOf(ImageMember earlier) =>
        earlier is ConsumerMember known && Topics.Equals(known.Topics) && Expression == known.Expression;
}
