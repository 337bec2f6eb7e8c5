namespace Chronik.Server.Configuration;

/// <summary>The object store that a node copies committed records to.</summary>
/// <param name="Location">
/// s3://bucket/prefix, http://host:port/bucket/prefix, or a folder. Key: <c>chronik.remote.store</c>.
/// </param>
/// <param name="UploadInterval">How long a record may wait to be copied. Key: <c>chronik.remote.upload-interval</c>.</param>
/// <param name="CacheBytes">Memory for records that clients read from the store. Key: <c>chronik.remote.cache</c>.</param>
public sealed record ObjectStoreSettings(string Location, TimeSpan UploadInterval, long CacheBytes)
{
    /// <summary>How long the store keeps objects that are no longer needed. Key: <c>chronik.remote.keep-deleted</c>.</summary>
    public TimeSpan KeepDeleted { get; init; } = TimeSpan.FromDays(1);
}
