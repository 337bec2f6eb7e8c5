using System.Collections.Immutable;

namespace Chronik.Groups;

/// <summary>An immutable multiset: counts how many members have each key, so that no request has to visit all members.</summary>
internal sealed class Tally<TKey>
    where TKey : notnull
{
    public static readonly Tally<TKey> Empty = new(ImmutableDictionary<TKey, int>.Empty);

    private readonly ImmutableDictionary<TKey, int> _counts;

    private Tally(ImmutableDictionary<TKey, int> counts) => _counts = counts;

    /// <summary>The keys with a count above 0, in no fixed order.</summary>
    public IEnumerable<TKey> Keys => _counts.Keys;

    public int KeyCount => _counts.Count;

    public int CountOf(TKey key) => _counts.TryGetValue(key, out int count) ? count : 0;

    public bool Contains(TKey key) => _counts.ContainsKey(key);

    public Tally<TKey> Replace(IEnumerable<TKey> removed, IEnumerable<TKey> added) => Replace(removed, added, out _);

    /// <param name="removed">Keys that were added before.</param>
    /// <param name="added">May repeat the removed keys.</param>
    /// <param name="haveKeysChanged">True if a key has come or gone.</param>
    public Tally<TKey> Replace(IEnumerable<TKey> removed, IEnumerable<TKey> added, out bool haveKeysChanged)
    {
        ImmutableDictionary<TKey, int>.Builder counts = _counts.ToBuilder();
        foreach (TKey key in added) counts[key] = counts.GetValueOrDefault(key) + 1;
        int mostKeys = counts.Count;
        foreach (TKey key in removed)
        {
            int left = counts[key] - 1;
            if (left == 0) counts.Remove(key);
            else counts[key] = left;
        }

        haveKeysChanged = mostKeys != _counts.Count || mostKeys != counts.Count;
        return counts.Count == 0 ? Empty : new Tally<TKey>(counts.ToImmutable());
    }
}
