using System.Collections.Immutable;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>The registry's state, built from the records of _schemas. Immutable: <see cref="Apply"/> returns a new image.</summary>
/// <remarks>
/// A context is a namespace for subjects and ids. A live version is one that is not soft-deleted. The spellings of a record's key are the
/// different bytes that registries have written for it. The private methods change only the new image that Apply is building.
/// </remarks>
internal sealed class RegistryImage
{
    // An index files versions under a name and a key. _byContext needs no key, and _byGuid needs no name.
    private const int NoKey = 0;
    private const string NoName = "";

    private readonly SchemaIndex<int> _byContext;
    private readonly SchemaIndex<int> _byId;
    private readonly SchemaIndex<Guid> _byGuid;
    private readonly SchemaIndex<int> _byReference;
    private ImmutableDictionary<string, RegistryConfig> _configs;
    private ImmutableDictionary<string, string> _modes;
    private ImmutableDictionary<string, int> _highestIds;
    private ImmutableDictionary<string, int> _skippedIds; // The part of SkippedIds that a context's highest id includes.
    private ImmutableDictionary<SchemaContent, int> _useCounts; // How many versions share each text in memory.
    private ImmutableHashSet<string> _declaredContexts;
    private ImmutableDictionary<RecordKey, byte[][]> _spellings; // Only of keys that were seen in another spelling than ours.

    private RegistryImage(RegistryImage? source)
    {
        _byContext = new(source?._byContext);
        _byId = new(source?._byId);
        _byGuid = new(source?._byGuid);
        _byReference = new(source?._byReference);
        _configs = source?._configs ?? [];
        _modes = source?._modes ?? [];
        _highestIds = source?._highestIds ?? [];
        _skippedIds = source?._skippedIds ?? [];
        SkippedIds = source?.SkippedIds ?? 0;
        _declaredContexts = source?._declaredContexts ?? [SubjectName.DefaultContext];
        _useCounts = source?._useCounts ?? ImmutableDictionary.Create<SchemaContent, int>(ReferenceEqualityComparer.Instance);
        Bytes = source?.Bytes ?? 0;
        _spellings = source?._spellings ?? [];
    }

    public static RegistryImage Empty { get; } = new(null);

    /// <summary>Soft-deleted versions count.</summary>
    public int VersionCount => _byContext.Count;

    /// <summary>An estimate of the memory of all versions, settings and contexts.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// How many ids each context skips, summed over all restores and take-overs. Schemas that were lost may have these ids.
    /// </summary>
    public int SkippedIds { get; private init; }

    /// <summary>By subject or context, see <see cref="SubjectName"/>.</summary>
    public IReadOnlyDictionary<string, RegistryConfig> Configs => _configs;

    public IReadOnlyDictionary<string, string> Modes => _modes;

    /// <summary>Sorted, so the default context is the first.</summary>
    public IEnumerable<string> Contexts =>
        _highestIds.Keys.Where(context => InContext(context).Any()).Union(_declaredContexts).Order(StringComparer.Ordinal);

    /// <param name="warn">Gets a line for each record that is skipped.</param>
    public RegistryImage Apply(IEnumerable<SchemaRecord> records, Action<string> warn)
    {
        RegistryImage next = new(this);
        foreach (SchemaRecord record in records)
        {
            try
            {
                RecordKey key = RecordKey.Read(record.Key);
                next.Put(key, record.Value is null or [] ? null : JsonFields.ParseObject(record.Value));
                next.RememberSpelling(key, record);
            }
            catch (RegistryException error)
            {
                warn($"skipping a record of _schemas: {string.Concat(error.Message.Take(200).Where(letter => !char.IsControl(letter)))}");
            }
        }

        return next;
    }

    /// <summary>The subject that an alias stands for; any other subject stands for itself. Aliases of aliases are not followed.</summary>
    public string ResolveAlias(string subject) =>
        _configs.GetValueOrDefault(subject)?.Alias is { Length: > 0 } alias ? SubjectName.Qualify(alias, ContextOf(subject)) : subject;

    /// <summary>The undeleted version with an id or a GUID. Follows an alias.</summary>
    public StoredSchema? FindLive(string subject, SchemaId id) => FindIn(ResolveAlias(subject), id, isDeleted: false);

    public StoredSchema? FindIn(string subject, SchemaId id, bool isDeleted) => id.Guid is { } guid
        ? _byGuid.Newest(NoName, guid, subject, isDeleted)
        : _byId.Newest(ContextOf(subject), id.Number, subject, isDeleted);

    /// <summary>A version with a GUID, or with an id of the default context. It may be soft-deleted.</summary>
    public StoredSchema? Find(SchemaId id) => VersionsWithId(id).FirstOrDefault();

    /// <summary>All versions with an id of a context, or with a GUID in any context.</summary>
    public IEnumerable<StoredSchema> VersionsWithId(SchemaId id, string context = SubjectName.DefaultContext) =>
        id.Guid is { } guid ? _byGuid.From(NoName, guid) : _byId.From(context, id.Number);

