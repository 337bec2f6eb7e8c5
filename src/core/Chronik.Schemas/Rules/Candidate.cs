namespace Chronik.Schemas;

/// <summary>The schema of a request, parsed and completed as its subject would store it.</summary>
/// <remarks>
/// A contract is a schema's metadata and rule set. Spellings are different texts of the same schema. A context is a namespace for subjects
/// and ids.
/// </remarks>
internal sealed class Candidate
{
    /// <summary>The property of metadata that repeats the version. With it, the same text can be registered again.</summary>
    private const string VersionProperty = "confluent:version";

    private const int AnyVersion = 0;

    private readonly bool _normalizes;
    private readonly string _context;
    private readonly ParsedSchema? _parsed;
    private readonly RegistryException? _whyUnparsed;

    public Candidate(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request)
    {
        Image = image;
        Cache = cache;
        Subject = subject;
        Request = request;
        Config = ConfigRules.InEffect(image, subject);
        _normalizes = request.Normalizes || Config.Normalizes;
        _context = SubjectName.Parse(subject).Context;
        SchemaContent? latest = image.Latest(subject)?.Content;
        SchemaContent given = string.IsNullOrWhiteSpace(request.Content.Text) ? WithTextOf(latest) : request.Content;
        foreach ((string name, StoredSchema? version) in image.Referenced(_context, given))
        {
            request.DemandRead(name);
            Referenced.Add(version);
        }

        try
        {
            SchemaRequest.CheckText(given.Text);
            _parsed = cache.Parse(image, _context, given);
        }
        catch (Exception error) when (error is SchemaException or RegistryException)
        {
            // Another registry may have accepted this invalid text. If the subject has it, producers must still get its id.
            _whyUnparsed = error as RegistryException ?? RegistryErrors.Invalid(error.Message);
            if (!image.Versions(subject).Any(stored => stored.Text == given.Text)) throw _whyUnparsed;
        }

        given = given with { Text = _parsed is null ? given.Text : TextOf(_parsed), References = [.. Pinned(given.References)] };
        Content = request.Id is null ? Inherit(given, latest) : given; // Only an import has an id, and it inherits nothing.
    }

    public RegistryImage Image { get; }

    public SchemaCache Cache { get; }

    public string Subject { get; }

    public SchemaRequest Request { get; }

    public RegistryConfig Config { get; }

    /// <exception cref="RegistryException">The text is stored, but invalid.</exception>
    public ParsedSchema Parsed => _parsed ?? throw _whyUnparsed!;

    /// <summary>All versions that the schema refers to, directly or not.</summary>
    public List<StoredSchema?> Referenced { get; } = [];

    public SchemaContent Content { get; }

    /// <summary>The version of the subject that is this schema: the newest live one, or else the newest soft-deleted one.</summary>
    public StoredSchema? Find(bool includesDeleted)
    {
        Lazy<int> hash = new(() => Parsed.LookUpHash);
        StoredSchema? exact = Image.FindIn(Subject, new SchemaId(0, Content.ComputeGuid()), isDeleted: false);
        IEnumerable<StoredSchema> versions = includesDeleted ? Image.Versions(Subject) : Image.LiveVersions(Subject);
        if (exact is not null && IsWanted(exact)) return exact;

        // Several spellings may match, each with its own id. False sorts first, so live versions win, and then those with the same text.
        return versions.Where(IsWanted).MinBy(stored => (stored.IsDeleted, !HasCanonicalText(stored)));

        bool IsWanted(StoredSchema stored) => HasRequestedIdAndVersion(stored) && Matches(stored, hash);
    }

    /// <summary>True if a version is this schema, even if another registry has printed its text.</summary>
    public bool Matches(StoredSchema stored) => Matches(stored, new Lazy<int>(Parsed.LookUpHash));

    /// <summary>The content to store as a version. If the request or the metadata names a version, the metadata gets this number.</summary>
    public SchemaContent ContentAt(int version)
    {
        bool namesVersion = Request.Version != AnyVersion || DataContract.Property(Content.Metadata, VersionProperty) is not null;
        return namesVersion ? Content with { Metadata = WithVersion(Content, $"{version}") } : Content;
    }

