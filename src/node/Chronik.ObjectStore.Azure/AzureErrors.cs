using Azure;
using Azure.Identity;

namespace Chronik.ObjectStore;

/// <summary>Turns the failures of Azure's SDK into advice. It drops the details of a refusal, because they may quote a signature.</summary>
/// <param name="variable">The environment variable of the credentials.</param>
internal sealed class AzureErrors(AzureLocation location, string variable, TimeSpan timeout)
{
    /// <param name="failure">Anything but a cancellation by the caller.</param>
    public ObjectStoreException ToStoreException(Exception failure) => failure switch
    {
        AggregateException attempts => ToStoreException(attempts.InnerExceptions[^1]),
        OperationCanceledException => ConnectionErrors.TimeoutError(location.Name, timeout, failure),
        RequestFailedException { Status: 0, InnerException: { } cause } => ToStoreException(cause),
        HttpRequestException or IOException => ConnectionErrors.ToStoreException(location.Name, failure),
        RequestFailedException refused => new($"{location.Name}: {AdviceFor(refused)}")
        {
            IsTransient = IsTransient(refused),
            IsBusy = IsTransient(refused),
            IsArchived = refused.ErrorCode is "BlobArchived" or "BlobBeingRehydrated",
        },
        AuthenticationFailedException => new(
            $"{location.Name}: credentials={location.Credentials} got no token: {FirstLine(failure)}. Check {variable}, and that the "
            + "identity is assigned to this machine or service account.",
            failure),
        _ => new($"{location.Name}: the answer cannot be read: {FirstLine(failure)}. Check that the server is a Blob service.", failure),
    };

    /// <summary>A missing blob is an error only if it was deleted between a refused write and the comparison.</summary>
    private static bool IsTransient(RequestFailedException refused) =>
        ConnectionErrors.IsTransient(refused.Status) || refused.ErrorCode is "BlobNotFound" or "Md5Mismatch";

    private static string FirstLine(Exception failure) => failure.Message.Split('\n')[0].TrimEnd('\r', ' ', '.');

    private string AdviceFor(RequestFailedException refused) => refused.ErrorCode switch
    {
        "ContainerNotFound" =>
            $"there is no container {location.Container}. Create it, or correct its name in chronik.remote.store or --from.",
        "AuthenticationFailed" or "InvalidAuthenticationInfo" or "NoAuthenticationInformation" =>
            $"the credentials are refused ({refused.ErrorCode}). Check {variable}, whether it has expired, and this machine's clock.",
        "AuthorizationFailure" or "AuthorizationSourceIPMismatch" =>
            $"access is denied ({refused.ErrorCode}). Check {variable}, and that the account's network rules admit this machine.",
        "AuthorizationPermissionMismatch" or "AuthorizationResourceTypeMismatch" or "UnauthorizedBlobOverwrite" =>
            $"access is denied ({refused.ErrorCode}). An identity needs the role Storage Blob Data Contributor. A SAS needs to read, "
            + $"write, delete and list in the container {location.Container}.",
        "KeyBasedAuthenticationNotPermitted" => "the account forbids keys. Use credentials=workload-identity or managed-identity.",
        "BlobArchived" or "BlobBeingRehydrated" => $"an object cannot be read: {ObjectStoreException.InArchive}.",
        "BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold" =>
            "an immutability policy or a legal hold forbids deletions, so the store grows. Use a container without them.",
        "SnapshotsPresent" => "an object cannot be deleted, because it has snapshots. Delete them.",
        _ => $"{FirstLine(refused)} ({refused.Status} {refused.ErrorCode}).",
    };
}
