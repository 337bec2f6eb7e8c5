using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;

namespace Chronik.ObjectStore;

/// <summary>Makes a client with the one kind of credentials that a location names. It never falls back to another kind.</summary>
/// <param name="environment">Returns the value of an environment variable.</param>
internal sealed class AzureCredentials(AzureLocation location, Func<string, string?> environment)
{
    private const string EndpointVariable = "AZURE_STORAGE_SERVICE_ENDPOINT";
    private const string ClientVariable = "AZURE_CLIENT_ID";

    /// <summary>The environment variable that has the secret, or that selects the identity.</summary>
    public string Variable => location.Credentials switch
    {
        AzureLocation.ConnectionString => "AZURE_STORAGE_CONNECTION_STRING",
        AzureLocation.Key => "AZURE_STORAGE_KEY",
        AzureLocation.Sas => "AZURE_STORAGE_SAS_TOKEN",
        _ => ClientVariable,
    };

    /// <summary>Sends no request.</summary>
    /// <exception cref="ObjectStoreException">A variable is missing or wrong.</exception>
    public BlobContainerClient CreateClient(BlobClientOptions options)
    {
        try
        {
            BlobServiceClient service = CreateService(options);
            RequireAccount(service.Uri);
            return service.GetBlobContainerClient(location.Container);
        }
        catch (Exception failure) when (failure is FormatException or ArgumentException)
        {
            // The SDK's message may quote the secret.
            throw Wrong($"{Variable} is malformed. Copy its value from Azure again");
        }
    }

    private BlobServiceClient CreateService(BlobClientOptions options) => location.Credentials switch
    {
        AzureLocation.ConnectionString => new(Required(Variable), options),
        AzureLocation.Key => new(Endpoint(), new StorageSharedKeyCredential(location.Account, Required(Variable)), options),
        AzureLocation.Sas => new(Endpoint(), new AzureSasCredential(Required(Variable).TrimStart('?')), options),
        AzureLocation.WorkloadIdentity => new(Endpoint(needsTls: true), WorkloadIdentity(), options),
        AzureLocation.ManagedIdentity => new(Endpoint(needsTls: true), ManagedIdentity(), options),
        _ => throw Wrong(AzureLocation.Advice),
    };

    private WorkloadIdentityCredential WorkloadIdentity()
    {
        const string Advice = "Give the pod the label azure.workload.identity/use=true and the identity's service account";
        return new WorkloadIdentityCredential(new WorkloadIdentityCredentialOptions
        {
            TokenFilePath = Required("AZURE_FEDERATED_TOKEN_FILE", Advice),
            TenantId = Required("AZURE_TENANT_ID", Advice),
            ClientId = Required(ClientVariable, Advice),
        });
    }

    private ManagedIdentityCredential ManagedIdentity() =>
        new(Optional(ClientVariable) is { } id ? ManagedIdentityId.FromUserAssignedClientId(id) : ManagedIdentityId.SystemAssigned);

    private Uri Endpoint(bool needsTls = false)
    {
        string text = Optional(EndpointVariable) ?? $"https://{location.Account}.blob.core.windows.net";
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? address)
            || address is not { Scheme: "http" or "https", Query: "", UserInfo: "" })
            throw Wrong($"{EndpointVariable} is malformed. Set it to the address of the account's Blob service, without query or login");
        if (needsTls && address.Scheme != "https") throw Wrong($"an identity needs TLS. Begin {EndpointVariable} with https://");
        return address;
    }

    /// <summary>Without this check, a restore could read the backup of another account than its location names.</summary>
    private void RequireAccount(Uri service)
    {
        // An emulator has the account in its path.
        string account = service.AbsolutePath.Trim('/') is { Length: > 0 } path ? path : service.Host.Split('.')[0];
        if (account == location.Account || account == $"{location.Account}-secondary") return;
        string variable = location.Credentials == AzureLocation.ConnectionString ? Variable : EndpointVariable;
        throw Wrong($"{variable} is not for the account {location.Account}. Correct the variable or the store's location");
    }

    private string? Optional(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;

    private string Required(string name, string advice = "Set it") =>
        Optional(name) ?? throw Wrong($"credentials={location.Credentials} needs the environment variable {name}. {advice}");

    private ObjectStoreException Wrong(string advice) => new($"{location.Name}: {advice}, and restart the broker.");
}
