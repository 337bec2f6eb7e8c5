using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// The state of a consumer, share or streams group, as the log has it. The group epoch rises when members or topics change. The assignment
/// epoch catches up when new target assignments are computed. A member's epoch catches up when the member has given back the work outside
/// its target.
/// </summary>
/// <remarks>
/// A request must not visit all members. So <see cref="Replace"/> keeps an index for each question about them. Indexes are not in the log.
/// </remarks>
internal abstract record GroupImage<TImage, TMember>
    where TImage : GroupImage<TImage, TMember>, new()
    where TMember : ImageMember
{
    public static readonly TImage None = new();

    private const int IndexOverhead = 768;
    private const long BytesPerName = 64;

    /// <summary>0 for a group that was never written.</summary>
    public int Epoch { get; init; }

    /// <summary>Tells whether the group's topics have changed.</summary>
    public long TopicsHash { get; init; }

    public int AssignmentEpoch { get; init; }

    public long AssignedAtMs { get; init; }

    /// <summary>By member id.</summary>
    public ImmutableSortedDictionary<string, TMember> Members { get; init; } =
        ImmutableSortedDictionary.Create<string, TMember>(StringComparer.Ordinal);

    /// <summary>The catalogue that <see cref="TopicsHash"/> was last compared with; null once the subscribed topics have changed.</summary>
    public ITopicCatalogue? ComparedWith { get; init; }

    /// <summary>The member ids of static members, by instance id.</summary>
    public ImmutableDictionary<string, string> StaticMembers { get; private init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The topics that members subscribe to by name.</summary>
    public Tally<string> SubscribedNames => Subscriptions.Names;

    /// <summary>Approximate memory of the indexes, without what <see cref="ImageMember.Bytes"/> counts.</summary>
    public long IndexBytes => Members.IsEmpty ? 0 : IndexOverhead + (BytesPerName * SubscribedNames.KeyCount);

    public bool AreAllAtTarget => ReconciledEpochs.CountOf(AssignmentEpoch) == Members.Count;

    public virtual string StateName
    {
        get
        {
            if (Members.IsEmpty) return "Empty";
            if (Epoch > AssignmentEpoch) return "Assigning";
            return AreAllAtTarget ? "Stable" : "Reconciling";
        }
    }

    private Subscriptions Subscriptions { get; init; } = Subscriptions.None;

    /// <summary>The epochs of the members that have their targets.</summary>
    private Tally<int> ReconciledEpochs { get; init; } = Tally<int>.Empty;

    public bool IsAtTarget(TMember member) => member.Epoch == AssignmentEpoch && member.IsReconciled;

    public TMember? MemberOfInstance(string? instanceId) =>
        instanceId is not null && StaticMembers.TryGetValue(instanceId, out string? memberId) ? Members[memberId] : null;

    /// <summary>Adds or replaces a member.</summary>
    public TImage With(TMember member) => Replace(Members.GetValueOrDefault(member.Id), member);

    public TImage Without(string memberId) => Members.TryGetValue(memberId, out TMember? old) ? Replace(old, next: null) : (TImage)this;

    /// <summary>Updates the members and their indexes.</summary>
    /// <param name="old">Null for a new member.</param>
    /// <param name="next">Null for a member that is removed.</param>
    protected virtual TImage Replace(TMember? old, TMember? next)
    {
        int[] oldEpoch = old is { IsReconciled: true } ? [old.Epoch] : [];
        int[] nextEpoch = next is { IsReconciled: true } ? [next.Epoch] : [];
        return (TImage)(this with
        {
            Members = next is null ? Members.Remove(old!.Id) : Members.SetItem(next.Id, next),
            StaticMembers = ReplaceStatic(old, next),
            ReconciledEpochs = oldEpoch.SequenceEqual(nextEpoch) ? ReconciledEpochs : ReconciledEpochs.Replace(oldEpoch, nextEpoch),
            Subscriptions = Subscriptions.Replace(old?.Topics ?? NameList.Empty, next?.Topics ?? NameList.Empty, out bool hasOtherNames),
            ComparedWith = hasOtherNames ? null : ComparedWith,
        });
    }

    /// <summary>In a log that an older version wrote, a member's instance id may change. Its old instance id then becomes free.</summary>
    private ImmutableDictionary<string, string> ReplaceStatic(TMember? old, TMember? next)
    {
        ImmutableDictionary<string, string> holders = StaticMembers;
        if (old?.InstanceId == next?.InstanceId) return holders;
        if (old?.InstanceId is { } freed && holders.GetValueOrDefault(freed) == old.Id) holders = holders.Remove(freed);
        return next?.InstanceId is { } taken ? holders.SetItem(taken, next.Id) : holders;
    }
}

/// <summary>A member of a <see cref="GroupImage{TImage, TMember}"/>.</summary>
internal abstract record ImageMember
{
    public required string Id { get; init; }

    /// <summary>The group.instance.id of a static member, or null. Share groups have none.</summary>
    public string? InstanceId { get; init; }

    /// <summary>Subscribed names. In a streams group, the topology has them instead.</summary>
    public NameList Topics { get; init; } = NameList.Empty;

    public string? RackId { get; init; }

    public string ClientId { get; init; } = "";

    public string ClientHost { get; init; } = "";

    /// <summary>How long the member may take to give work back.</summary>
    public int RebalanceTimeoutMs { get; init; }

    public int Epoch { get; init; }

    /// <summary>The member's epoch before its last change. A client that has missed the response still sends this epoch.</summary>
    public int PreviousEpoch { get; init; }

    /// <summary>The partitions or tasks that the member has to give back; null for none.</summary>
    public virtual object? Revocation => null;

    /// <summary>True when the member has its target, and nothing else.</summary>
    public virtual bool IsReconciled => true;

    /// <summary>Approximate memory.</summary>
    public abstract long Bytes { get; }

    /// <summary>The number of characters in the ids. <c>Id</c> counts twice, because the group also has it as a key.</summary>
    protected long IdsLength => (2L * Id.Length) + (RackId?.Length ?? 0) + ClientId.Length + ClientHost.Length;

    /// <summary>True if the member asks for the same topics as its earlier state did.</summary>
    public virtual bool HasSubscriptionOf(ImageMember earlier) => Topics.Equals(earlier.Topics);
}
