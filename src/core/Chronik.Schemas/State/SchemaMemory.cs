namespace Chronik.Schemas;

/// <summary>Decides whether the registry may grow. Thread-safe.</summary>
/// <remarks>
/// The last fifth of the limit is a reserve, of which each user may fill a tenth: the user's share. The registry's records do not say who
/// wrote them, so each node counts the shares by itself. Sizes are estimates; a string takes 2 bytes for each character.
/// </remarks>
internal sealed class SchemaMemory(long limit)
{
    public const string Key = "chronik.limits.schema-memory";

    /// <summary>The objects of one version or setting, and its entries in the indexes.</summary>
    private const int EntryBytes = 600;

    private const int ReferenceBytes = 200;
    private const long SpellingBytes = 80;
    private const int SmallConfigBytes = 1_000;
    private const long NameBytesPerChar = 4;
    private const long ConfigBytesPerChar = 3;
    private const long ConfigBytesPerItem = 24;

    private readonly Dictionary<string, long> _reserveUsedBy = [];

    private long ReserveFrom => limit - (limit / 5);

    private long Share => limit / 50;

    /// <summary>Estimates the bytes of an entry in memory, as the other overloads do.</summary>
    public static long SizeOf(string name) => EntryBytes + (NameBytesPerChar * name.Length);

    public static long SizeOf(StoredSchema version) => SizeOf(version.Subject) + version.References.Sum(reference =>
        ReferenceBytes + (2L * (reference.Name.Length + reference.Subject.Length + version.Subject.Length)));

    public static long SizeOf(SchemaContent content) =>
        2L * (content.Text.Length + (content.Metadata?.Length ?? 0) + (content.RuleSet?.Length ?? 0));

    public static long SizeOf(byte[][] spellings) => spellings.Sum(key => SpellingBytes + key.Length);

    /// <summary>Small configs all count the same, so that a full registry can still change a compatibility level.</summary>
    public static long SizeOf(string scope, RegistryConfig? config)
    {
        if (config is null) return 0;
        string text = config.Fields.GetRawText();
        long parsedBytes = (ConfigBytesPerChar * text.Length) + (ConfigBytesPerItem * SchemaLimits.ItemsOf(text));
        return SizeOf(scope) + Math.Max(SmallConfigBytes, parsedBytes);
    }

    /// <summary>
    /// Returns the bytes that a change takes from the reserve. Pass them to <see cref="ChargeReserve"/> once it is written.
    /// </summary>
    /// <exception cref="RegistryException">The change does not fit.</exception>
    public long Admit(RegistryImage image, IReadOnlyList<SchemaRecord> records, string user)
    {
        long after = image.Apply(records, warn: _ => { }).Bytes;
        long fromReserve = Math.Max(0, after - Math.Max(image.Bytes, ReserveFrom));
        lock (_reserveUsedBy)
        {
            if (image.Bytes <= ReserveFrom) _reserveUsedBy.Clear();
            if (fromReserve == 0 || (after <= limit && _reserveUsedBy.GetValueOrDefault(user) + fromReserve <= Share)) return fromReserve;
        }

        throw new RegistryException(
            RegistryErrors.NotPermitted,
            $"The registry is full: it uses {image.Bytes} of {limit} bytes ({Key}), and this change needs {after - image.Bytes}. "
            + $"From {ReserveFrom} bytes up to the limit, each user may add {Share}. Delete schemas permanently, or raise the limit.");
    }

    public void ChargeReserve(string user, long fromReserve)
    {
        if (fromReserve == 0) return;
        lock (_reserveUsedBy) _reserveUsedBy[user] = _reserveUsedBy.GetValueOrDefault(user) + fromReserve;
    }
}
