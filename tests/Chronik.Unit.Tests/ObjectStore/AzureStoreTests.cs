using System.Net;
using System.Net.Sockets;

namespace Chronik.ObjectStore.Tests;

/// <summary>Answers of Azure that its emulator does not give. No test asks for the token of an identity.</summary>
public sealed class AzureStoreTests
{
    [Theory]
    [InlineData(403, "AuthenticationFailed", "Check AZURE_STORAGE_SAS_TOKEN, whether it has expired", false)]
    [InlineData(403, "AuthorizationPermissionMismatch", "Storage Blob Data Contributor", false)]
    [InlineData(409, "BlobArchived", "Rehydrate it", false)]
    [InlineData(404, "ResourceNotFound", "no (404 ResourceNotFound)", false)]
    [InlineData(501, "NotImplemented", "no (501 NotImplemented)", false)]
    [InlineData(503, "ServerBusy", "no (503 ServerBusy)", true)]
    public void An_error_says_what_to_do_and_quotes_no_secret(int status, string code, string advice, bool isTransient)
    {
        using FakeHttpServer server = new(context => Refuse(context, status, code));
        using AzureStore store = Open($"{server.Address}account");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.Read("a", default));
        Assert.Contains(advice, refused.Message);
        Assert.Equal(isTransient, refused.IsTransient);
        Assert.DoesNotContain("SECRET", refused.ToString());
    }

    [Theory]
    [InlineData("key", null, "needs the environment variable AZURE_STORAGE_KEY")]
    [InlineData("sas", " ", "needs the environment variable AZURE_STORAGE_SAS_TOKEN")]
    [InlineData("key", "SECRET!", "AZURE_STORAGE_KEY is malformed")]
    [InlineData("connection-string", "SECRET", "AZURE_STORAGE_CONNECTION_STRING is malformed")]
    [InlineData("connection-string", "BlobEndpoint=http://127.0.0.1/other;SharedAccessSignature=sig=SECRET", "is not for the account")]
    [InlineData("workload-identity", null, "azure.workload.identity/use=true")]
    public void A_missing_or_malformed_variable_is_named(string kind, string? value, string advice)
    {
        AzureCredentials credentials = Credentials(kind, value);
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => credentials.CreateClient(new()));
        Assert.Contains(advice, refused.Message);
        Assert.DoesNotContain("SECRET", refused.ToString());
    }

    [Theory]
    [InlineData("key", "a2V5")]
    [InlineData("connection-string", "DefaultEndpointsProtocol=https;AccountName=account;AccountKey=a2V5;EndpointSuffix=core.windows.net")]
    public void The_address_follows_from_the_account(string kind, string value) =>
        Assert.Equal("https://account.blob.core.windows.net/backups", $"{Credentials(kind, value).CreateClient(new()).Uri}");

    [Fact]
    public void A_write_succeeds_although_its_answer_was_lost()
    {
        string? checksum = null;
        using FakeHttpServer server = new(context =>
        {
            if (context.Request.HttpMethod == "HEAD")
            {
                context.Response.Headers["Content-MD5"] = checksum;
                context.Response.ContentLength64 = 8;
                return (200, "");
            }

            if (checksum is not null) return Refuse(context, 409, "BlobAlreadyExists");
            checksum = context.Request.Headers["x-ms-blob-content-md5"];
            return Refuse(context, 500, "OperationTimedOut");
        });
        using AzureStore store = Open($"{server.Address}account");
        Assert.True(store.TryCreate("a", new byte[8], default));
        Assert.False(store.TryCreate("a", "12345678"u8.ToArray(), default));
    }

    [Fact]
    public void A_list_continues_after_an_empty_page_and_is_sorted_without_folders()
    {
        using FakeHttpServer server = new(context => context.Request.QueryString["marker"] switch
        {
            null => Page(Blob("p/a", "<hdi_isfolder>true</hdi_isfolder>") + Blob("p/a/1"), next: "2"),
            "2" => Page("", next: "3"),
            _ => Page(Blob("p/a-1")),
        });
        using AzureStore store = Open($"{server.Address}account");
        Assert.Equal(["a-1", "a/1"], store.List("a", default).Select(found => found.Key));
    }

    [Fact]
    public void A_list_that_repeats_its_page_fails()
    {
        using FakeHttpServer server = new(_ => Page(Blob("p/a"), next: "same"));
        using AzureStore store = Open($"{server.Address}account");
        ObjectStoreException refused = Assert.Throws<ObjectStoreException>(() => store.Scan("", default).Take(10).ToList());
        Assert.Contains("no new token", refused.Message);
    }

    [Fact]
    public void A_web_page_is_no_empty_list()
    {
        using FakeHttpServer server = new(_ => (200, "<html></html>"));
        using AzureStore store = Open($"{server.Address}account");
        Assert.Contains("a web page came", Assert.Throws<ObjectStoreException>(() => store.List("", default)).Message);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void The_probe_notices_versions_and_soft_delete(bool keepsVersions, bool deletesSoftly)
    {
        using FakeHttpServer server = new(context =>
        {
            if (context.Request.HttpMethod == "GET") return Page("");
            if (keepsVersions) context.Response.Headers["x-ms-version-id"] = "2026-01-01T00:00:00.0000000Z";
            context.Response.Headers["x-ms-delete-type-permanent"] = deletesSoftly ? "false" : "true";
            return (context.Request.HttpMethod == "PUT" ? 201 : 202, "");
        });
        using AzureStore store = Open($"{server.Address}account");
        StoreTraits traits = StoreProbe.Run(store, "a", default);
        Assert.Equal((keepsVersions, deletesSoftly), (traits.KeepsVersions, traits.DeletesSoftly));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_server_that_stops_in_the_middle_of_an_answer_times_out(bool lists)
    {
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        _ = StoreTests.AnswerInPartAsync(server);
        using AzureStore store = Open($"http://{server.LocalEndpoint}/account", TimeSpan.FromMilliseconds(100));
        Task asked = Task.Run(() => lists ? store.List("a", default).Count() : store.Read("a", default)!.Length);
        ObjectStoreException failure = await Assert.ThrowsAsync<ObjectStoreException>(() => asked.WaitAsync(Eventually.Timeout));
        Assert.Contains("did not answer within 0.1 s", failure.Message);
        Assert.True(failure.IsTransient);
    }

    [Fact]
    public void A_server_that_is_down_is_a_transient_failure()
    {
        using AzureStore store = Open($"http://127.0.0.1:{FreePort.Next()}/account");
        ObjectStoreException failure = Assert.Throws<ObjectStoreException>(() => store.Delete(["a", "b"], default));
        Assert.StartsWith("azure://account/backups/p/ cannot be reached", failure.Message);
        Assert.True(failure.IsTransient);
        Assert.DoesNotContain("SECRET", failure.ToString());
    }

    private static AzureCredentials Credentials(string kind, string? value) =>
        new(new AzureLocation("account", "backups", "", kind), name => name == "AZURE_STORAGE_SERVICE_ENDPOINT" ? null : value);

    private static AzureStore Open(string endpoint, TimeSpan? timeout = null) => new(
        new AzureLocation("account", "backups", "p/", AzureLocation.Sas),
        name => name == "AZURE_STORAGE_SERVICE_ENDPOINT" ? endpoint : "sig=SECRET",
        timeout ?? Eventually.Timeout);

    private static (int, string) Refuse(HttpListenerContext context, int status, string code)
    {
        context.Response.ContentType = "application/xml";
        context.Response.Headers["x-ms-error-code"] = code;
        return (status, $"<Error><Code>{code}</Code><Message>no</Message><Detail>{context.Request.QueryString["sig"]}</Detail></Error>");
    }

    private static string Blob(string name, string metadata = "") =>
        $"<Blob><Name>{name}</Name><Properties><Last-Modified>Thu, 01 Jan 2026 00:00:00 GMT</Last-Modified><Etag>1</Etag></Properties>"
        + $"<Metadata>{metadata}</Metadata></Blob>";

    private static (int, string) Page(string blobs, string next = "") =>
        (200, $"<EnumerationResults><Blobs>{blobs}</Blobs><NextMarker>{next}</NextMarker></EnumerationResults>");
}