    private static bool HasContract(SchemaContent stored, SchemaContent wanted) =>
        stored.RuleSet == wanted.RuleSet && WithVersion(stored, version: null) == WithVersion(wanted, version: null);

    private static string? WithVersion(SchemaContent content, string? version) =>
        DataContract.WithProperty(content.Metadata, VersionProperty, version);

    private bool HasRequestedIdAndVersion(StoredSchema stored)
    {
        if (Request.Id is { } id && id != stored.Id) return false;
        return Request.Version switch
        {
            AnyVersion => true,
            StoredSchema.LatestVersion => ReferenceEquals(stored, Image.Latest(Subject)),
            _ => Request.Version == stored.Version,
        };
    }

    private bool Matches(StoredSchema stored, Lazy<int> hash)
    {
        if (stored.Type != Content.Type || !HasText(stored, hash)) return false;

        // A class that was generated from Avro schemas sends the referenced types inline. Its references are then not compared.
        bool isWrittenOut = _parsed is AvroSchema && Content.References.Count == 0;
        if (!isWrittenOut && !Qualified(stored.References).SequenceEqual(Qualified(Content.References))) return false;
        if (stored.Content.Metadata == Request.Content.Metadata && stored.Content.RuleSet == Request.Content.RuleSet) return true;
        string? version = DataContract.Property(Request.Content.Metadata, VersionProperty);
        if (int.TryParse(version, out int wanted) && wanted > 0 && wanted != stored.Version) return false;
        return HasContract(stored.Content, Content) || HasContract(stored.Content, Request.Content);
    }

    private bool HasText(StoredSchema stored, Lazy<int> hash)
    {
        try
        {
            if (IsVerbatim(stored)) return true;
            if (_parsed is null || !Cache.MayEqual(Image, stored, hash.Value)) return false;
            return HasCanonicalText(stored) || _parsed.IsSpellingOf(Cache.Parse(Image, stored));
        }
        catch (SchemaException)
        {
            return false; // A text that cannot be parsed is not that of the request.
        }
    }

    private bool IsVerbatim(StoredSchema stored) => stored.Text == Content.Text || stored.Text == Request.Content.Text;

    private bool HasCanonicalText(StoredSchema stored) => IsVerbatim(stored) || TextOf(Cache.Parse(Image, stored)) == Content.Text;

    private string TextOf(ParsedSchema schema) => _normalizes ? schema.Normalized : schema.Canonical;

    /// <summary>Replaces "latest" in references with that version's number, because a schema's id must keep its meaning.</summary>
    private IEnumerable<SchemaReference> Pinned(IEnumerable<SchemaReference> references)
    {
        if (_normalizes) references = references.Distinct().OrderBy(reference => reference.Name, StringComparer.Ordinal);
        return references.Select(reference =>
        {
            StoredSchema? target = Image.Version(SubjectName.Qualify(reference.Subject, _context), reference.Version);
            return reference with { Version = target?.Version ?? reference.Version };
        });
    }

    private IEnumerable<SchemaReference> Qualified(IEnumerable<SchemaReference> references) =>
        Pinned(references).Select(reference => reference with { Subject = SubjectName.Qualify(reference.Subject, _context) });

    /// <summary>A request without a text changes only the metadata or the rules.</summary>
    private SchemaContent WithTextOf(SchemaContent? latest) => latest is not null && (Request.HasMetadata || Request.HasRuleSet)
        ? latest with { Metadata = Request.Content.Metadata, RuleSet = Request.Content.RuleSet }
        : throw RegistryErrors.Invalid("Empty schema. Send its text in the field 'schema'.");

    private SchemaContent Inherit(SchemaContent given, SchemaContent? latest) => given with
    {
        Metadata = DataContract.MergeMetadata(
            Config.Fields.Field("defaultMetadata"),
            DataContract.Parse(Request.HasMetadata ? given.Metadata : latest?.Metadata),
            Config.Fields.Field("overrideMetadata")),
        RuleSet = DataContract.MergeRuleSets(
            Config.Fields.Field("defaultRuleSet"),
            DataContract.Parse(Request.HasRuleSet ? given.RuleSet : latest?.RuleSet),
            Config.Fields.Field("overrideRuleSet")),
    };
}
