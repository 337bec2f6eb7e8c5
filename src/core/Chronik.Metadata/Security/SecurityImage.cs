using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The part of the metadata with users, ACLs, quotas and delegation tokens.</summary>
internal sealed record SecurityImage
{
    /// <summary>A cluster without ACLs, users, quotas and tokens.</summary>
    public static readonly SecurityImage Empty = new();

    private SecurityImage()
    {
    }

    /// <summary>The access control list.</summary>
    public AclTable Acls { get; private init; } = AclTable.Empty;

    /// <summary>The credentials of users by name and mechanism.</summary>
    public ImmutableDictionary<ScramUser, ScramCredential> Credentials { get; private init; } =
        ImmutableDictionary<ScramUser, ScramCredential>.Empty;

    /// <summary>The quotas by the clients that they limit, then by key.</summary>
    public ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Quotas { get; private init; } =
        ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty;

    /// <summary>The delegation tokens by id.</summary>
    public ImmutableDictionary<string, DelegationToken> Tokens { get; private init; } =
        ImmutableDictionary.Create<string, DelegationToken>(StringComparer.Ordinal);

    /// <summary>The limit that is set for exactly this entity; null when there is none.</summary>
    public double? LimitOf(QuotaEntity entity, string key) =>
        Quotas.TryGetValue(entity, out ImmutableSortedDictionary<string, double>? limits) && limits.TryGetValue(key, out double limit)
            ? limit
            : null;

    /// <summary>The image after one more record.</summary>
    internal SecurityImage Apply(SecurityRecord record) => record switch
    {
        AclAdded added => this with { Acls = Acls.Add(added.Rule) },
        AclRemoved removed => this with { Acls = Acls.Remove(removed.Rule) },
        ScramChanged { Credential: { } credential } changed => this with { Credentials = Credentials.SetItem(changed.User, credential) },
        ScramChanged changed => this with { Credentials = Credentials.Remove(changed.User) },
        QuotaChanged changed => this with { Quotas = Change(changed) },
        TokenChanged { Token: { } token } changed => this with { Tokens = Tokens.SetItem(changed.Id, token) },
        TokenChanged changed => this with { Tokens = Tokens.Remove(changed.Id) },
        _ => throw new ArgumentException($"no rule for {record.GetType().Name}", nameof(record)),
    };

    /// <summary>The records that make this image of an empty one, in a fixed order.</summary>
    internal IEnumerable<MetadataRecord> ToRecords()
    {
        foreach (AclRule rule in Acls.Select(new AclFilter())) yield return new AclAdded(rule);
        foreach ((ScramUser user, ScramCredential credential) in Credentials.OrderBy(entry => entry.Key))
            yield return new ScramChanged(user, credential);
        foreach ((QuotaEntity entity, ImmutableSortedDictionary<string, double> limits) in Quotas.OrderBy(entry => entry.Key))
            foreach ((string key, double value) in limits) yield return new QuotaChanged(entity, key, value);
        foreach ((string id, DelegationToken token) in Tokens.OrderBy(entry => entry.Key, StringComparer.Ordinal))
            yield return new TokenChanged(id, token);
    }

    private ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Change(QuotaChanged changed)
    {
        ImmutableSortedDictionary<string, double> limits = Quotas.GetValueOrDefault(changed.Entity)
            ?? ImmutableSortedDictionary.Create<string, double>(StringComparer.Ordinal);
        Invariant.Require(changed.Value is not null || limits.ContainsKey(changed.Key));
        limits = changed.Value is { } value ? limits.SetItem(changed.Key, value) : limits.Remove(changed.Key);
        return limits.IsEmpty ? Quotas.Remove(changed.Entity) : Quotas.SetItem(changed.Entity, limits);
    }
}

/// <summary>One credential's key: a user has one for each mechanism.</summary>
/// <param name="Name">The name of the user.</param>
/// <param name="Mechanism">The mechanism.</param>
internal readonly record struct ScramUser(string Name, ScramMechanism Mechanism) : IComparable<ScramUser>
{
    public int CompareTo(ScramUser other)
    {
        int order = string.CompareOrdinal(Name, other.Name);
        return order != 0 ? order : Mechanism.CompareTo(other.Mechanism);
    }
}
