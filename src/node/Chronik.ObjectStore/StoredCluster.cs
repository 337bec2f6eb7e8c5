using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>A cluster's description of itself, as JSON, so that another cluster can take its place.</summary>
internal sealed record StoredCluster
{
    public int Format { get; init; } = StoredJson.Format;

    public required string ClusterId { get; init; }

    /// <summary>The first producer id that was not handed out.</summary>
    public required long NextProducerId { get; init; }

    public required IReadOnlyList<StoredTopic> Topics { get; init; }

    /// <summary>Null in format 1.</summary>
    [JsonInclude]
    internal StoredSettings? Settings { get; init; }

    /// <summary>Null if the object is gone.</summary>
    internal static StoredCluster? Read(IObjectStore store, string key, CancellationToken cancellation) =>
        store.Read(key, cancellation) is { } bytes ? StoredJson.ReadCluster(key, bytes) : null;

    /// <summary>Null if the owner has not described itself.</summary>
    internal static StoredCluster? ReadLatest(IObjectStore store, int owner, CancellationToken cancellation) =>
        store.List(StoreKeys.ClustersOf(owner), cancellation).Select(found => found.Key).Max(StringComparer.Ordinal) is { } key
            ? Read(store, key, cancellation)
            : null;
}

/// <summary>The metadata of a cluster, without its brokers and topics.</summary>
internal sealed record StoredSettings
{
    /// <summary>Metadata records: settings of all brokers and of groups, users, ACLs, quotas.</summary>
    public required IReadOnlyList<byte[]> Records { get; init; }

    /// <summary>The values for topics that do not set them. They may come from a file that is lost with the disks.</summary>
    public required SortedDictionary<string, string> TopicDefaults { get; init; }
}

internal sealed record StoredTopic
{
    public required string Name { get; init; }

    public required Guid Id { get; init; }

    public required int Partitions { get; init; }

    public required int ReplicationFactor { get; init; }

    /// <summary>False if the factor grows with the cluster. Written from level 9 on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFactorChosen { get; init; }

    public required SortedDictionary<string, string> Configs { get; init; }

    /// <inheritdoc cref="TopicConfig.ImportedEpoch"/>
    internal int ImportedEpoch =>
        int.TryParse(Configs.GetValueOrDefault(TopicConfig.ImportedEpochKey), CultureInfo.InvariantCulture, out int epoch) ? epoch : 0;

    /// <summary>True if copying was turned off, so the topic's objects only wait for their deletion.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCopyDeleted { get; init; }
}

/// <summary>A cluster that has claimed the store, as JSON. The one with the highest number owns the store.</summary>
internal sealed record StoredOwner
{
    public int Format { get; init; } = StoredJson.Format;

    public required string ClusterId { get; init; }

    /// <summary>The plan for taking over from the previous owner; null if the store was empty.</summary>
    public RestorePlan? Restores { get; init; }

    /// <summary>
    /// Usually null. Otherwise, this object stands for no cluster, and only takes the store away from the previous owner. The text says why
    /// that owner must not change the store any more.
    /// </summary>
    [JsonInclude]
    internal string? Closed { get; init; }

    /// <summary>Null if the store has no owner with this number.</summary>
    internal static StoredOwner? Read(IObjectStore store, int number, CancellationToken cancellation) =>
        store.Read(StoreKeys.Owner(number), cancellation) is { } bytes ? StoredJson.ReadOwner(StoreKeys.Owner(number), bytes) : null;

    /// <summary>
    /// The plans of the owners before a number, the newest first. They end at an owner object that is damaged or archived. Old plans
    /// only improve the choice of ranges, so that must not stop a restore.
    /// </summary>
    internal static IEnumerable<(int Owner, RestorePlan Plan)> ReadPlansBefore(
        IObjectStore store, int owner, CancellationToken cancellation)
    {
        // The store's first owner has no plan.
        for (int number = owner - 1; number > 1; number--)
        {
            RestorePlan? plan;
            try
            {
                plan = Read(store, number, cancellation)?.Restores;
            }
            catch (ObjectStoreException failure) when (!failure.IsTransient)
            {
                yield break;
            }

            if (plan is not null) yield return (number, plan);
        }
    }

