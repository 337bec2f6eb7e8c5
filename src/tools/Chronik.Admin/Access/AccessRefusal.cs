using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Translates the errors of requests about users, ACLs and quotas.</summary>
internal static class AccessRefusal
{
    /// <param name="needed">The permission on the cluster that the request needs.</param>
    /// <exception cref="ClientException">There is an error.</exception>
    public static void ThrowIfError(string subject, short code, string? message, AclOperation needed)
    {
        KafkaError error = (KafkaError)code;
        if (error == KafkaError.None) return;
        string? reason = error switch
        {
            KafkaError.ClusterAuthorizationFailed => $"you need the permission {needed} on the cluster.",
            KafkaError.SecurityDisabled => "ACLs are off on this broker. Start it with chronik.kafka.acls = on, or log.",
            _ => null,
        };
        throw reason is null ? Refusal.Of(subject, error, message) : new ClientException($"{subject}: {reason}") { Error = error };
    }
}
