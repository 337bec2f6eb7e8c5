using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Xml;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Chronik.Protocol;

namespace Chronik.ObjectStore;

/// <summary>A bucket in S3, or in a compatible server. Credentials come from the SDK's usual places.</summary>
internal sealed class S3Store : IVersionedStore, IScannedStore
{
    private const string ChecksumName = "chronik-crc32c";
    private const string Archived = "InvalidObjectState";
    private const int MostDeletedAtOnce = 1000;
    private const int SendBufferBytes = 64 << 10; // With the SDK's 8 KiB, an upload spends its time in system calls.

    /// <summary>For one request and its response, without retries. An object has 16 MiB, or more if its batches are larger.</summary>
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(60);

    private readonly string _bucket;
    private readonly string _prefix;
    private readonly TimeSpan _timeout;
    private readonly AmazonS3Client _client;
    private readonly bool _usesTls;

    public S3Store(string bucket, string prefix, Uri? endpoint, TimeSpan? timeout = null)
    {
        _timeout = timeout ?? DefaultTimeout;
        _bucket = bucket;
        _prefix = prefix;
        Name = $"{endpoint?.ToString() ?? "s3://"}{bucket}/{prefix}";
        AmazonS3Config config = new()
        {
            Timeout = _timeout,
            HttpClientFactory = new BufferingHandler.Factory(_timeout),
            BufferSize = SendBufferBytes,
            MaxErrorRetry = 2,
            RetryMode = RequestRetryMode.Standard,
            // Servers other than Amazon's may only know the checksum of the request itself.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (endpoint is not null)
        {
            config.ServiceURL = endpoint.ToString();
            config.ForcePathStyle = true;
            config.AuthenticationRegion = Environment.GetEnvironmentVariable("AWS_REGION") ?? "us-east-1";
        }
        else
        {
            config.RegionEndpoint ??= Amazon.RegionEndpoint.USEast1; // Amazon's response names the right region.
        }

        _client = new AmazonS3Client(config);
        // The environment may name the server, too. Amazon's own addresses all have TLS.
        _usesTls = config.ServiceURL?.StartsWith("https:", StringComparison.OrdinalIgnoreCase) ?? true;
    }

    public string Name { get; }

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        TryCreate(key, content, out _, cancellation);

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, out bool hasVersion, CancellationToken cancellation)
    {
        string checksum = Crc32C.Compute(content.Span).ToString("x8", CultureInfo.InvariantCulture);
        using ReadOnlyMemoryStream body = new(content);
        PutObjectRequest request = new()
        {
            BucketName = _bucket,
            Key = _prefix + key,
            InputStream = body,
            AutoCloseStream = false,
            IfNoneMatch = "*",
            UseChunkEncoding = false,
#pragma warning disable CA5351 // A bucket with Object Lock demands a checksum, and this is the one that all servers know.
            MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
#pragma warning restore CA5351
            DisableDefaultChecksumValidation = true, // The server compares the MD5, so the SDK need not compute it again.
            DisablePayloadSigning = _usesTls, // TLS protects the body, which saves its SHA-256.
        };
        request.Metadata[ChecksumName] = checksum;
        try
        {
            hasVersion = IsVersion(Call(() => _client.PutObjectAsync(request, cancellation).GetAwaiter().GetResult()).VersionId);
            return true;
        }
        catch (ObjectStoreException refused) when (StatusOf(refused) == HttpStatusCode.PreconditionFailed)
        {
            // The object exists. Maybe this call wrote it, and the response was lost.
            GetObjectMetadataResponse existing =
                Call(() => _client.GetObjectMetadataAsync(_bucket, _prefix + key, cancellation).GetAwaiter().GetResult());
            hasVersion = IsVersion(existing.VersionId);
            return existing.ContentLength == content.Length && existing.Metadata[ChecksumName] == checksum;
        }
    }

