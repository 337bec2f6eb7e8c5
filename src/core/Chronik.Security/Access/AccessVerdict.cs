using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The decision about one operation on one resource.</summary>
/// <param name="Obstacle">Why brokers refuse the operation although the ACLs allow it; null if there is no such reason.</param>
internal sealed record PermissionVerdict(AclNeed Need, AclDecision Decision, string? Obstacle = null);

/// <summary>The result of an access check. <c>chronik acl check</c> and the console only put it into their own words.</summary>
/// <param name="Permissions">The permissions that were asked for, followed by those that their schedules need.</param>
internal sealed record AccessVerdict(IReadOnlyList<PermissionVerdict> Permissions)
{
    public bool IsAllowed => Permissions.All(permission => permission.Decision.IsAllowed);

    public IEnumerable<PermissionVerdict> Refused => Permissions.Where(permission => !permission.Decision.IsAllowed);

    /// <summary>Names the requests for which the decisions do not hold.</summary>
    public IReadOnlyList<string> Caveats { get; private init; } = [];

    /// <summary>Names the further permissions that schedules and dead letters need.</summary>
    public IReadOnlyList<string> DeliveryNotes { get; private init; } = [];

    /// <summary>The addresses from which the client would get another answer; empty if the check is for an address or a network.</summary>
    public string[] HostsThatDiffer { get; private init; } = [];

    /// <summary>A broker whose ACLs are off allows everything, whatever rules are stored.</summary>
    public static AccessVerdict WithAclsOff(AclNeed[] needs) =>
        new([.. needs.Select(need => new PermissionVerdict(need, new AclDecision(IsAllowed: true, AclReason.Unprotected)))]);

    /// <summary>Decides as a broker does that enforces its ACLs.</summary>
    /// <param name="targets">The topics to which each schedule or group sends its records.</param>
    public static AccessVerdict Decide(AclCheck check, AclNeed[] asked, IReadOnlyList<KeyValuePair<ConfigResource, string>> targets)
    {
        DeliveryCheck deliveries = new(check, targets);
        AclNeed[] needs = deliveries.WithTargetWrites(asked);
        return new AccessVerdict([.. needs.Select(VerdictOf)])
        {
            Caveats = [.. check.Caveats(needs)],
            DeliveryNotes = [.. deliveries.Notes(needs)],
            HostsThatDiffer = check.Client.Host == AclRule.AnyName ? [.. check.HostsThatDiffer(needs)] : [],
        };

        PermissionVerdict VerdictOf(AclNeed need) => deliveries.WhyRefused(need) is { } obstacle
            ? new PermissionVerdict(need, new AclDecision(IsAllowed: false, AclReason.NoRule), obstacle)
            : new PermissionVerdict(need, check.Decide(need));
    }
}
