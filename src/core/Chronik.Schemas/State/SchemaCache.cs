using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;

namespace Chronik.Schemas;

/// <summary>Parses schemas with their references, and remembers the results, failures included. Thread-safe.</summary>
/// <param name="capacity">Bytes of memory for the results.</param>
internal sealed class SchemaCache(Func<SchemaType, string, IReadOnlyList<ResolvedReference>, ParsedSchema> parse, long capacity)
{
    /// <summary>Bytes of all schemas that one schema refers to, directly or not.</summary>
    public const int ReferencedBytes = 4 << 20;

    /// <summary>A parsed schema takes up to this many times the <see cref="WeightOf"/> its text.</summary>
    private const int Expansion = 10;

    private const int EntryBytes = 2_000; // The fixed cost of a cache entry.
    private const int ItemBytes = 32; // An item is an object that parsing creates.
    private const int BytesPerReference = 4 * ItemBytes;

    private readonly ConcurrentDictionary<SchemaContent, Entry> _entries = new(ReferenceEqualityComparer.Instance);
    private readonly ConditionalWeakTable<SchemaContent, StrongBox<int>> _hashes = [];
    private readonly Lock _writeLock = new();
    private readonly HashSet<ParsedSchema?> _cachedSchemas = [];
    private long _clock; // Advances by 1 for each added entry.

    public long Bytes { get; private set; }

    /// <exception cref="SchemaException">The schema is invalid, or a reference is missing or beyond a limit.</exception>
    public ParsedSchema Parse(RegistryImage image, StoredSchema stored)
    {
        if (stored.References.Count == 0 && _entries.TryGetValue(stored.Content, out Entry? entry)) return entry.Use(_clock);
        return ParseStored(stored.Content, new Walk(this, image).Resolve(stored.Context, stored.Content, depth: 1).References);
    }

    /// <summary>Parses the schema of a request. Only its references are remembered.</summary>
    public ParsedSchema Parse(RegistryImage image, string context, SchemaContent content) =>
        parse(content.Type, content.Text, new Walk(this, image).Resolve(context, content, depth: 1).References);

    /// <summary>
    /// False if the stored schema cannot be the one with this hash, however the two are written. The stored schema's hash is remembered
    /// even after its entry is evicted, so a search parses no version twice.
    /// </summary>
    public bool MayEqual(RegistryImage image, StoredSchema stored, int lookUpHash)
    {
        if (_hashes.TryGetValue(stored.Content, out StrongBox<int>? known)) return known.Value == lookUpHash;
        int hash = Parse(image, stored).LookUpHash;
        _hashes.AddOrUpdate(stored.Content, new StrongBox<int>(hash));
        return hash == lookUpHash;
    }

    private static int WeightOf(string text) => Encoding.UTF8.GetByteCount(text) + (ItemBytes * SchemaLimits.ItemsOf(text));

    private ParsedSchema ParseStored(SchemaContent content, ResolvedReference[] references)
    {
        // After a hard delete, the same reference may mean another schema.
        if (_entries.TryGetValue(content, out Entry? entry) && entry.References.SequenceEqual(references)) return entry.Use(_clock);
        PausePoint.Pass(); // The caller may pause or cancel the work here.
        long bytes = EntryBytes + ((long)Expansion * WeightOf(content.Text)) + (BytesPerReference * references.Length);
        try
        {
            entry = new Entry(references, parse(content.Type, content.Text, references), null, bytes);
        }
        catch (SchemaException error)
        {
            entry = new Entry(references, null, error.Message, EntryBytes + SchemaMemory.SizeOf(content));
        }

        lock (_writeLock) return Keep(content, entry).Use(_clock);
    }

    /// <summary>Caches the entry if it fits and its references are cached. Returns it, or an equal one that is already cached.</summary>
    private Entry Keep(SchemaContent content, Entry entry)
    {
        if (_entries.TryGetValue(content, out Entry? old) && old.References.SequenceEqual(entry.References)) return old;
        if (entry.Bytes > capacity) return entry;
        if (old is not null) Remove(content);

        // Makes room for the entry, and leaves at least a quarter of the cache free. This also evicts entries that refer to the old one.
        if (old is not null || Bytes + entry.Bytes > capacity) Shrink(Math.Min(capacity - entry.Bytes, capacity - (capacity / 4)));
        if (!AreReferencesCached(entry)) return entry;
        _clock++;
        entry.AddedAt = _clock;
        _entries[content] = entry;
        _cachedSchemas.Add(entry.Schema);
        Bytes += entry.Bytes;
        return entry;
    }