    public byte[]? Read(string key, CancellationToken cancellation)
    {
        Download download = new(key);
        return TryGet(key, range: null, download, cancellation) ? download.Content : null;
    }

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        if (buffer.IsEmpty) return Exists(key, cancellation) ? 0 : null; // HTTP has no empty range.
        Download download = new(key, position, buffer);
        try
        {
            return TryGet(key, new ByteRange(position, position + buffer.Length - 1), download, cancellation) ? download.Count : null;
        }
        catch (ObjectStoreException refused) when (StatusOf(refused) == HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return 0; // The object ends before the position.
        }
    }

    public bool Exists(string key, CancellationToken cancellation)
    {
        try
        {
            Call(() => _client.GetObjectMetadataAsync(_bucket, _prefix + key, cancellation).GetAwaiter().GetResult());
            return true;
        }
        catch (ObjectStoreException missing) when (StatusOf(missing) == HttpStatusCode.NotFound)
        {
            return false; // A response to HEAD has no body, and so no error code. A missing bucket was noticed before.
        }
    }

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => this.ListInOrder(prefix, cancellation);

    public IEnumerable<StoredObject> ScanPages(string prefix, CancellationToken cancellation)
    {
        string? next = null;
        do
        {
            ListObjectsV2Request request = new() { BucketName = _bucket, Prefix = _prefix + prefix, ContinuationToken = next };
            ListObjectsV2Response page = Call(() => _client.ListObjectsV2Async(request, cancellation).GetAwaiter().GetResult());
            foreach (S3Object found in page.S3Objects ?? [])
            {
                yield return new StoredObject(found.Key[_prefix.Length..], found.LastModified ?? default(DateTime))
                {
                    IsArchived = found.StorageClass == S3StorageClass.Glacier || found.StorageClass == S3StorageClass.DeepArchive,
                };
            }

            bool hasMore = page.IsTruncated ?? !string.IsNullOrEmpty(page.NextContinuationToken);
            next = hasMore ? this.NextToken(next, page.NextContinuationToken) : null;
        }
        while (next is not null);
    }

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) =>
        DeletionFailures.DeleteEach(keys.Chunk(MostDeletedAtOnce), some => DeleteBatch(some, cancellation));

    public void Dispose() => _client.Dispose();

    private void DeleteBatch(string[] keys, CancellationToken cancellation)
    {
        DeleteObjectsRequest request = new()
        {
            BucketName = _bucket,
            Quiet = true,
            Objects = [.. keys.Select(key => new KeyVersion { Key = _prefix + key })],
        };
        try
        {
            Call(() => _client.DeleteObjectsAsync(request, cancellation).GetAwaiter().GetResult());
        }
        catch (ObjectStoreException refused) when (RefusesBatchDelete(refused))
        {
            DeletionFailures.DeleteEach(keys, key => DeleteOne(key, cancellation));
        }
    }

    private void DeleteOne(string key, CancellationToken cancellation)
    {
        try
        {
            Call(() => _client.DeleteObjectAsync(_bucket, _prefix + key, cancellation).GetAwaiter().GetResult());
        }
        catch (ObjectStoreException missing) when (missing.InnerException is AmazonS3Exception { ErrorCode: "NoSuchKey" })
        {
            // Amazon reports success for a missing object, but not every server does.
        }
    }

    /// <summary>False if the object does not exist.</summary>
    private bool TryGet(string key, ByteRange? range, Download download, CancellationToken cancellation)
    {
        GetObjectRequest request = new() { BucketName = _bucket, Key = _prefix + key, ByteRange = range };
        try
        {
            Call(() => download.RunAsync(() => _client.GetObjectAsync(request, cancellation)).GetAwaiter().GetResult()).Dispose();
            return true;
        }
        catch (ObjectStoreException missing) when (missing.InnerException is AmazonS3Exception { ErrorCode: "NoSuchKey" })
        {
            return false;
        }
    }

    private T Call<T>(Func<T> call)
    {
        try
        {
            return call();
        }
        catch (DeleteObjectsException some)
        {
            DeleteError first = some.Response.DeleteErrors[0];
            throw new ObjectStoreException($"{Name}: {some.Response.DeleteErrors.Count} objects cannot be deleted: {first.Message}", some);
        }
        catch (AmazonS3Exception refused)
        {
            throw new ObjectStoreException($"{Name}: {AdviceFor(refused)}", refused)
            {
                IsTransient = IsTransient(refused),
                IsBusy = IsTransient(refused),
                IsArchived = refused.ErrorCode == Archived,
            };
        }
        catch (Exception garbled) when (garbled is XmlException or AmazonUnmarshallingException)
        {
            const string Cause = "the answer is not in the format of S3. Check the address and the proxy.";
            throw new ObjectStoreException($"{Name}: {Cause}", garbled) { IsTransient = true };
        }
        catch (TimeoutException late)
        {
            throw ConnectionErrors.TimeoutError(Name, _timeout, late);
        }
        catch (AmazonClientException failure)
        {
            throw new ObjectStoreException(
                $"{Name}: {failure.Message.TrimEnd('.')}. Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, or "
                + "the machine's role.",
                failure);
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException)
        {
            throw ConnectionErrors.ToStoreException(Name, failure);
        }
    }

    /// <summary>
    /// True if the id names a version that the bucket keeps. While versioning is suspended, each write gets the id "null", and replaces the
    /// version with that id.
    /// </summary>
    private static bool IsVersion(string? id) => id is not (null or "" or "null");

    private static HttpStatusCode? StatusOf(ObjectStoreException refused) => (refused.InnerException as AmazonS3Exception)?.StatusCode;

    /// <summary>Some servers refuse this request: they do not know it, or want a Content-MD5, which the SDK does not send.</summary>
    private static bool RefusesBatchDelete(ObjectStoreException refused) =>
        !refused.IsTransient && refused.InnerException is AmazonS3Exception and not DeleteObjectsException;

    /// <summary>True if a retry may help.</summary>
    private static bool IsTransient(AmazonS3Exception refused) =>
        refused.ErrorCode != "NotImplemented"
        && (ConnectionErrors.IsTransient((int)refused.StatusCode) || refused.StatusCode == HttpStatusCode.Conflict);

    private string AdviceFor(AmazonS3Exception refused) => refused.ErrorCode switch
    {
        "NoSuchBucket" => $"there is no bucket {_bucket}. Create it, or correct its name in chronik.remote.store or --from.",
        Archived => $"an object cannot be read: {ObjectStoreException.InArchive}.",
        "RequestTimeTooSkewed" => "the clock of this machine is wrong by 15 minutes or more, and the store refuses every request. Set it.",
        "InvalidAccessKeyId" or "SignatureDoesNotMatch" or "ExpiredToken" or "InvalidToken" =>
            $"the credentials are refused ({refused.ErrorCode}). They come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, or "
            + "the machine's role.",
        "SecondLevelDomainForbidden" or "PathStyleDomainForbidden" or "VirtualHostDomainRequired" =>
            "the server wants the bucket's name in the host's name. "
            + $"Set chronik.remote.store to s3://{_bucket}/{_prefix.TrimEnd('/')}, and the environment variable AWS_ENDPOINT_URL_S3 "
            + "to the server's address.",
        "AccessDenied" or "Forbidden" or "" or null when refused.StatusCode == HttpStatusCode.Forbidden =>
            $"access is denied. The credentials need to list the bucket {_bucket}, and to read, write and delete its objects.",
        _ when refused.StatusCode is HttpStatusCode.MovedPermanently or HttpStatusCode.TemporaryRedirect =>
            $"the bucket {_bucket} is in another region. Set AWS_REGION.",
        _ => $"{refused.Message.TrimEnd('.')} ({(int)refused.StatusCode} {refused.ErrorCode}).",
    };
}