    /// <summary>The newest undeleted version. Follows no alias.</summary>
    public StoredSchema? Latest(string subject) => Newest(subject, isDeleted: false);

    /// <summary>Soft-deleted versions count; 0 for an unknown subject.</summary>
    public int HighestVersion(string subject) => Math.Max(Latest(subject)?.Version ?? 0, Newest(subject, isDeleted: true)?.Version ?? 0);

    /// <summary>A version, which may be soft-deleted, or <see cref="StoredSchema.LatestVersion"/>.</summary>
    public StoredSchema? Version(string subject, int version)
    {
        if (version == StoredSchema.LatestVersion) return Latest(subject);
        if (Newest(subject, isDeleted: false, version) is { } live && live.Version == version) return live;
        return Newest(subject, isDeleted: true, version) is { } deleted && deleted.Version == version ? deleted : null;
    }

    /// <summary>The live versions, then the soft-deleted ones; each newest first.</summary>
    public IEnumerable<StoredSchema> Versions(string subject) =>
        _byContext.From(ContextOf(subject), NoKey, subject).TakeWhile(stored => stored.Subject == subject);

    public IEnumerable<StoredSchema> LiveVersions(string subject) => Versions(subject).TakeWhile(stored => !stored.IsDeleted);

    /// <summary>The <see cref="Versions"/> of all subjects whose names start with a prefix, by subject.</summary>
    public IEnumerable<StoredSchema> InContext(string context, string prefix = "")
    {
        string start = new SubjectName(context, prefix).ToString();
        return _byContext.From(context, NoKey, start).TakeWhile(stored => stored.Subject.StartsWith(start, StringComparison.Ordinal));
    }

    /// <summary>The versions that refer to one, soft-deleted ones included.</summary>
    public IEnumerable<StoredSchema> Referrers(StoredSchema target) => _byReference.From(target.Subject, target.Version);

    /// <summary>All that a schema refers to, directly or not. The version is null if it does not exist.</summary>
    public IEnumerable<(string Subject, StoredSchema? Version)> Referenced(string context, SchemaContent content)
    {
        HashSet<(string, int)> seen = [];
        Queue<(string Context, SchemaContent Content)> unvisited = new([(context, content)]);
        while (unvisited.TryDequeue(out (string Context, SchemaContent Content) next))
        {
            PausePoint.Pass();
            foreach (SchemaReference reference in next.Content.References)
            {
                string subject = SubjectName.Qualify(reference.Subject, next.Context);
                if (!seen.Add((subject, reference.Version))) continue;
                StoredSchema? target = Version(subject, reference.Version);
                yield return (subject, target);
                if (target is not null) unvisited.Enqueue((target.Context, target.Content));
            }
        }
    }

    /// <summary>A parsed schema shows parts of these subjects, so its user must be allowed to read them all.</summary>
    public IEnumerable<string> ReferencedSubjects(StoredSchema schema) =>
        Referenced(schema.Context, schema.Content).Select(target => target.Subject);

    public RegistryImage WithSkippedIds(int ids) => ids == SkippedIds ? this : new(this) { SkippedIds = ids };

    /// <summary>The highest id that may be in use in a context, including the skipped ids.</summary>
    public int HighestId(string context) =>
        (int)Math.Min(_highestIds.GetValueOrDefault(context) + Math.Max(0, UnrecordedSkip(context)), int.MaxValue);

    /// <summary>The skipped ids that no record shows yet. Negative if the records were copied from a cluster that skipped more.</summary>
    public long UnrecordedSkip(string context) => (long)SkippedIds - _skippedIds.GetValueOrDefault(context);

    public bool IsDeclared(string context) => _declaredContexts.Contains(context);

    /// <summary>The bytes that a key has in the topic, the latest last. Compaction compares bytes, so each needs a tombstone.</summary>
    public byte[][] SpellingsOf(RecordKey key) => _spellings.GetValueOrDefault(key) ?? [key.ToBytes()];

    private static string ContextOf(string subject) => SubjectName.Parse(subject).Context;

    private static RegistryException Unreadable(string cause) => new(RegistryErrors.StoreError, cause);

    private StoredSchema? Newest(string subject, bool isDeleted, int upTo = int.MaxValue) =>
        _byContext.Newest(ContextOf(subject), NoKey, subject, isDeleted, upTo);

