using Amazon.S3;
using Amazon.S3.Model;
using Chronik.ObjectStore.Testing;

namespace Chronik.ObjectStore.Tests;

/// <summary>The probe tells how a store behaves, and leaves nothing behind.</summary>
public sealed class StoreProbeTests
{
    private static readonly StoreTraits Plain = new(HonoursConditionalWrites: true, KeepsVersions: false);

    [Fact]
    public void A_probe_deletes_only_what_probes_wrote()
    {
        using MemoryStore store = new();
        foreach (string key in (string[])["probe/old", "probe/again", "owner/1"]) store.TryCreate(key, new byte[1], default);
        Assert.Equal(Plain, StoreProbe.Run(store, "again", default));
        Assert.Equal(["owner/1"], store.Objects.Keys);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_server_that_ignores_the_condition_is_noticed_even_if_it_refuses_deletions(bool honours)
    {
        string? stored = null;
        using FakeS3 server = new(request =>
        {
            if (request.HttpMethod == "GET") return (200, "<ListBucketResult></ListBucketResult>");
            if (request.HttpMethod == "HEAD") return (200, stored!);
            if (request.HttpMethod != "PUT") return (403, "<Error><Code>AccessDenied</Code></Error>");
            if (honours && stored is not null) return (412, "<Error><Code>PreconditionFailed</Code></Error>");
            stored = request.Headers["x-amz-meta-chronik-crc32c"];
            return (200, "");
        });
        using IObjectStore store = StoreLocation.Open($"{server.Address}bucket/prefix");
        for (int i = 0; i < 2; i++) Assert.Equal(Plain with { HonoursConditionalWrites = honours }, StoreProbe.Run(store, "a", default));
    }

    [MinioFact]
    [Trait("Tier", "2")]
    public async Task A_bucket_keeps_versions_while_its_versioning_is_on()
    {
        using MinioServer server = await MinioServer.StartAsync();
        using IObjectStore store = StoreLocation.Open($"{server.Address}{MinioServer.Bucket}/prefix");
        Assert.Equal(Plain, StoreProbe.Run(store, "a", default));
        foreach (VersionStatus status in (VersionStatus[])[VersionStatus.Enabled, VersionStatus.Suspended])
        {
            await server.Client.PutBucketVersioningAsync(
                new PutBucketVersioningRequest { BucketName = MinioServer.Bucket, VersioningConfig = new() { Status = status } });
            Assert.Equal(Plain with { KeepsVersions = status == VersionStatus.Enabled }, StoreProbe.Run(store, "a", default));
            Assert.Empty(store.List("", default));
        }
    }
}
