using Chronik.Model;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>
/// Opens the store that a setting names: s3://bucket/prefix at Amazon, http://host:port/bucket/prefix at a compatible server,
/// azure://account/container/prefix?credentials=kind, or a folder.
/// </summary>
internal static class StoreLocation
{
    private const string S3Scheme = "s3";
    private const string CredentialsAdvice = "set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

    /// <summary>Why a setting names no store; null if it does.</summary>
    public static string? Refusal(string location)
    {
        if (AzureLocation.IsPortalFormat(location)) return $"is an address or a connection string of Azure: {AzureLocation.Advice}";
        if (AzureLocation.Parse(location) is { } azure) return azure.WhyNotValid() ?? AzureLoader.WhyNotLoadable(AzureLoader.Sdk);
        if (AddressText.HasLogin(location)) return $"has a login, which is never sent: remove it, and {CredentialsAdvice}";
        if (location.Split('?', 2) is [string start, string query] && Parse(start) is not null && query.Contains('='))
            return $"has a query, which is never sent: remove it. For a login, {CredentialsAdvice}";
        if (Parse(location) is var (_, bucket, _)) return bucket.Length > 0 ? null : "names no bucket: it ends with BUCKET/PREFIX";
        if (location.Contains("://", StringComparison.Ordinal))
            return $"is none of s3://BUCKET/PREFIX, http://HOST:PORT/BUCKET/PREFIX, {AzureLocation.Form} and a folder";
        return Path.IsPathRooted(location) ? null : "is a relative path: use an absolute one";
    }

    /// <summary>Opens the store. Nothing is read or written before the first call.</summary>
    public static IObjectStore Open(string location)
    {
        if (AzureLocation.Parse(location) is { } azure) return AzureLoader.Open(azure);
        return Parse(location) is var (endpoint, bucket, prefix)
            ? new S3Store(bucket, prefix, endpoint)
            : new FolderStore(location, new FileDisk());
    }

    /// <summary>A refused location for messages, without the key or signature that was pasted with it.</summary>
    internal static string WithoutSecrets(string location)
    {
        if (AzureLocation.HasAccountSecret(location) || location.Contains('@')) return "(hidden)";
        string[] parts = location.Split('?', 2);
        if (parts[0].Contains("sig=", StringComparison.Ordinal)) return "(hidden)";
        return parts.Length > 1 ? $"{parts[0]}?(hidden)" : location;
    }

    /// <summary>The parts of a bucket's address; null if the location is no bucket. Without an endpoint, the bucket is at Amazon.</summary>
    private static BucketAddress? Parse(string location)
    {
        string[] parts = location.Split("://", 2);
        if (parts.Length < 2 || parts[0] is not (S3Scheme or "http" or "https")) return null;
        Uri? endpoint = null;
        string path = parts[1];
        if (parts[0] != S3Scheme)
        {
            if (!Uri.TryCreate(location, UriKind.Absolute, out Uri? address)) return null;
            endpoint = new Uri(address.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped));
            path = address.AbsolutePath.TrimStart('/');
        }

        string[] names = path.Split('/', 2);
        string prefix = names.Length > 1 ? names[1].Trim('/') : "";
        return new BucketAddress(endpoint, names[0], prefix.Length > 0 ? prefix + "/" : "");
    }

    private sealed record BucketAddress(Uri? Endpoint, string Bucket, string Prefix);
}