    private void Put(RecordKey key, JsonElement? value)
    {
        string subject = key.Subject;
        switch (key.Type)
        {
            case RecordKey.Schema:
                if (key.Version < 1) throw Unreadable($"A schema of '{subject}' has no version.");
                Replace(Version(subject, key.Version), value is { } schema ? ReadSchema(key, schema) : null);
                break;
            case RecordKey.Config:
                RegistryConfig? config = value is { } fields ? RegistryConfig.Read(fields) : null;
                Bytes += SchemaMemory.SizeOf(subject, config) - SchemaMemory.SizeOf(subject, _configs.GetValueOrDefault(subject));
                _configs = config is null ? _configs.Remove(subject) : _configs.SetItem(subject, config);
                break;
            case RecordKey.Mode:
                int modesBefore = _modes.Count;
                _modes = value?.TextField("mode") is { } mode ? _modes.SetItem(subject, mode) : _modes.Remove(subject);
                Bytes += (_modes.Count - modesBefore) * SchemaMemory.SizeOf(subject);
                break;
            case RecordKey.DeleteSubject:
                int upTo = value?.NumberField("version") ?? 0;
                while (Newest(subject, isDeleted: false, upTo) is { } live) Replace(live, live with { IsDeleted = true });
                break;
            case RecordKey.ClearSubject:
                if (value is not null) ForgetDeleted(subject);
                break;
            case RecordKey.Context:
                int contextsBefore = _declaredContexts.Count;
                _declaredContexts = value is null ? _declaredContexts.Remove(subject) : _declaredContexts.Add(subject);
                Bytes += (_declaredContexts.Count - contextsBefore) * SchemaMemory.SizeOf(subject);
                break;
            case RecordKey.Noop: // Holds a context's highest id. Other registries ignore this type.
                RaiseHighestId(subject, Math.Max(0, value?.NumberField("highestId") ?? 0));
                if (value is { } idRecord) _skippedIds = _skippedIds.SetItem(subject, idRecord.NumberField("skippedIds") ?? 0);
                break;
            default:
                throw Unreadable($"The keytype '{key.Type}' is unknown.");
        }
    }

    private StoredSchema ReadSchema(RecordKey key, JsonElement value)
    {
        int id = value.NumberField("id") ?? throw Unreadable($"Version {key.Version} of '{key.Subject}' has no id.");
        string context = ContextOf(key.Subject);
        RaiseHighestId(context, id); // The id is taken even if the rest cannot be read.
        SchemaContent content = SchemaContent.Read(value);
        if (_byId.From(context, id).FirstOrDefault()?.Content is { } shared && shared == content) content = shared;
        Span<byte> md5 = stackalloc byte[16];
        bool hasMd5 = Convert.TryFromBase64String(value.TextField("md5") ?? "", md5, out int length) && length == md5.Length;
        Guid guid = hasMd5 ? new Guid(md5, bigEndian: true) : content.ComputeGuid();
        return new StoredSchema(key.Subject, key.Version, id, guid, content, value.FlagField("deleted") ?? false);
    }

    private void ForgetDeleted(string subject)
    {
        SubjectName name = SubjectName.Parse(subject);
        IEnumerable<StoredSchema> versions = name.Name is "" ? InContext(name.Context) : Versions(subject);
        foreach (StoredSchema deleted in versions.Where(stored => stored.IsDeleted).ToArray()) Replace(deleted, null);
    }

    private void RaiseHighestId(string context, int id)
    {
        if (id >= 0 && !_highestIds.ContainsKey(context)) Bytes += SchemaMemory.SizeOf(context);
        if (id > _highestIds.GetValueOrDefault(context, -1)) _highestIds = _highestIds.SetItem(context, id);
    }

    private void Replace(StoredSchema? old, StoredSchema? next)
    {
        if (old is not null) Index(old, isPresent: false);
        if (next is not null) Index(next, isPresent: true);
    }

    private void Index(StoredSchema schema, bool isPresent)
    {
        CountMemory(schema, isPresent ? 1 : -1);
        string context = schema.Context;
        _byContext.Set(context, NoKey, schema, isPresent);
        _byId.Set(context, schema.Id, schema, isPresent);
        _byGuid.Set(NoName, schema.Guid, schema, isPresent);
        foreach (SchemaReference reference in schema.References)
            _byReference.Set(SubjectName.Qualify(reference.Subject, context), reference.Version, schema, isPresent);
    }

    private void CountMemory(StoredSchema schema, int change)
    {
        int before = _useCounts.GetValueOrDefault(schema.Content);
        int after = before + change;
        _useCounts = after == 0 ? _useCounts.Remove(schema.Content) : _useCounts.SetItem(schema.Content, after);
        bool isFirstOrLastUse = before == 0 || after == 0;
        long contentBytes = isFirstOrLastUse ? SchemaMemory.SizeOf(schema.Content) : 0;
        Bytes += change * (SchemaMemory.SizeOf(schema) + contentBytes);
    }

    /// <summary>A value makes its spelling the key's latest one, and a tombstone removes its spelling.</summary>
    private void RememberSpelling(RecordKey key, SchemaRecord record)
    {
        byte[][] others = [.. SpellingsOf(key).Where(known => !known.AsSpan().SequenceEqual(record.Key))];
        if (others.Length == 0 && record.Value is not null) return;
        byte[][] spellings = record.Value is null ? others : [.. others, record.Key];
        if (_spellings.TryGetValue(key, out byte[][]? former)) Bytes -= SchemaMemory.SizeOf(former);
        bool isUsual = spellings is [] || (spellings is [var only] && only.AsSpan().SequenceEqual(key.ToBytes()));
        _spellings = isUsual ? _spellings.Remove(key) : _spellings.SetItem(key, spellings);
        if (!isUsual) Bytes += SchemaMemory.SizeOf(spellings);
    }
}
