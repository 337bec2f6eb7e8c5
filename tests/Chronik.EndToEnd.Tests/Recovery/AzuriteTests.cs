using Azure.Storage.Sas;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Tests;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>The store for Azure against the emulator.</summary>
[Trait("Tier", "2")]
public sealed class AzuriteTests
{
    private const BlobContainerSasPermissions Reading = BlobContainerSasPermissions.Read | BlobContainerSasPermissions.List;

    [AzuriteFact]
    public async Task A_container_does_the_duties_of_a_store_with_each_kind_of_secret()
    {
        using AzuriteServer server = await AzuriteServer.StartAsync();
        string sas = Sas(server, Reading | BlobContainerSasPermissions.Write | BlobContainerSasPermissions.Delete);
        StoreDuties.Check(Open(server, "backups?credentials=key", "AZURE_STORAGE_KEY", server.Key));
        StoreDuties.Check(Open(server, "backups/grüne 1%?credentials=sas", "AZURE_STORAGE_SAS_TOKEN", sas));
        StoreDuties.Check(
            Open(server, "backups/some/prefix?credentials=connection-string", "AZURE_STORAGE_CONNECTION_STRING", server.ConnectionString));
    }

    [AzuriteFact]
    public async Task A_store_that_cannot_be_used_says_why_and_never_looks_empty()
    {
        using AzuriteServer server = await AzuriteServer.StartAsync();
        using AzureStore missing = Open(server, "none?credentials=key", "AZURE_STORAGE_KEY", server.Key);
        StoreDuties.CheckAllFail(missing, "there is no container none. Create it");
        using AzureStore wrongKey = Open(server, "backups?credentials=key", "AZURE_STORAGE_KEY", "d3Jvbmc=");
        StoreDuties.CheckAllFail(wrongKey, "Check AZURE_STORAGE_KEY");

        using AzureStore reader = Open(server, "backups?credentials=sas", "AZURE_STORAGE_SAS_TOKEN", Sas(server, Reading));
        Assert.Empty(reader.List("", default));
        Assert.Contains("A SAS needs", Assert.Throws<ObjectStoreException>(() => reader.TryCreate("a", new byte[1], default)).Message);
    }

    private static string Sas(AzuriteServer server, BlobContainerSasPermissions permissions) =>
        server.Container.GenerateSasUri(permissions, DateTimeOffset.UtcNow.AddDays(1)).Query;

    private static AzureStore Open(AzuriteServer server, string path, string variable, string secret)
    {
        Dictionary<string, string> environment = new() { ["AZURE_STORAGE_SERVICE_ENDPOINT"] = server.Endpoint, [variable] = secret };
        return new AzureStore(AzureLocation.Parse($"azure://account/{path}")!, environment.GetValueOrDefault, Eventually.Timeout);
    }
}
