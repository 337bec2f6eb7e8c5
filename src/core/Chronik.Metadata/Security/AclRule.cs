namespace Chronik.Metadata;

/// <summary>The kinds of resources that ACLs protect; the values are Kafka's.</summary>
internal enum AclResourceType : byte
{
    /// <summary>A value that Kafka does not know; refused where it is used.</summary>
    Unknown = 0,

    /// <summary>Every type; in filters only.</summary>
    Any = 1,

    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// <summary>How the name of a rule is compared with the name of a resource; the values are Kafka's.</summary>
internal enum AclPatternType : byte
{
    /// <summary>A value that Kafka does not know; refused where it is used.</summary>
    Unknown = 0,

    /// <summary>Every pattern type; in filters only.</summary>
    Any = 1,

    /// <summary>The rules that cover a resource with the filter's name; in filters only.</summary>
    Match = 2,

    /// <summary>The same name. The name <c>*</c> covers every resource of its type.</summary>
    Literal = 3,

    /// <summary>Every name that begins with the rule's.</summary>
    Prefixed = 4,
}

/// <summary>What a client does with a resource; the values are Kafka's.</summary>
internal enum AclOperation : byte
{
    /// <summary>A value that Kafka does not know; refused where it is used.</summary>
    Unknown = 0,

    /// <summary>Every operation; in filters only.</summary>
    Any = 1,

    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

/// <summary>Whether a rule allows or denies; the values are Kafka's.</summary>
internal enum AclPermission : byte
{
    /// <summary>A value that Kafka does not know; refused where it is used.</summary>
    Unknown = 0,

    /// <summary>Both; in filters only.</summary>
    Any = 1,

    Deny = 2,
    Allow = 3,
}

/// <summary>An ACL: one entry of the access control list, Kafka's AclBinding. The code also calls it a rule.</summary>
/// <param name="ResourceType">The type of the resources that it covers.</param>
/// <param name="ResourceName">Their name, or how it begins; <see cref="AnyName"/> for all of them.</param>
/// <param name="PatternType">How the name is compared: literal or prefixed.</param>
/// <param name="Principal">The principal as <c>User:alice</c>; <see cref="AnyUser"/> for everybody.</param>
/// <param name="Host">The client's address as text, or its network; <see cref="AnyName"/> for every address.</param>
/// <param name="Operation">The operation, or <see cref="AclOperation.All"/>.</param>
/// <param name="Permission">Whether it allows or denies.</param>
internal sealed record AclRule(
    AclResourceType ResourceType,
    string ResourceName,
    AclPatternType PatternType,
    string Principal,
    string Host,
    AclOperation Operation,
    AclPermission Permission)
{
    /// <summary>Stands for every literal name, and for every host.</summary>
    public const string AnyName = "*";

    /// <summary>Stands for every principal.</summary>
    public const string AnyUser = "User:*";

    /// <summary>The name of the only resource of type <see cref="AclResourceType.Cluster"/>.</summary>
    public const string ClusterName = "kafka-cluster";

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Permission.Text()} {Operation.Text()} on {PatternType.Text()} {ResourceType.Text()}:{ResourceName} to {Principal} from {Host}";
}
