using System.Collections.Immutable;

namespace Chronik.Metadata;

/// <summary>
/// Values by resource pattern. Finds those whose pattern covers a name by a few look-ups, however many patterns there are: one for the
/// name, one for <c>*</c>, and one for each length that a prefix has. Immutable, like the image that it belongs to.
/// </summary>
internal sealed class PatternMap<T>
{
    internal static readonly PatternMap<T> Empty = new(ImmutableDictionary<PatternKey, T>.Empty, []);

    private readonly ImmutableDictionary<PatternKey, T> _values;
    private readonly ImmutableArray<(int Length, int Count)> _prefixes; // How many prefixes have each length; sorted by length.

    private PatternMap(ImmutableDictionary<PatternKey, T> values, ImmutableArray<(int Length, int Count)> prefixes)
    {
        _values = values;
        _prefixes = prefixes;
    }

    internal bool IsEmpty => _values.IsEmpty;

    /// <summary>The values in no particular order.</summary>
    internal IEnumerable<T> Values => _values.Values;

    /// <summary>The values whose patterns cover a resource. Allocates nothing.</summary>
    public Covering For(AclResourceType type, string name) => new(this, type, name);

    internal T? Find(PatternKey key) => _values.GetValueOrDefault(key);

    internal PatternMap<T> Set(PatternKey key, T value) =>
        new(_values.SetItem(key, value), key.IsPrefix && !_values.ContainsKey(key) ? PrefixesWith(key.Name.Length, by: 1) : _prefixes);

    internal PatternMap<T> Remove(PatternKey key) =>
        new(_values.Remove(key), key.IsPrefix && _values.ContainsKey(key) ? PrefixesWith(key.Name.Length, by: -1) : _prefixes);

    /// <summary>Returns the counts of prefix lengths after one prefix is added (by 1) or removed (by -1).</summary>
    private ImmutableArray<(int Length, int Count)> PrefixesWith(int length, int by)
    {
        int at = 0;
        while (at < _prefixes.Length && _prefixes[at].Length < length) at++;
        if (at == _prefixes.Length || _prefixes[at].Length != length) return _prefixes.Insert(at, (length, by));
        int count = _prefixes[at].Count + by;
        return count == 0 ? _prefixes.RemoveAt(at) : _prefixes.SetItem(at, (length, count));
    }

    /// <summary>What <c>foreach</c> goes through: the value of the name itself, of <c>*</c>, then of each prefix.</summary>
    public struct Covering
    {
        // The steps from 0 on are indexes in _prefixes.
        private const int NameStep = -2;
        private const int WildcardStep = -1;

        private readonly PatternMap<T> _map;
        private readonly AclResourceType _type;
        private readonly string _name;
        private int _next = NameStep;
        private T? _current;

        internal Covering(PatternMap<T> map, AclResourceType type, string name)
        {
            _map = map;
            _type = type;
            _name = name;
        }

        public readonly T Current => _current!;

        public readonly Covering GetEnumerator() => this;

        public bool MoveNext()
        {
            while (_next < _map._prefixes.Length)
            {
                int step = _next++;
                PatternKey key;
                if (step == NameStep)
                {
                    key = new PatternKey(_type, AclPatternType.Literal, _name.AsMemory());
                }
                else if (step == WildcardStep)
                {
                    if (_name == AclRule.AnyName) continue; // The step before has looked this key up.
                    key = new PatternKey(_type, AclPatternType.Literal, AclRule.AnyName.AsMemory());
                }
                else
                {
                    int length = _map._prefixes[step].Length;
                    if (length > _name.Length) return false;
                    key = new PatternKey(_type, AclPatternType.Prefixed, _name.AsMemory(0, length));
                }

                if (_map._values.TryGetValue(key, out _current)) return true;
            }

            return false;
        }
    }
}

/// <summary>The key of a pattern. A part of a longer name is looked up without copying it.</summary>
internal readonly struct PatternKey(AclResourceType type, AclPatternType pattern, ReadOnlyMemory<char> name) : IEquatable<PatternKey>
{
    public ReadOnlyMemory<char> Name { get; } = name;

    public bool IsPrefix => Pattern == AclPatternType.Prefixed;

    private AclResourceType Type { get; } = type;

    private AclPatternType Pattern { get; } = pattern;

    public static PatternKey Of(AclRule rule) => new(rule.ResourceType, rule.PatternType, rule.ResourceName.AsMemory());

    public bool Equals(PatternKey other) =>
        Type == other.Type && Pattern == other.Pattern && Name.Span.SequenceEqual(other.Name.Span);

    public override bool Equals(object? other) => other is PatternKey key && Equals(key);

    public override int GetHashCode() => HashCode.Combine((int)Type, (int)Pattern, string.GetHashCode(Name.Span));
}
