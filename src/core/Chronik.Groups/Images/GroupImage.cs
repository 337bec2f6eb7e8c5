using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// The state of a consumer, share or streams group, as the log has it. The group epoch rises when members or topics change. The assignment
/// epoch catches up when new target assignments are computed. A member's epoch catches up when the member has given back the work outside
/// its target.
/// </summary>
internal abstract record GroupImage<TImage, TMember>
    where TImage : GroupImage<TImage, TMember>, new()
    where TMember : ImageMember
{
    public static readonly TImage None = new();

    /// <summary>0 for a group that was never written.</summary>
    public int Epoch { get; init; }

    /// <summary>Tells whether the group's topics have changed.</summary>
    public long TopicsHash { get; init; }

    public int AssignmentEpoch { get; init; }

    public long AssignedAtMs { get; init; }

    /// <summary>By member id.</summary>
    public ImmutableSortedDictionary<string, TMember> Members { get; init; } =
        ImmutableSortedDictionary.Create<string, TMember>(StringComparer.Ordinal);

    /// <summary>The catalogue that <see cref="TopicsHash"/> was last compared with. Not in the log.</summary>
    public ITopicCatalogue? ComparedWith { get; init; }

    public virtual string StateName
    {
        get
        {
            if (Members.IsEmpty) return "Empty";
            if (Epoch > AssignmentEpoch) return "Assigning";
            return Members.Values.All(IsAtTarget) ? "Stable" : "Reconciling";
        }
    }

    public bool IsAtTarget(TMember member) => member.IsReconciled && member.Epoch == AssignmentEpoch;

    public virtual TImage With(TMember member) => (TImage)(this with { Members = Members.SetItem(member.Id, member) });

    public virtual TImage Without(string memberId) => (TImage)(this with { Members = Members.Remove(memberId) });
}

/// <summary>A member of a <see cref="GroupImage{TImage, TMember}"/>.</summary>
internal abstract record ImageMember
{
    public required string Id { get; init; }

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
    public virtual bool HasSubscriptionOf(ImageMember earlier) => true;
}
