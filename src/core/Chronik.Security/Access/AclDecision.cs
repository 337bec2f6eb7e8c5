using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>What a decision is based on.</summary>
internal enum AclReason : byte
{
    /// <summary>No ACL allows it.</summary>
    NoRule = 0,

    /// <summary>An ACL matched.</summary>
    Rule = 1,

    /// <summary>The principal is a super user.</summary>
    SuperUser = 2,

    /// <summary>No ACL covers the resource, and <c>allow.everyone.if.no.acl.found</c> is on.</summary>
    Unprotected = 3,
}

/// <summary>Whether a client may do something, and why.</summary>
/// <param name="IsAllowed">Whether it may.</param>
/// <param name="Reason">What the decision is based on.</param>
/// <param name="Rule">The rule that made it, if one did.</param>
internal readonly record struct AclDecision(bool IsAllowed, AclReason Reason, AclRule? Rule = null)
{
    /// <summary>The reason for the audit log.</summary>
    public override string ToString() => Reason switch
    {
        AclReason.Rule => $"rule {Rule}",
        AclReason.SuperUser => "super user",
        AclReason.Unprotected => "no rule covers the resource",
        _ => "no rule allows it",
    };
}
