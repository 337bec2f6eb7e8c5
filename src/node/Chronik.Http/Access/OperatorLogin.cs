namespace Chronik.Http;

/// <summary>Which callers of the routes for operators must be Kafka clients, while no ACLs are enforced.</summary>
internal enum OperatorLogin
{
    None,

    OtherMachines,

    All,
}