    /// <summary>False if another owner has the number.</summary>
    internal bool TryWrite(IObjectStore store, int number, CancellationToken cancellation) =>
        store.TryCreate(StoreKeys.Owner(number), StoredJson.ToBytes(this), cancellation);
}

internal static class StoredJson
{
    internal const int Format = 1;

    /// <summary>Since level 7. The last field is a checksum.</summary>
    internal const int FormatWithChecksum = 3;

    /// <summary>Since level 8. Older programs must refuse such a store: they would overlook the records of joined objects.</summary>
    internal const int FormatWithJoins = 4;

    private const string Guide = "See docs/troubleshooting.md#an-object-is-damaged";

    private const string NewerAdvice = "Use a newer version.";

    private const string ClusterAdvice = "Move it out of the store. If its cluster runs, 'chronik cluster verify' then makes the "
        + "controller write the current description again. A restore uses the newest one that is left.";

    private const string OwnerAdvice = "Put an intact copy there. Or, while its cluster runs, move it out of the store: 'chronik cluster "
        + "verify' then makes the brokers write it again.";

    private const string PointAdvice = "While its cluster runs, 'chronik cluster backup' writes a new one. Otherwise put an intact copy "
        + "there, or restore with --latest.";

    public static byte[] ToBytes(StoredCluster cluster) => Write(cluster, StoredJsonContext.Default.StoredCluster, cluster.Format);

    public static byte[] ToBytes(StoredOwner owner)
    {
        if (owner.Format >= FormatWithJoins) owner = owner with { Restores = owner.Restores?.MapPartitions((_, plan) => plan.Packed()) };
        return Write(owner, StoredJsonContext.Default.StoredOwner, owner.Format);
    }

    /// <exception cref="ObjectStoreException">The object is damaged, or has another version.</exception>
    public static StoredCluster ReadCluster(string key, byte[] bytes) =>
        Read(key, bytes, StoredJsonContext.Default.StoredCluster, cluster => cluster.Format, ClusterAdvice);

    /// <exception cref="ObjectStoreException">The object is damaged, or has another version.</exception>
    public static StoredOwner ReadOwner(string key, byte[] bytes)
    {
        StoredOwner read = Read(key, bytes, StoredJsonContext.Default.StoredOwner, owner => owner.Format, OwnerAdvice);
        return read with { Restores = read.Restores?.MapPartitions((_, plan) => plan.Unpacked()) };
    }

    internal static byte[] ToBytes(RestorePoint point) => Write(point, StoredJsonContext.Default.RestorePoint, point.Format);

    /// <exception cref="ObjectStoreException">The object is damaged, or has another version.</exception>
    internal static RestorePoint ReadPoint(string key, byte[] bytes) =>
        Read(key, bytes, StoredJsonContext.Default.RestorePoint, point => point.Format, PointAdvice);

    private static byte[] Write<T>(T value, JsonTypeInfo<T> type, int format)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        return format >= FormatWithChecksum ? StoredChecksum.AddField(json) : json;
    }

    private static T Read<T>(string key, byte[] bytes, JsonTypeInfo<T> type, Func<T, int> formatOf, string advice)
        where T : class
    {
        try
        {
            // The checksum comes first, because the damage may be in the format's number.
            bool hasChecksum = StoredChecksum.HasField(bytes);
            if (hasChecksum && !StoredChecksum.MatchesField(bytes)) throw new JsonException("its checksum is wrong");
            T value = JsonSerializer.Deserialize(bytes, type) ?? throw new JsonException("it is empty");
            int format = formatOf(value);
            if (format > FormatWithJoins)
                throw new ObjectStoreException($"{key} has format {format}, this version reads up to {FormatWithJoins}. {NewerAdvice}");
            if (format < Format) throw new JsonException($"there is no format {format}");
            return hasChecksum || format < FormatWithChecksum ? value : throw new JsonException("it does not end with its checksum");
        }
        catch (JsonException damage)
        {
            throw new ObjectStoreException($"{key} is damaged: {damage.Message.TrimEnd('.')}. {advice} {Guide}", damage);
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = false,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StoredCluster))]
[JsonSerializable(typeof(StoredOwner))]
[JsonSerializable(typeof(RestorePoint))]
internal sealed partial class StoredJsonContext : JsonSerializerContext;
