using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// The access control list, indexed by principal and resource. Immutable: a changed rule makes another table, so a decision never sees a
/// rule that is gone.
/// </summary>
internal sealed class AclTable
{
    /// <summary>No rule at all.</summary>
    public static readonly AclTable Empty = new();

    private ImmutableDictionary<string, PatternMap<ImmutableArray<AclRule>>> _byPrincipal =
        ImmutableDictionary.Create<string, PatternMap<ImmutableArray<AclRule>>>(StringComparer.Ordinal);

    private PatternMap<ImmutableHashSet<AclRule>> _byResource = PatternMap<ImmutableHashSet<AclRule>>.Empty;

    private AclTable()
    {
    }

    /// <summary>How many rules there are.</summary>
    public int Count { get; private init; }

    /// <summary>The rules of one principal, <see cref="AclRule.AnyUser"/> not included, by resource.</summary>
    public PatternMap<ImmutableArray<AclRule>> Of(string principal) =>
        _byPrincipal.GetValueOrDefault(principal, PatternMap<ImmutableArray<AclRule>>.Empty);

    /// <summary>The rules of one principal that are about resources of a type.</summary>
    public IEnumerable<AclRule> Of(string principal, AclResourceType type) =>
        Of(principal).Values.SelectMany(rules => rules).Where(rule => rule.ResourceType == type);

    /// <summary>Whether a rule covers a resource, for any principal.</summary>
    public bool Covers(AclResourceType type, string name) => _byResource.For(type, name).MoveNext();

    public bool Contains(AclRule rule) =>
        Of(rule.Principal).Find(PatternKey.Of(rule)) is { IsDefault: false } rules && rules.Contains(rule);

    /// <summary>The rules that a filter selects, sorted.</summary>
    public IReadOnlyList<AclRule> Select(AclFilter filter)
    {
        List<AclRule> selected = [.. CandidatesOf(filter).Where(filter.Matches)];
        selected.Sort(Compare);
        return selected;
    }

    /// <summary>The table with a rule that it does not have.</summary>
    public AclTable Add(AclRule rule)
    {
        Invariant.Require(!Contains(rule));
        PatternKey key = PatternKey.Of(rule);
        PatternMap<ImmutableArray<AclRule>> patterns = Of(rule.Principal);
        ImmutableArray<AclRule> rules = patterns.Find(key) is { IsDefault: false } others ? others.Add(rule) : [rule];
        return new AclTable
        {
            Count = Count + 1,
            _byPrincipal = _byPrincipal.SetItem(rule.Principal, patterns.Set(key, rules)),
            _byResource = _byResource.Set(key, (_byResource.Find(key) ?? []).Add(rule)),
        };
    }

    /// <summary>The table without a rule that it has.</summary>
    public AclTable Remove(AclRule rule)
    {
        Invariant.Require(Contains(rule));
        PatternKey key = PatternKey.Of(rule);
        PatternMap<ImmutableArray<AclRule>> patterns = Of(rule.Principal);
        ImmutableArray<AclRule> rules = patterns.Find(key).Remove(rule);
        patterns = rules.IsEmpty ? patterns.Remove(key) : patterns.Set(key, rules);
        ImmutableHashSet<AclRule> others = _byResource.Find(key)!.Remove(rule);
        return new AclTable
        {
            Count = Count - 1,
            _byPrincipal = patterns.IsEmpty ? _byPrincipal.Remove(rule.Principal) : _byPrincipal.SetItem(rule.Principal, patterns),
            _byResource = others.IsEmpty ? _byResource.Remove(key) : _byResource.Set(key, others),
        };
    }

    private IEnumerable<AclRule> CandidatesOf(AclFilter filter)
    {
        if (filter is not { ResourceName: { } name, ResourceType: not AclResourceType.Any })
        {
            return filter.Principal is { } principal
                ? Of(principal).Values.SelectMany(rules => rules) : _byResource.Values.SelectMany(rules => rules);
        }

        // Each selected rule covers the resource with the filter's name, for all pattern types.
        List<AclRule> covering = [];
        if (filter.Principal is { } one)
            foreach (ImmutableArray<AclRule> rules in Of(one).For(filter.ResourceType, name)) covering.AddRange(rules);
        else
            foreach (ImmutableHashSet<AclRule> rules in _byResource.For(filter.ResourceType, name)) covering.AddRange(rules);
        return covering;
    }

    private static int Compare(AclRule one, AclRule other)
    {
        int order = one.ResourceType.CompareTo(other.ResourceType);
        if (order == 0) order = string.CompareOrdinal(one.ResourceName, other.ResourceName);
        if (order == 0) order = one.PatternType.CompareTo(other.PatternType);
        if (order == 0) order = string.CompareOrdinal(one.Principal, other.Principal);
        if (order == 0) order = string.CompareOrdinal(one.Host, other.Host);
        if (order == 0) order = one.Operation.CompareTo(other.Operation);
        return order != 0 ? order : one.Permission.CompareTo(other.Permission);
    }
}
