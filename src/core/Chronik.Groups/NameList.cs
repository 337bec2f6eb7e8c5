using System.Collections;

namespace Chronik.Groups;

/// <summary>An immutable list of names, sorted and without repetitions. Lists with the same names are equal.</summary>
internal sealed class NameList : IReadOnlyList<string>, IEquatable<NameList>
{
    public static readonly NameList Empty = new([]);

    private readonly string[] _sorted;
    private readonly int _hash; // Of all names, because the lists of a large group may differ in any of them.

    private NameList(string[] sorted)
    {
        _sorted = sorted;
        _hash = sorted.Aggregate(0, HashCode.Combine);
        Bytes = sorted.Sum(name => 32L + (sizeof(char) * name.Length));
    }

    public int Count => _sorted.Length;

    /// <summary>Approximate memory.</summary>
    public long Bytes { get; }

    public string this[int index] => _sorted[index];

    public static NameList From(IEnumerable<string> names)
    {
        string[] sorted = [.. names.Distinct()];
        Array.Sort(sorted, StringComparer.Ordinal);
        return sorted.Length == 0 ? Empty : new NameList(sorted);
    }

    public bool Contains(string name) => Array.BinarySearch(_sorted, name, StringComparer.Ordinal) >= 0;

    public bool Equals(NameList? other) =>
        other is not null && (ReferenceEquals(this, other) || _sorted.AsSpan().SequenceEqual(other._sorted));

    public override bool Equals(object? obj) => Equals(obj as NameList);

    public override int GetHashCode() => _hash;

    public IEnumerator<string> GetEnumerator() => ((IEnumerable<string>)_sorted).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
