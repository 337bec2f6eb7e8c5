using System.Collections.Immutable;

namespace Chronik.Schemas;

/// <summary>
/// Versions of schemas, sorted by key, scope and subject; within a subject, undeleted versions first, then newest first. So each query of
/// the registry is one binary search. An index changes only while its image is built.
/// </summary>
/// <remarks>
/// The scope is the namespace of a key. For example, the index by id has the context as its scope, and the id as its key.
/// </remarks>
internal sealed class SchemaIndex<TKey>
    where TKey : struct, IComparable<TKey>
{
    private readonly ImmutableSortedSet<Entry>.Builder _entries;

    /// <param name="source">The index to copy; null for an empty index. The two share their unchanged entries.</param>
    public SchemaIndex(SchemaIndex<TKey>? source) => _entries = (source?._entries.ToImmutable() ?? []).ToBuilder();

    public int Count => _entries.Count;

    public void Set(string scope, TKey key, StoredSchema schema, bool isPresent)
    {
        Entry entry = new(scope, key, schema.Subject, schema.IsDeleted, schema.Version, schema);
        if (isPresent) _entries.Add(entry);
        else _entries.Remove(entry);
    }

    /// <summary>The newest version that is not above a limit. Allocates nothing.</summary>
    public StoredSchema? Newest(string scope, TKey key, string subject, bool isDeleted, int upTo = int.MaxValue)
    {
        StoredSchema? found = At(Seek(new Entry(scope, key, subject, isDeleted, upTo, null)), scope, key);
        return found?.Subject == subject && found.IsDeleted == isDeleted ? found : null;
    }

    /// <summary>The versions with a key, from a subject on.</summary>
    public IEnumerable<StoredSchema> From(string scope, TKey key, string subject = "")
    {
        int index = Seek(new Entry(scope, key, subject, IsDeleted: false, int.MaxValue, null));
        while (At(index++, scope, key) is { } schema) yield return schema;
    }

    private int Seek(Entry start)
    {
        int index = _entries.IndexOf(start);
        return index < 0 ? ~index : index;
    }

    private StoredSchema? At(int index, string scope, TKey key)
    {
        if (index >= _entries.Count) return null;
        ref readonly Entry entry = ref _entries.ItemRef(index);
        return entry.Scope == scope && entry.Key.CompareTo(key) == 0 ? entry.Schema : null;
    }

    private readonly record struct Entry(string Scope, TKey Key, string Subject, bool IsDeleted, int Version, StoredSchema? Schema)
        : IComparable<Entry>
    {
        public int CompareTo(Entry other)
        {
            int order = Key.CompareTo(other.Key);
            if (order == 0) order = string.CompareOrdinal(Scope, other.Scope);
            if (order == 0) order = string.CompareOrdinal(Subject, other.Subject);
            if (order == 0) order = IsDeleted.CompareTo(other.IsDeleted);
            return order == 0 ? other.Version.CompareTo(Version) : order;
        }
    }
}
