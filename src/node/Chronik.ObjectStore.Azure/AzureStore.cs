using System.Security.Cryptography;
using Azure;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>A container in Azure Blob Storage.</summary>
internal sealed class AzureStore : IVersionedStore, IScannedStore
{
    /// <summary>The SDK's default is the newest version, which emulators and some regions do not know yet.</summary>
    private const BlobClientOptions.ServiceVersion ApiVersion = BlobClientOptions.ServiceVersion.V2025_01_05;

    private readonly string _prefix;
    private readonly HttpClient _http;
    private readonly AzureErrors _errors;
    private readonly Lazy<BlobContainerClient> _container;
    private volatile bool _wasDeletionSoft;

    /// <param name="environment">Returns the value of an environment variable.</param>
    /// <param name="timeout">For one request and its complete response, without retries.</param>
    public AzureStore(AzureLocation location, Func<string, string?> environment, TimeSpan timeout)
    {
        Name = location.Name;
        _prefix = location.Prefix;
        SocketsHttpHandler sockets = new() { AllowAutoRedirect = false, UseCookies = false, Proxy = OutboundProxy.Default };
        sockets.PooledConnectionLifetime = TimeSpan.FromMinutes(5); // After a failover, the account's name has another address.
        sockets.SslOptions = OutboundTls.TrustingTheSystem();
        _http = new HttpClient(new BufferingHandler(sockets)) { Timeout = Timeout.InfiniteTimeSpan };
        BlobClientOptions options = new(ApiVersion)
        {
            Transport = new HttpClientTransport(_http),
            Retry = { MaxRetries = 2, Delay = TimeSpan.FromMilliseconds(200), NetworkTimeout = timeout },
            Diagnostics = { IsLoggingEnabled = false, IsDistributedTracingEnabled = false },
        };
        AzureCredentials credentials = new(location, environment);
        _errors = new AzureErrors(location, credentials.Variable, timeout);

        // Missing credentials fail each call, and so show in the status. They do not keep the broker from serving its clients.
        _container = new(() => credentials.CreateClient(options), LazyThreadSafetyMode.PublicationOnly);
    }

    public string Name { get; }

    public bool WasDeletionSoft => _wasDeletionSoft;

