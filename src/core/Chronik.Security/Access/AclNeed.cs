using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>One operation on one resource.</summary>
internal sealed record AclNeed(AclOperation Operation, AclResourceType Type, string Name)
{
    public static AclNeed Of(AclRule rule) => new(rule.Operation, rule.ResourceType, rule.ResourceName);

    public static AclNeed OnCluster(AclOperation operation) => new(operation, AclResourceType.Cluster, AclRule.ClusterName);
}
