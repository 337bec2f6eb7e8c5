using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>
/// Decides whether a client may do something, by the ACLs that this node has applied. A changed ACL counts from the next check on.
/// Thread-safe.
/// </summary>
internal class AccessControl(AccessSettings settings, IBrokerNode node, AuditLog audit)
{
    private readonly Authorizer _authorizer = new([.. settings.SuperUsers, InProcess.Principal], settings.AllowsUnprotected);
    private readonly bool _onlyLogs = settings.Mode == AccessMode.Log;

    /// <summary>False: every client may do everything, and there is nothing to check.</summary>
    public bool IsUsed { get; } = settings.Mode != AccessMode.Off;

    /// <summary>Whether a client may carry out an operation on a resource.</summary>
    /// <param name="client">The client's principal and address.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="type">The type of the resource.</param>
    /// <param name="name">The name of the resource; <see cref="AclRule.ClusterName"/> for the cluster.</param>
    /// <param name="isAudited">False when a refusal only leads to another check, or to a shorter answer.</param>
    public bool Allows(Client client, AclOperation operation, AclResourceType type, string name, bool isAudited = true)
    {
        if (!IsUsed) return true;
        AclDecision decision = Decide(client, operation, type, name);
        if (decision.IsAllowed) return true;
        if (isAudited) audit.Refused(client, operation, type, name, decision, _onlyLogs);
        return _onlyLogs;
    }

    /// <summary>Whether a client may carry out an operation on at least one resource of a type that may exist.</summary>
    public bool AllowsAny(Client client, AclOperation operation, AclResourceType type) =>
        !IsUsed || DecideAny(client, operation, type) || _onlyLogs;

    /// <summary>The operations that a client may carry out on a resource, as responses have them (KIP-430).</summary>
    public int OperationsOf(Client client, AclResourceType type, string name)
    {
        if (IsUsed && !_onlyLogs) return _authorizer.AllowedOperations(node.Metadata.Security.Acls, client, type, name);
        int bits = 0;
        foreach (AclOperation operation in Authorizer.OperationsOf(type)) bits |= 1 << (int)operation;
        return bits;
    }

    /// <summary>As <see cref="Allows"/> without the audit log, but false also where refusals are only logged.</summary>
    internal bool Grants(Client client, AclOperation operation, AclResourceType type, string name) =>
        !IsUsed || Decide(client, operation, type, name).IsAllowed;

    /// <summary>False if no ACL can limit the client.</summary>
    internal bool IsSubjectToAcls(Client client) => IsUsed && !_authorizer.IsSuperUser(client.Principal);

    /// <summary>Decides by the ACLs.</summary>
    protected virtual AclDecision Decide(Client client, AclOperation operation, AclResourceType type, string name) =>
        _authorizer.Decide(node.Metadata.Security.Acls, client, operation, type, name);

    /// <summary>Decides by the ACLs about a whole type of resource.</summary>
    protected virtual bool DecideAny(Client client, AclOperation operation, AclResourceType type) =>
        _authorizer.IsAllowedOnAny(node.Metadata.Security.Acls, client, operation, type);
}