    /// <summary>Large and idle entries go first, so that one team's large schemas do not push out those that others use.</summary>
    private void Shrink(long bytes)
    {
        KeyValuePair<SchemaContent, Entry>[] all = _entries.ToArray();
        foreach ((SchemaContent content, _) in all.OrderByDescending(pair => pair.Value.Bytes * (1 + _clock - pair.Value.UsedAt)))
            if (Bytes > bytes) Remove(content);

        // An entry would keep its removed references in memory, uncounted. References are older than their users, so one pass finds all.
        foreach ((SchemaContent content, Entry entry) in all.OrderBy(pair => pair.Value.AddedAt))
            if (!AreReferencesCached(entry)) Remove(content);
    }

    private bool AreReferencesCached(Entry entry) => entry.References.All(reference => _cachedSchemas.Contains(reference.Schema));

    private void Remove(SchemaContent content)
    {
        if (!_entries.TryRemove(content, out Entry? entry)) return;
        _cachedSchemas.Remove(entry.Schema);
        Bytes -= entry.Bytes;
    }

    private sealed record Entry(ResolvedReference[] References, ParsedSchema? Schema, string? Error, long Bytes)
    {
        public long AddedAt { get; set; }

        public long UsedAt { get; private set; }

        public ParsedSchema Use(long now)
        {
            UsedAt = now;
            return Schema ?? throw new SchemaException(Error!);
        }
    }

    /// <summary>Visits each schema that one schema refers to once.</summary>
    /// <remarks>A schema's height is the length of its longest chain of references. Depth counts from where the walk began.</remarks>
    private sealed class Walk(SchemaCache cache, RegistryImage image)
    {
        // The parsed schema is null while its own references are being visited.
        private readonly Dictionary<StoredSchema, (ParsedSchema? Schema, int Height)> _seen = new(ReferenceEqualityComparer.Instance);

        private int _bytes;

        public (ResolvedReference[] References, int Height) Resolve(string context, SchemaContent content, int depth)
        {
            if (content.References.Count > SchemaLimits.References) throw TooMany();
            List<ResolvedReference> resolved = [];
            int highest = 0;
            foreach ((string name, string subject, int version) in content.References)
            {
                StoredSchema target = image.Version(SubjectName.Qualify(subject, context), version)
                    ?? throw new SchemaException($"The reference '{name}' needs version {version} of '{subject}'. Register that first.");
                if (target.Type != content.Type)
                    throw new SchemaException($"The reference '{name}' has the type {target.Content.TypeName}, not {content.TypeName}.");
                (ParsedSchema? schema, int height) = Visit(target, depth);
                if (schema is null) throw new SchemaException($"The references form a cycle at version {version} of '{subject}'.");
                resolved.Add(new ResolvedReference(name, schema));
                highest = Math.Max(highest, height + 1);
            }

            return highest > SchemaLimits.Depth ? throw TooDeep() : ([.. resolved], highest);
        }

        private static SchemaException TooMany() => new($"The schema has more references than the limit of {SchemaLimits.References}.");

        private static SchemaException TooDeep() => new($"A chain of references is longer than the limit of {SchemaLimits.Depth}.");

        private (ParsedSchema? Schema, int Height) Visit(StoredSchema target, int depth)
        {
            if (!_seen.TryAdd(target, default)) return _seen[target];
            if (depth > SchemaLimits.Depth) throw TooDeep();
            if (_seen.Count > SchemaLimits.References) throw TooMany();
            _bytes += WeightOf(target.Text);
            if (_bytes > ReferencedBytes)
                throw new SchemaException($"All references exceed the limit of {ReferencedBytes} bytes, with {ItemBytes} for each item.");
            (ResolvedReference[] references, int height) = Resolve(target.Context, target.Content, depth + 1);
            _seen[target] = (cache.ParseStored(target.Content, references), height);
            return _seen[target];
        }
    }
}
