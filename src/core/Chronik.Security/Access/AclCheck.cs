using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// Says what brokers would answer a client, for the commands and the console. Where the handler of a request accepts one permission
/// instead of another, this check must know it.
/// </summary>
/// <remarks>
/// A need is one operation on one resource. A substitute is another permission that brokers accept in its place, such as Create on the
/// cluster for Create on a topic. The client's host may be a whole network, such as 10.0.0.0/8.
/// </remarks>
internal sealed record AclCheck(Authorizer Authorizer, AclTable Acls, Client Client)
{
    private bool IsForNetwork => AclNetwork.LooksLikeNetwork(Client.Host);

    private IEnumerable<string> HostsInRules =>
        RulesOf(Client.Principal.Text).Concat(RulesOf(AclRule.AnyUser)).Select(rule => rule.Host).Distinct();

    /// <summary>A network is allowed only if every address and smaller network that a rule names within it is allowed, too.</summary>
    public AclDecision Decide(AclNeed need)
    {
        AclDecision whole = DecideForHost(need);
        if (!whole.IsAllowed || !IsForNetwork) return whole;
        return HostsInRules.Where(host => AclNetwork.Covers(Client.Host, host)).Select(host => WithHost(host).DecideForHost(need))
            .FirstOrDefault(part => !part.IsAllowed, whole);
    }

    /// <summary>Names the requests for which the answers of <see cref="Decide"/> do not hold.</summary>
    public IEnumerable<string> Caveats(IEnumerable<AclNeed> needs) =>
        needs.Select(need => Decide(need).IsAllowed ? StillRefused(need) : StillAllowed(need)).OfType<string>().Distinct();

    /// <summary>The addresses from which the client would get another answer.</summary>
    public IEnumerable<string> HostsThatDiffer(IReadOnlyList<AclNeed> needs) =>
        HostsInRules.Where(host => DiffersFrom(WithHost(host), needs));

    public bool DiffersFrom(AclCheck other, IEnumerable<AclNeed> needs) =>
        needs.Any(need => other.DecideForHost(need).IsAllowed != DecideForHost(need).IsAllowed);

    private AclCheck WithHost(string host) => this with { Client = Client with { Host = host } };

    private AclDecision DecideForHost(AclNeed need)
    {
        AclDecision decision = DecideExactly(need);
        if (decision.IsAllowed) return decision;
        return DecideSubstitute(need) is { IsAllowed: true } substitute ? substitute : decision;
    }

    /// <summary>As in Kafka, a substitute counts even if a rule denies the need itself.</summary>
    private AclDecision? DecideSubstitute(AclNeed need) => (need.Operation, need.Type) switch
    {
        (AclOperation.Create or AclOperation.Delete, AclResourceType.Topic) => DecideExactly(AclNeed.OnCluster(need.Operation)),
        (AclOperation.IdempotentWrite, AclResourceType.Cluster) =>
            Authorizer.DecideOnAny(Acls, Client, AclOperation.Write, AclResourceType.Topic),
        _ => null,
    };

    /// <summary>Names a request that is refused although the need is allowed; null if there is none.</summary>
    private string? StillRefused(AclNeed need)
    {
        if (need is not { Operation: AclOperation.Delete, Type: AclResourceType.Topic }) return null;
        if (!Has(need)) return "Delete on the cluster allows deleting a topic; deleting only records needs Delete on the topic";
        bool mayDeleteTopic = HasOnCluster(AclOperation.Delete) || Has(need with { Operation = AclOperation.Describe });
        return mayDeleteTopic ? null : $"Describe on topic {need.Name} is denied, and deleting the topic by its name needs that too";
    }

    /// <summary>Names a request that is allowed although the need is refused, because that request alone accepts a substitute.</summary>
    private string? StillAllowed(AclNeed need) => (need.Operation, need.Type) switch
    {
        (AclOperation.Describe, AclResourceType.Group) when HasOnCluster(AclOperation.Describe) =>
            "Describe on the cluster still allows listing all groups",
        (AclOperation.Describe, AclResourceType.Topic) when HasOnCluster(AclOperation.ClusterAction) =>
            "ClusterAction on the cluster still allows OffsetForLeaderEpoch for all topics",
        (AclOperation.Read, AclResourceType.Topic) when HasOnCluster(AclOperation.ClusterAction) =>
            "ClusterAction on the cluster still allows fetching all topics as a replica",
        (AclOperation.ClusterAction, AclResourceType.Cluster) when HasOnCluster(AclOperation.Alter) =>
            "Alter on the cluster still allows WriteTxnMarkers, which aborts transactions",
        (AclOperation.DescribeConfigs, AclResourceType.Cluster) when HasOnCluster(AclOperation.Describe) =>
            "Describe on the cluster still allows asking for a node's HTTP port",
        _ => null,
    };

    private AclDecision DecideExactly(AclNeed need) => Authorizer.Decide(Acls, Client, need.Operation, need.Type, need.Name);

    private bool Has(AclNeed need) => DecideExactly(need).IsAllowed;

    private bool HasOnCluster(AclOperation operation) => Has(AclNeed.OnCluster(operation));

    private IReadOnlyList<AclRule> RulesOf(string principal) => Acls.Select(new AclFilter(Principal: principal));
}
