namespace Chronik.Server.Configuration;

/// <summary>The object store that a node copies committed records to.</summary>
/// <param name="Location">
/// s3://bucket/prefix, http://host:port/bucket/prefix, azure://account/container/prefix?credentials=kind, or a folder.
/// Key: <c>chronik.remote.store</c>.
/// </param>
/// <param name="UploadInterval">How long a record may wait to be copied. Key: <c>chronik.remote.upload-interval</c>.</param>
/// <param name="CacheBytes">Memory for records that clients read from the store. Key: <c>chronik.remote.cache</c>.</param>
public sealed record ObjectStoreSettings(string Location, TimeSpan UploadInterval, long CacheBytes)
{
    /// <summary>How long the store keeps objects that are no longer needed. Key: <c>chronik.remote.keep-deleted</c>.</summary>
    public TimeSpan KeepDeleted { get; init; } = TimeSpan.FromDays(1);

    /// <summary>The partitions that may use the store at once. Key: <c>chronik.remote.transfers</c>.</summary>
    public int Transfers { get; init; } = 32;

    /// <summary>Memory for the objects of these transfers. Key: <c>chronik.remote.transfer-memory</c>.</summary>
    public long TransferBytes { get; init; } = 128L << 20;

    /// <summary>How long a stop and a topic's deletion wait for the last uploads. Key: <c>chronik.remote.flush-timeout</c>.</summary>
    public TimeSpan FlushTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>For how long one partition may hold the next restore point back. Key: <c>chronik.remote.max-point-delay</c>.</summary>
    public TimeSpan MaxPointDelay { get; init; } = TimeSpan.FromMinutes(30);
}
