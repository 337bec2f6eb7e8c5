using System.Net;
using System.Net.Sockets;
using System.Text;
using Chronik.Storage;
using Chronik.Storage.Tests;

namespace Chronik.ObjectStore.Tests;

/// <summary>Buckets and folders behave alike, and their errors say what to do.</summary>
public sealed class StoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-store-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_folder_keeps_what_was_written_first() => Check(StoreLocation.Open(_folder));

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
        Check(StoreLocation.Open($"{server.Address}{MinioServer.Bucket}/some/prefix"));
        using IObjectStore missing = StoreLocation.Open($"{server.Address}none/prefix");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => missing.TryCreate("a", new byte[1], default));
        Assert.Contains("there is no bucket none. Create it", refused.Message);
        Assert.Contains("there is no bucket none", Assert.Throws<ObjectStoreException>(() => missing.Read("a", default)).Message);
        Assert.Contains("there is no bucket none", Assert.Throws<ObjectStoreException>(() => missing.List("a", default).ToList()).Message);
    }

    [Theory]
    [InlineData(403, "InvalidAccessKeyId", "the credentials are refused (InvalidAccessKeyId)", false)]
    [InlineData(403, "SignatureDoesNotMatch", "the credentials are refused (SignatureDoesNotMatch)", false)]
    [InlineData(403, "AccessDenied", "access is denied", false)]
    [InlineData(403, "SecondLevelDomainForbidden", "to s3://bucket/prefix, and the environment variable AWS_ENDPOINT_URL_S3", false)]
    [InlineData(403, "QuotaExceeded", "no (403 QuotaExceeded)", false)]
    [InlineData(403, "RequestTimeTooSkewed", "the clock of this machine is wrong", false)]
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

    [Fact]
    public void Objects_are_deleted_one_by_one_where_a_server_refuses_many()
    {
        List<string> deleted = [];
        using FakeS3 server = new(request =>
        {
            if (request.HttpMethod != "DELETE") return (400, "<Error><Code>MissingContentMD5</Code><Message>no</Message></Error>");
            deleted.Add(request.Url!.AbsolutePath);
            return (204, "");
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        store.Delete(["a", "b"], default);
        Assert.Equal(["/bucket/prefix/a", "/bucket/prefix/b"], deleted);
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
    public void A_setting_names_a_bucket_or_a_folder(string location, bool isRight) =>
        Assert.Equal(isRight, StoreLocation.Refusal(location) is null);

    private static void Check(IObjectStore store)
    {
        using (store)
        {
            byte[] large = new byte[3 << 20];
            new Random(1).NextBytes(large);
            Assert.True(store.TryCreate("a/1", large, default));
            Assert.True(store.TryCreate("a/1", large, default));
            Assert.False(store.TryCreate("a/1", "other"u8.ToArray(), default));
            Assert.True(store.TryCreate("a/b/2", "two"u8.ToArray(), default));
            Assert.True(store.TryCreate("ab", Array.Empty<byte>(), default));
            Assert.Equal(large, store.Read("a/1", default));
            Assert.Null(store.Read("a/2", default));
            Assert.Null(store.Read("c/d/e", default));
            Assert.Equal(["a/1", "a/b/2"], store.List("a/", default).Select(found => found.Key));
            Assert.Equal(["a/1", "a/b/2", "ab"], store.List("a", default).Select(found => found.Key));
            Assert.Empty(store.List("c/", default));
            DateTimeOffset earliest = DateTimeOffset.UtcNow.AddHours(-1);
            Assert.All(store.List("a", default), found => Assert.True(found.Written > earliest));
            store.Delete(["a/1", "never"], default);
            Assert.Null(store.Read("a/1", default));
            CancellationToken cancelled = new(canceled: true);
            Assert.ThrowsAny<OperationCanceledException>(() => store.TryCreate("a/1", large, cancelled));
            Assert.ThrowsAny<OperationCanceledException>(() => store.Delete(["ab"], cancelled));
            Assert.Equal(["a/b/2", "ab"], store.List("a", default).Select(found => found.Key));
        }
    }

    /// <summary>Promises 16 bytes to each request, and sends 8.</summary>
    private static async Task AnswerInPartAsync(TcpListener server)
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

    /// <summary>A server with prepared answers.</summary>
    private sealed class FakeS3 : IDisposable
    {
        private readonly HttpListener _listener = new();

        public FakeS3(Func<HttpListenerRequest, (int Status, string Body)> answer)
        {
            MinioServer.UseCredentials();
            Address = new Uri($"http://localhost:{FreePort.Next()}/"); // Windows lets every user listen under this name.
            _listener.Prefixes.Add(Address.ToString());
            _listener.Start();
            _ = RunAsync(answer);
        }

        public Uri Address { get; }

        public void Dispose() => _listener.Close();

        private async Task RunAsync(Func<HttpListenerRequest, (int Status, string Body)> answer)
        {
            while (_listener.IsListening)
            {
                HttpListenerContext context;
                try
                {
                    context = await _listener.GetContextAsync();
                }
                catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
                {
                    return;
                }

                await context.Request.InputStream.CopyToAsync(Stream.Null);
                (int status, string body) = answer(context.Request);
                context.Response.StatusCode = status;
                if (context.Request.HttpMethod == "HEAD")
                {
                    context.Response.Headers["x-amz-meta-chronik-crc32c"] = body;
                    context.Response.ContentLength64 = 8;
                }
                else
                {
                    await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(body));
                }

                context.Response.Close();
            }
        }
    }
}
