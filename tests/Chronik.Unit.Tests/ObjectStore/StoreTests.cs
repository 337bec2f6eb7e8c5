using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Chronik.Storage;
using Chronik.Storage.Tests;

namespace Chronik.ObjectStore.Tests;

/// <summary>Buckets and folders behave alike, and their errors say what to do.</summary>
public sealed class StoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-store-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_folder_keeps_what_was_written_first() => StoreDuties.Check(StoreLocation.Open(_folder));

    [Fact]
    public void The_folders_of_deleted_objects_are_deleted_too()
    {
        using IObjectStore store = StoreLocation.Open(_folder);
        string[] keys = ["topics/gone/0/a", "topics/gone/1/a", "topics/kept/0/a"];
        foreach (string key in (string[])[.. keys, "topics/kept/0/b"]) store.TryCreate(key, new byte[1], default);

        store.Delete(keys, default);

        Assert.Equal("kept", Path.GetFileName(Assert.Single(Directory.GetDirectories(Path.Combine(_folder, "topics")))));
        Assert.Equal("topics/kept/0/b", Assert.Single(store.List("topics/", default)).Key);
    }

    [LinuxFact]
    [System.Runtime.Versioning.SupportedOSPlatform("linux")]
    public void Other_users_cannot_read_the_objects_in_a_folder()
    {
        using IObjectStore store = StoreLocation.Open(_folder);
        store.TryCreate("a", new byte[1], default);
        Assert.False(File.GetUnixFileMode(Path.Combine(_folder, "a")).HasFlag(UnixFileMode.OtherRead));
    }

    [MinioFact]
    [Trait("Tier", "2")]
    public async Task A_bucket_keeps_what_was_written_first()
    {
        using MinioServer server = await MinioServer.StartAsync();
        StoreDuties.Check(StoreLocation.Open($"{server.Address}{MinioServer.Bucket}/some/prefix"));
        using IObjectStore missing = StoreLocation.Open($"{server.Address}none/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => missing.TryCreate("a", new byte[1], default));
        Assert.Contains("there is no bucket none. Create it", refused.Message);
        Assert.Contains("there is no bucket none", Assert.Throws<ObjectStoreException>(() => missing.Read("a", default)).Message);
        Assert.Contains("there is no bucket none", Assert.Throws<ObjectStoreException>(() => missing.List("a", default).ToList()).Message);
    }

    [MinioFact]
    [Trait("Tier", "2")]
    public async Task A_bucket_with_object_lock_works_like_others()
    {
        using MinioServer server = await MinioServer.StartAsync();
        await server.Client.PutBucketAsync(new PutBucketRequest { BucketName = "locked", ObjectLockEnabledForBucket = true });
        ObjectLockRule rule = new() { DefaultRetention = new() { Mode = ObjectLockRetentionMode.Compliance, Days = 1 } };
        await server.Client.PutObjectLockConfigurationAsync(new PutObjectLockConfigurationRequest
        {
            BucketName = "locked",
            ObjectLockConfiguration = new() { ObjectLockEnabled = ObjectLockEnabled.Enabled, Rule = rule },
        });
        StoreDuties.Check(StoreLocation.Open($"{server.Address}locked/prefix"));
        using IObjectStore store = StoreLocation.Open($"{server.Address}locked/prefix");
        Assert.Equal(new StoreTraits(HonoursConditionalWrites: true, KeepsVersions: true), StoreProbe.Run(store, "a", default));
    }

    [Theory]
    [InlineData(1 << 20, null)]
    [InlineData(3 << 20, "100-continue")]
    public void An_upload_has_a_checksum_and_only_a_large_one_asks_first(int bytes, string? expects)
    {
        List<(string? Checksum, string? Expects)> uploads = [];
        using FakeS3 server = new(request =>
        {
            uploads.Add((request.Headers["Content-MD5"], request.Headers["Expect"]));
            return (200, "");
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        byte[] content = RandomNumberGenerator.GetBytes(bytes + 1);
        Assert.True(store.TryCreate("a", content.AsMemory(1), default));
        string checksum = Convert.ToBase64String(CryptographicOperations.HashData(HashAlgorithmName.MD5, content.AsSpan(1)));
        Assert.Equal([(checksum, expects)], uploads);
    }

    [Fact]
    public void A_part_is_cut_out_where_a_server_ignores_the_range()
    {
        List<string?> ranges = [];
        using FakeS3 server = new(request =>
        {
            ranges.Add(request.Headers["Range"]);
            return (200, "0123456789");
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        byte[] part = new byte[3];
        Assert.Equal(3, store.ReadPart("a", 4, part, default));
        Assert.Equal("456"u8, part);
        Assert.Equal(1, store.ReadPart("a", 9, part, default));
        Assert.Equal(0, store.ReadPart("a", 20, part, default));
        Assert.Equal(["bytes=4-6", "bytes=9-11", "bytes=20-22"], ranges);
    }

    [Theory]
    [InlineData("GET", "/bucket/prefix/a/b%20c%2541?x-id=GetObject", true)]
    [InlineData("GET", "/container/prefix%2Fa%2Fb%20c%2541?sig=secret", true)]
    [InlineData("HEAD", "/bucket/prefix/a/b%20c%2541", false)]
    [InlineData("GET", "/bucket?session", false)]
    public void A_download_knows_its_request_by_the_path(string method, string path, bool isFor)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), $"http://localhost{path}");
        Assert.Equal(isFor, new Download("a/b c%41").IsFor(request));
    }

    [Fact]
    public Task A_download_that_has_missed_its_response_is_not_an_empty_object() =>
        Assert.ThrowsAsync<IOException>(() => new Download("a").RunAsync(() => Task.FromResult("a response")));

    [Fact]
    public void A_part_that_does_not_say_where_it_lies_is_refused()
    {
        using FakeS3 server = new(_ => (206, "012"));
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.ReadPart("a", 4, new byte[3], default));
        Assert.Contains("did not send the bytes from 4 on", refused.Message);
    }

    [Fact]
    public void The_remains_of_interrupted_writes_are_deleted_below_a_prefix()
    {
        using IObjectStore store = StoreLocation.Open(_folder);
        foreach (string partition in (string[])["t/1/", "t/10/"])
        {
            store.TryCreate(partition + "a", new byte[1], default);
            File.WriteAllText(Path.Combine(_folder, partition, ".unfinished-1"), "erased");
        }

        store.DeleteUnfinished("none/", default);
        store.DeleteUnfinished("t/1/", default);
        Assert.Equal(["t/1/a", "t/10/.unfinished-1", "t/10/a"], Files());
        store.DeleteUnfinished("t/", default);
        Assert.Equal(["t/1/a", "t/10/a"], Files());
    }

    [LinuxFact]
    public void A_writer_that_loses_its_file_fails()
    {
        HookedDisk disk = new(new FileDisk());
        using FolderStore store = new(_folder, disk);
        disk.Synced = _ => store.DeleteUnfinished("t/", default);
        Assert.True(Assert.Throws<ObjectStoreException>(() => store.TryCreate("t/1/a", new byte[1], default)).IsTransient);
        Assert.Empty(Files());
    }

    [Theory]
    [InlineData(403, "InvalidAccessKeyId", "the credentials are refused (InvalidAccessKeyId)", false)]
    [InlineData(403, "SignatureDoesNotMatch", "the credentials are refused (SignatureDoesNotMatch)", false)]
    [InlineData(403, "AccessDenied", "access is denied", false)]
    [InlineData(403, "SecondLevelDomainForbidden", "to s3://bucket/prefix, and the environment variable AWS_ENDPOINT_URL_S3", false)]
    [InlineData(403, "QuotaExceeded", "no (403 QuotaExceeded)", false)]
    [InlineData(403, "RequestTimeTooSkewed", "the clock of this machine is wrong", false)]
    [InlineData(501, "NotImplemented", "no (501 NotImplemented)", false)]
    [InlineData(503, "SlowDown", "SlowDown", true)]
    [InlineData(409, "ConditionalRequestConflict", "ConditionalRequestConflict", true)]
    public void Errors_of_the_store_say_what_to_do(int status, string code, string message, bool isTransient)
    {
        using FakeS3 server = new(_ => (status, $"<Error><Code>{code}</Code><Message>no</Message></Error>"));
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.TryCreate("a", new byte[1], default));
        Assert.Contains(message, refused.Message);
        Assert.Equal(isTransient, refused.IsTransient);
    }

    [Fact]
    public void A_write_succeeds_although_its_answer_was_lost()
    {
        Dictionary<string, string> written = [];
        using FakeS3 server = new(request =>
        {
            if (request.HttpMethod == "HEAD") return (200, written["checksum"]);
            if (written.ContainsKey("checksum")) return (412, "<Error><Code>PreconditionFailed</Code></Error>");
            written["checksum"] = request.Headers["x-amz-meta-chronik-crc32c"]!;
            return (500, "<Error><Code>InternalError</Code></Error>"); // The object was written nevertheless.
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        Assert.True(store.TryCreate("a", new byte[8], default));
        Assert.False(store.TryCreate("a", "other"u8.ToArray(), default));
    }

    [Theory]
    [InlineData(400, "MissingContentMD5")]
    [InlineData(501, "NotImplemented")]
    public void Objects_are_deleted_one_by_one_where_a_server_refuses_many(int status, string code)
    {
        List<string> deleted = [];
        using FakeS3 server = new(request =>
        {
            if (request.HttpMethod != "DELETE") return (status, $"<Error><Code>{code}</Code><Message>no</Message></Error>");
            if (request.Url!.AbsolutePath == "/bucket/prefix/missing") return (404, "<Error><Code>NoSuchKey</Code></Error>");
            deleted.Add(request.Url.AbsolutePath);
            return (204, "");
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        store.Delete(["a", "missing", "b"], default);
        Assert.Equal(["/bucket/prefix/a", "/bucket/prefix/b"], deleted);
    }

    [Theory]
    [InlineData("")]
    [InlineData("<NextContinuationToken></NextContinuationToken>")]
    [InlineData("<NextContinuationToken>same</NextContinuationToken>")]
    public void A_list_that_cannot_be_continued_fails(string token)
    {
        using FakeS3 server = new(_ => Page("a", $"<IsTruncated>true</IsTruncated>{token}"));
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.Scan("", default).Take(10).ToList());
        Assert.Contains("no new token", refused.Message);
    }

    [Theory]
    [InlineData(false, "<html><body>Log in</body></html>", "a web page came")]
    [InlineData(true, "<!DOCTYPE html><title>Log in</title>", "a web page came")]
    [InlineData(false, "Log in", "not in the format of S3")]
    public void A_login_page_is_neither_an_empty_list_nor_a_stored_object(bool writes, string page, string cause)
    {
        using FakeS3 server = new(_ => (200, page));
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() =>
            writes ? store.TryCreate("a", new byte[1], default) : store.List("", default).Any());
        Assert.Contains(cause, refused.Message);
    }

    [Fact]
    public void A_list_follows_a_token_unless_the_page_says_that_it_is_the_last()
    {
        using FakeS3 server = new(request => request.QueryString["continuation-token"] switch
        {
            null => Page("a", "<IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken>"),
            "2" => Page("b", "<NextContinuationToken>3</NextContinuationToken>"),
            _ => Page("c", "<IsTruncated>false</IsTruncated><NextContinuationToken>3</NextContinuationToken>"),
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        Assert.Equal(["a", "b", "c"], store.List("", default).Select(found => found.Key));
    }

    /// <summary>A link to itself stands for a folder without permissions, which would not stop root.</summary>
    [UnixFact]
    public void A_folder_that_cannot_be_read_is_not_empty()
    {
        using IObjectStore store = StoreLocation.Open(_folder);
        string loop = Path.Combine(_folder, "t");
        File.CreateSymbolicLink(loop, loop);
        Assert.Throws<ObjectStoreException>(() => store.List("t/", default));
        Assert.Throws<ObjectStoreException>(() => store.Exists("t/a", default));
        Assert.Throws<ObjectStoreException>(() => store.Delete(["t/a"], default));
        File.Delete(loop);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_server_that_stops_in_the_middle_of_an_answer_times_out(bool lists)
    {
        MinioServer.UseCredentials();
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        _ = AnswerInPartAsync(server);
        using S3Store store = new("bucket", "", new Uri($"http://{server.LocalEndpoint}"), TimeSpan.FromMilliseconds(100));
        Task asked = Task.Run(() => lists ? store.List("a", default).Count() : store.Read("a", default)!.Length);
        ObjectStoreException failure = await Assert.ThrowsAsync<ObjectStoreException>(() => asked.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.Contains("did not answer within 0.1 s", failure.Message);
        Assert.True(failure.IsTransient);
    }

    [Fact]
    public void Only_one_of_several_concurrent_writers_creates_an_object()
    {
        const int Writers = 4;
        using FolderStore store = new(_folder, new FileDisk());
        using Barrier together = new(Writers);
        int[] written = new int[200];
        Thread[] writers = [.. Enumerable.Range(0, Writers).Select(writer => new Thread(() =>
        {
            for (int i = 0; i < written.Length; i++)
            {
                together.SignalAndWait();
                if (store.TryCreate($"{i}", new[] { (byte)writer }, default)) Interlocked.Increment(ref written[i]);
            }
        }))];
        foreach (Thread writer in writers) writer.Start();
        foreach (Thread writer in writers) writer.Join();
        Assert.All(written, count => Assert.Equal(1, count));
    }

    [Fact]
    public void A_confirmed_object_in_a_folder_survives_a_power_failure()
    {
        string path = Path.Combine(_folder, "a/b/1");
        List<string> synced = [];
        HookedDisk disk = new(new FileDisk()) { SyncingDirectory = name => synced.Add(File.Exists(path) ? name : "too early") };
        using FolderStore store = new(_folder, disk);
        string top = _folder.WithSlashes();
        string[] names = [$"{top}/a/b", $"{top}/a", top];
        Assert.True(store.TryCreate("a/b/1", new byte[1], default));
        Assert.Equal(names, synced);
        synced.Clear();
        Assert.True(store.TryCreate("a/b/1", new byte[1], default)); // The first call may have ended before the object was synced.
        Assert.Equal(names, synced);
    }

    [Fact]
    public void A_missing_folder_is_not_created()
    {
        using IObjectStore store = StoreLocation.Open(Path.Combine(_folder, "none"));
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.TryCreate("a", new byte[1], default));
        Assert.Contains("Create or mount it", refused.Message);
    }

    [Theory]
    [InlineData("s3://", false)]
    [InlineData("s3:///prefix", false)]
    [InlineData("http://host", false)]
    [InlineData("http://host:9000/bucket/prefix", true)]
    [InlineData("ftp://host/bucket", false)]
    [InlineData("folder", false)]
    [InlineData("/folder", true)]
    [InlineData("s3://bucket", true)]
    [InlineData("http://[::1]:9000/bucket/team@shop", true)]
    [InlineData("s3://bucket/team@shop", true)]
    [InlineData("http://user:password@host:9000/bucket", false)]
    [InlineData("s3://key:pass/word@bucket", false)]
    [InlineData("http://host:10000/account/container?sig=secret", false)]
    public void A_setting_names_a_bucket_or_a_folder(string location, bool isRight) =>
        Assert.Equal(isRight, StoreLocation.Refusal(location) is null);

    private IEnumerable<string> Files() => Directory.GetFiles(_folder, "*", SearchOption.AllDirectories)
        .Select(file => Path.GetRelativePath(_folder, file).WithSlashes()).Order(StringComparer.Ordinal);

    /// <summary>Promises 16 bytes to each request, and sends 8.</summary>
    internal static async Task AnswerInPartAsync(TcpListener server)
    {
        List<TcpClient> held = [];
        try
        {
            while (true)
            {
                TcpClient client = await server.AcceptTcpClientAsync();
                held.Add(client);
                await client.GetStream().ReadAtLeastAsync(new byte[64], 64);
                await client.GetStream().WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 16\r\n\r\n<?xml ve"u8.ToArray());
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or IOException)
        {
            held.ForEach(client => client.Dispose());
        }
    }

    private static (int, string) Page(string key, string more) =>
        (200, $"<ListBucketResult>{more}<Contents><Key>prefix/{key}</Key><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            + "</ListBucketResult>");
}