    /// <summary><see cref="AzureLoader"/> finds this method by its name.</summary>
    public static IObjectStore Open(AzureLocation location) =>
        new AzureStore(location, Environment.GetEnvironmentVariable, TimeSpan.FromSeconds(60));

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        TryCreate(key, content, out _, cancellation);

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, out bool hasVersion, CancellationToken cancellation)
    {
        (bool hasContent, string? version) = Call(() => CreateAsync(key, content, cancellation), cancellation);
        hasVersion = !string.IsNullOrEmpty(version);
        return hasContent;
    }

    public byte[]? Read(string key, CancellationToken cancellation)
    {
        Download download = new(key);
        return Call(() => TryGetAsync(key, range: default, download, cancellation), cancellation) ? download.Content : null;
    }

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        if (buffer.IsEmpty) return Exists(key, cancellation) ? 0 : null; // HTTP has no empty range.
        Download download = new(key, position, buffer);
        HttpRange range = new(position, buffer.Length);
        return Call(() => TryGetAsync(key, range, download, cancellation), cancellation) ? download.Count : null;
    }

    public bool Exists(string key, CancellationToken cancellation) =>
        Call(() => UnlessMissingAsync(Blob(key).GetPropertiesAsync(cancellationToken: cancellation)), cancellation) is not null;

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => this.ListInOrder(prefix, cancellation);

    public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
    {
        string? next = null;
        do
        {
            Page<BlobItem> page = Call(() => ReadPageAsync(prefix, next, cancellation), cancellation);
            // An account with a hierarchical namespace lists its folders as blobs.
            foreach (BlobItem found in page.Values.Where(blob => blob.Metadata?.ContainsKey("hdi_isfolder") != true))
            {
                yield return new StoredObject(found.Name[_prefix.Length..], found.Properties.LastModified ?? default)
                {
                    IsArchived = found.Properties.AccessTier == AccessTier.Archive,
                };
            }

            next = string.IsNullOrEmpty(page.ContinuationToken) ? null : this.NextToken(next, page.ContinuationToken);
        }
        while (next is not null);
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation)
    {
        DeletionFailures failures = new();
        Call(DeleteAllAsync, cancellation);
        failures.ThrowFirst();

        async Task<bool> DeleteAllAsync()
        {
            ParallelOptions options = new() { MaxDegreeOfParallelism = ConcurrentRequests.Usual, CancellationToken = cancellation };
            await Parallel.ForEachAsync(keys, options, (key, token) => DeleteAsync(key, failures, token)).ConfigureAwait(false);
            return true;
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Null if the blob does not exist. The SDK's Exists and DeleteIfExists would also hide a missing container.</summary>
    private static async Task<T?> UnlessMissingAsync<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (RequestFailedException missing) when (missing.ErrorCode == "BlobNotFound")
        {
            return null;
        }
    }

    private static bool SaysBlobExists(RequestFailedException refused) =>
        refused.ErrorCode is "BlobAlreadyExists" or "ConditionNotMet" or "BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold";

    private BlockBlobClient Blob(string key) => _container.Value.GetBlockBlobClient(_prefix + key);

    private async Task<(bool HasContent, string? Version)> CreateAsync(
        string key, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
#pragma warning disable CA5351 // MD5 is the only checksum that Azure both verifies and stores.
        byte[] checksum = MD5.HashData(content.Span);
#pragma warning restore CA5351
        using ReadOnlyMemoryStream body = new(content);
        BlobUploadOptions options = new()
        {
            Conditions = new BlobRequestConditions { IfNoneMatch = ETag.All },
            HttpHeaders = new BlobHttpHeaders { ContentHash = checksum },
            // An interrupted upload in several blocks would leave records that no list shows.
            TransferOptions = new StorageTransferOptions { InitialTransferSize = int.MaxValue },
        };
        try
        {
            BlobContentInfo written = await Blob(key).UploadAsync(body, options, cancellation).ConfigureAwait(false);
            return (true, written.VersionId);
        }
        catch (RequestFailedException refused) when (SaysBlobExists(refused))
        {
            // Maybe this call wrote the blob, and the response was lost.
            BlobProperties existing = await Blob(key).GetPropertiesAsync(cancellationToken: cancellation).ConfigureAwait(false);
            return (existing.ContentLength == content.Length && checksum.AsSpan().SequenceEqual(existing.ContentHash), existing.VersionId);
        }
    }

    /// <summary>False if the blob does not exist.</summary>
    private async Task<bool> TryGetAsync(string key, HttpRange range, Download download, CancellationToken cancellation)
    {
        BlobDownloadOptions options = new() { Range = range };
        try
        {
            Response<BlobDownloadStreamingResult>? answer =
                await download.RunAsync(() => UnlessMissingAsync(Blob(key).DownloadStreamingAsync(options, cancellation)))
                    .ConfigureAwait(false);
            answer?.Value.Dispose();
            return answer is not null;
        }
        catch (RequestFailedException refused) when (refused.Status == 416 && range.Length is not null)
        {
            return true; // The blob ends before the range.
        }
    }

    private Task<Page<BlobItem>> ReadPageAsync(string prefix, string? marker, CancellationToken cancellation)
    {
        GetBlobsOptions options = new() { Prefix = _prefix + prefix, Traits = BlobTraits.Metadata };
        options.ResponseFormat = StorageResponseFormat.Xml; // ApiVersion supports no other format.
        return _container.Value.GetBlobsAsync(options, cancellation).AsPages(marker).FirstAsync(cancellation).AsTask();
    }

    private async ValueTask DeleteAsync(string key, DeletionFailures failures, CancellationToken cancellation)
    {
        try
        {
            using Response? answer = await UnlessMissingAsync(Blob(key).DeleteAsync(cancellationToken: cancellation)).ConfigureAwait(false);
            if (answer is null) return;
            _wasDeletionSoft = answer.Headers.TryGetValue("x-ms-delete-type-permanent", out string? permanent) && permanent == "false";
        }
        catch (RequestFailedException refused) when (failures.Tolerates(_errors.ToStoreException(refused)))
        {
            // The other blobs must still go.
        }
    }

    /// <summary>The SDK's blocking methods would bypass <see cref="BufferingHandler"/>, so every request is asynchronous.</summary>
    private T Call<T>(Func<Task<T>> request, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        try
        {
            return request().GetAwaiter().GetResult();
        }
        catch (Exception failure) when (failure is not (ObjectStoreException or ObjectDisposedException or OutOfMemoryException))
        {
            cancellation.ThrowIfCancellationRequested(); // The SDK may wrap a cancellation, and reports a timeout as one.
            throw _errors.ToStoreException(failure);
        }
    }
}
