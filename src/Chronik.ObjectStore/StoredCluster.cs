using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chronik.ObjectStore;

/// <summary>A cluster's description of itself, as JSON, so that another cluster can take its place.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoredCluster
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

[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoredTopic
{
    public required string Name { get; init; }

    public required Guid Id { get; init; }

    public required int Partitions { get; init; }

    public required int ReplicationFactor { get; init; }

    public required SortedDictionary<string, string> Configs { get; init; }

    /// <summary>True if copying was turned off, so the topic's objects only wait for their deletion.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCopyDeleted { get; init; }
}

/// <summary>A cluster that has claimed the store, as JSON. The one with the highest number owns the store.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoredOwner
{
    public int Format { get; init; } = StoredJson.Format;

    public required string ClusterId { get; init; }

    /// <summary>The plan for taking over from the previous owner; null if the store was empty.</summary>
    public RestorePlan? Restores { get; init; }

    /// <summary>
    /// Not null if this object names no cluster, but ends the time of the previous owner: why that one must not change the store.
    /// </summary>
    [JsonInclude]
    internal string? Closed { get; init; }

    /// <summary>Null if the store has no owner with this number.</summary>
    internal static StoredOwner? Read(IObjectStore store, int number, CancellationToken cancellation) =>
        store.Read(StoreKeys.Owner(number), cancellation) is { } bytes ? StoredJson.ReadOwner(StoreKeys.Owner(number), bytes) : null;

    /// <summary>False if another owner has the number.</summary>
    internal bool TryWrite(IObjectStore store, int number, CancellationToken cancellation) =>
        store.TryCreate(StoreKeys.Owner(number), StoredJson.ToBytes(this), cancellation);
}

[EditorBrowsable(EditorBrowsableState.Never)]
public static class StoredJson
{
    internal const int Format = 1;

    /// <summary>Since level 6. Older programs must refuse such a store: they would restore objects that wait for their deletion.</summary>
    internal const int FormatWithSettings = 2;

    internal static int FormatOf(StoredSettings? settings) => settings is null ? Format : FormatWithSettings;

    public static byte[] ToBytes(StoredCluster cluster) =>
        JsonSerializer.SerializeToUtf8Bytes(cluster, StoredJsonContext.Default.StoredCluster);

    public static byte[] ToBytes(StoredOwner owner) => JsonSerializer.SerializeToUtf8Bytes(owner, StoredJsonContext.Default.StoredOwner);

    /// <exception cref="ObjectStoreException">The object is damaged, or has another version.</exception>
    public static StoredCluster ReadCluster(string key, byte[] bytes) =>
        Read(key, () => JsonSerializer.Deserialize(bytes, StoredJsonContext.Default.StoredCluster), cluster => cluster.Format);

    /// <exception cref="ObjectStoreException">The object is damaged, or has another version.</exception>
    public static StoredOwner ReadOwner(string key, byte[] bytes) =>
        Read(key, () => JsonSerializer.Deserialize(bytes, StoredJsonContext.Default.StoredOwner), owner => owner.Format);

    private static T Read<T>(string key, Func<T?> read, Func<T, int> formatOf)
        where T : class
    {
        try
        {
            T value = read() ?? throw new JsonException("it is empty");
            return formatOf(value) is Format or FormatWithSettings
                ? value
                : throw new ObjectStoreException($"{key} has format {formatOf(value)}, this version reads up to {FormatWithSettings}");
        }
        catch (JsonException damage)
        {
            throw new ObjectStoreException($"{key} cannot be read: {damage.Message}", damage);
        }
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = false,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(StoredCluster))]
[JsonSerializable(typeof(StoredOwner))]
internal sealed partial class StoredJsonContext : JsonSerializerContext;
