using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Gateway.Access;

/// <summary>Something that ACLs protect.</summary>
/// <param name="Type">Its type.</param>
/// <param name="Name">Its name.</param>
internal readonly record struct AclResource(AclResourceType Type, string Name)
{
    private const sbyte TopicConfigs = 2;
    private const sbyte BrokerConfigs = 4;
    private const sbyte BrokerLoggerConfigs = 8;
    private const sbyte ClientMetricsConfigs = 16;
    private const sbyte GroupConfigs = 32;

    /// <summary>The only resource of its type.</summary>
    public static readonly AclResource Cluster = new(AclResourceType.Cluster, AclRule.ClusterName);

    /// <summary>The error that refuses the use of the resource.</summary>
    public KafkaError Error => Type switch
    {
        AclResourceType.Topic => KafkaError.TopicAuthorizationFailed,
        AclResourceType.Group => KafkaError.GroupAuthorizationFailed,
        AclResourceType.TransactionalId => KafkaError.TransactionalIdAuthorizationFailed,
        AclResourceType.DelegationToken => KafkaError.DelegationTokenAuthorizationFailed,
        _ => KafkaError.ClusterAuthorizationFailed,
    };

    public static AclResource Topic(string name) => new(AclResourceType.Topic, name);

    public static AclResource Group(string id) => new(AclResourceType.Group, id);

    public static AclResource TransactionalId(string id) => new(AclResourceType.TransactionalId, id);

    /// <summary>The resource that protects configs; null for a type that no client can use.</summary>
    /// <param name="type">The type in requests about configs.</param>
    /// <param name="name">The name of the topic or group.</param>
    public static AclResource? OfConfigs(sbyte type, string name) => type switch
    {
        TopicConfigs => Topic(name),
        GroupConfigs => Group(name),
        BrokerConfigs or BrokerLoggerConfigs or ClientMetricsConfigs => Cluster,
        _ => null,
    };
}
