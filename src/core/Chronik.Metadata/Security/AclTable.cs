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

    private PatternMap<int> _ruleCounts = PatternMap<int>.Empty; // The number of rules for each pattern, of all principals.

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
    public bool Covers(AclResourceType type, string name) => _ruleCounts.For(type, name).MoveNext();

    public bool Contains(AclRule rule) =>
        Of(rule.Principal).Find(PatternKey.Of(rule)) is { IsDefault: false } rules && rules.Contains(rule);

    /// <summary>The rules that a filter selects, sorted.</summary>
    public IReadOnlyList<AclRule> Select(AclFilter filter)
    {
        IEnumerable<PatternMap<ImmutableArray<AclRule>>> principals = filter.Principal is { } one ? [Of(one)] : _byPrincipal.Values;
        IEnumerable<AclRule> candidates;
        if (filter is { ResourceName: { } name, PatternType: AclPatternType.Literal or AclPatternType.Prefixed }
            && filter.ResourceType != AclResourceType.Any)
        {
            PatternKey key = new(filter.ResourceType, filter.PatternType, name.AsMemory());
            candidates = principals.Select(patterns => patterns.Find(key)).Where(rules => !rules.IsDefault).SelectMany(rules => rules);
        }
        else
        {
            candidates = principals.SelectMany(patterns => patterns.Values).SelectMany(rules => rules);
        }

        List<AclRule> selected = [.. candidates.Where(filter.Matches)];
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
            _ruleCounts = _ruleCounts.Set(key, _ruleCounts.Find(key) + 1),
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
        int count = _ruleCounts.Find(key) - 1;
        return new AclTable
        {
            Count = Count - 1,
            _byPrincipal = patterns.IsEmpty ? _byPrincipal.Remove(rule.Principal) : _byPrincipal.SetItem(rule.Principal, patterns),
            _ruleCounts = count == 0 ? _ruleCounts.Remove(key) : _ruleCounts.Set(key, count),
        };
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
