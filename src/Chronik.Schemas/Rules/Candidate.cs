namespace Chronik.Schemas;

/// <summary>The schema of a request, parsed and completed as its subject would store it.</summary>
internal sealed class Candidate
{
    /// <summary>The property of metadata that repeats the version. With it, the same text can be registered again.</summary>
    private const string VersionProperty = "confluent:version";

    private readonly bool _normalizes;
    private readonly string _context;

    public Candidate(RegistryImage image, SchemaCache cache, string subject, SchemaRequest request)
    {
        (Image, Cache, Subject, Request) = (image, cache, subject, request);
        Config = ConfigRules.InEffect(image, subject);
        _normalizes = request.Normalizes || Config.Normalizes;
        _context = SubjectName.Parse(subject).Context;
        SchemaContent? latest = image.Latest(subject)?.Content;
        SchemaContent given = string.IsNullOrWhiteSpace(request.Content.Text) ? WithTextOf(latest) : request.Content;
        try
        {
            Parsed = cache.Parse(image, _context, given);
        }
        catch (SchemaException error)
        {
            throw RegistryErrors.Invalid(error.Message);
        }

        given = given with { Text = TextOf(Parsed), References = [.. Pinned(given.References)] };
        Content = request.Id is null ? Inherit(given, latest) : given;
    }

    public RegistryImage Image { get; }

    public SchemaCache Cache { get; }

    public string Subject { get; }

    public SchemaRequest Request { get; }

    public RegistryConfig Config { get; }

    public ParsedSchema Parsed { get; }

    public SchemaContent Content { get; }

    /// <summary>The version of the subject that is this schema: the newest live one, or else the newest soft-deleted one.</summary>
    public StoredSchema? Find(bool includesDeleted)
    {
        int hash = Parsed.Normalized.GetHashCode(StringComparison.Ordinal);
        StoredSchema? exact = Image.FindIn(Subject, new SchemaId(0, Content.ComputeGuid()), isDeleted: false);
        IEnumerable<StoredSchema> versions = includesDeleted ? Image.Versions(Subject) : Image.LiveVersions(Subject);
        return (exact is null ? versions : versions.Prepend(exact)).FirstOrDefault(one => HasNumbers(one) && Matches(one, hash));
    }

    /// <summary>True if a version is this schema, even if another registry has printed its text.</summary>
    public bool Matches(StoredSchema stored) => Matches(stored, Parsed.Normalized.GetHashCode(StringComparison.Ordinal));

    public SchemaContent ContentAt(int version)
    {
        bool namesVersion = Request.Version != 0 || DataContract.Property(Content.Metadata, VersionProperty) is not null;
        return namesVersion ? Content with { Metadata = WithVersion(Content, $"{version}") } : Content;
    }

    private static bool HasContract(SchemaContent stored, SchemaContent wanted) =>
        stored.RuleSet == wanted.RuleSet && WithVersion(stored, null) == WithVersion(wanted, null);

    private static string? WithVersion(SchemaContent content, string? version) =>
        DataContract.WithProperty(content.Metadata, VersionProperty, version);

    private bool HasNumbers(StoredSchema stored) => (Request.Id ?? stored.Id) == stored.Id && Request.Version switch
    {
        0 => true,
        StoredSchema.LatestVersion => ReferenceEquals(stored, Image.Latest(Subject)),
        _ => Request.Version == stored.Version,
    };

    private bool Matches(StoredSchema stored, int hash)
    {
        if (stored.Type != Content.Type || !HasText(stored, hash)) return false;
        if (!Qualified(stored.References).SequenceEqual(Qualified(Content.References))) return false;
        if (stored.Content.Metadata == Request.Content.Metadata && stored.Content.RuleSet == Request.Content.RuleSet) return true;
        string? version = DataContract.Property(Request.Content.Metadata, VersionProperty);
        if (int.TryParse(version, out int wanted) && wanted > 0 && wanted != stored.Version) return false;
        return HasContract(stored.Content, Content) || HasContract(stored.Content, Request.Content);
    }

    private bool HasText(StoredSchema stored, int hash)
    {
        try
        {
            if (stored.Text == Content.Text) return true;
            return Cache.MayEqual(Image, stored, hash) && TextOf(Cache.Parse(Image, stored)) == Content.Text;
        }
        catch (SchemaException)
        {
            return false; // A text that cannot be parsed is not that of the request.
        }
    }

    private string TextOf(ParsedSchema schema) => _normalizes ? schema.Normalized : schema.Canonical;

    /// <summary>An id must keep its meaning, so the latest version becomes a number.</summary>
    private IEnumerable<SchemaReference> Pinned(IEnumerable<SchemaReference> references) =>
        (_normalizes ? references.Distinct().OrderBy(one => one.Name, StringComparer.Ordinal) : references).Select(one =>
            one with { Version = Image.Version(SubjectName.Qualify(one.Subject, _context), one.Version)?.Version ?? one.Version });

    private IEnumerable<SchemaReference> Qualified(IEnumerable<SchemaReference> references) =>
        Pinned(references).Select(one => one with { Subject = SubjectName.Qualify(one.Subject, _context) });

    /// <summary>A request without a text changes only the metadata or the rules.</summary>
    private SchemaContent WithTextOf(SchemaContent? latest) => latest is not null && (Request.HasMetadata || Request.HasRuleSet)
        ? latest with { Metadata = Request.Content.Metadata, RuleSet = Request.Content.RuleSet }
        : throw RegistryErrors.Invalid("Empty schema. Send its text in the field 'schema'.");

    private SchemaContent Inherit(SchemaContent given, SchemaContent? latest) => given with
    {
        Metadata = DataContract.Metadata(
            Config.Fields.Field("defaultMetadata"),
            DataContract.Parse(Request.HasMetadata ? given.Metadata : latest?.Metadata),
            Config.Fields.Field("overrideMetadata")),
        RuleSet = DataContract.RuleSet(
            Config.Fields.Field("defaultRuleSet"),
            DataContract.Parse(Request.HasRuleSet ? given.RuleSet : latest?.RuleSet),
            Config.Fields.Field("overrideRuleSet")),
    };
}
