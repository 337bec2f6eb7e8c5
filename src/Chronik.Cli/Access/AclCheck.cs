using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>One operation on one resource.</summary>
internal sealed record Need(AclOperation Operation, AclResourceType Type, string Name);

/// <summary>Asks the broker's own <see cref="Authorizer"/> about a client, with the rules and settings that a broker has shown.</summary>
internal sealed class AclCheck(IReadOnlyList<AclRule> rules, AclSettings settings, Client client)
{
    private const int NearMissesShown = 5;

    private static readonly Authorizer OnlyRules = new([]);

    private readonly AclTable _table = rules.Distinct().Aggregate(AclTable.Empty, (table, rule) => table.Add(rule));
    private readonly Authorizer _authorizer = AuthorizerOf(settings, settings.AllowsUnprotected == true);

    public AclDecision Decide(Need need) => Decide(_authorizer, client, need);

    /// <summary>The same check after a rule is deleted.</summary>
    public AclCheck Without(AclRule deleted) => new([.. rules.Where(rule => rule != deleted)], settings, client);

    /// <summary>The allow rules that would grant a need if one part were different. The most likely mistakes come first.</summary>
    public IEnumerable<AclRule> NearMisses(Need need)
    {
        AclRule[] allows = [.. rules.Where(rule => rule.Permission == AclPermission.Allow && rule.ResourceType == need.Type)];
        AclRule[] own = [.. allows.Where(IsOwn)];
        AclRule[] elsewhere =
            [.. own.Where(rule => Grants(rule with { ResourceName = AclRule.AnyName, PatternType = AclPatternType.Literal }))];
        string? similarName = Nearest.To(need.Name, elsewhere.Select(rule => rule.ResourceName));
        return own.Where(rule => Grants(rule with { Host = AclRule.AnyName }))
            .Concat(allows.Where(rule => IsOfSimilarUser(rule) && Grants(rule with { Principal = AclRule.AnyUser })))
            .Concat(elsewhere.Where(rule => rule.ResourceName == similarName))
            .Concat(own.Where(rule => Grants(rule with { Operation = AclOperation.All })))
            .Concat(elsewhere).Distinct().Take(NearMissesShown);

        bool Grants(AclRule rule) => OnlyRules.Decide(AclTable.Empty.Add(rule), client, need.Operation, need.Type, need.Name).IsAllowed;
    }

    /// <summary>The addresses from which the client would get another answer.</summary>
    public IEnumerable<string> HostsThatDiffer(IReadOnlyList<Need> needs) =>
        rules.Where(IsOwn).Select(rule => rule.Host).Distinct().Where(host => Differs(_authorizer, client with { Host = host }, needs));

    /// <summary>Whether the answer depends on allow.everyone.if.no.acl.found.</summary>
    public bool DependsOnUnprotected(IReadOnlyList<Need> needs) =>
        Differs(AuthorizerOf(settings, settings.AllowsUnprotected != true), client, needs);

    private static Authorizer AuthorizerOf(AclSettings settings, bool allowsUnprotected) =>
        new(Authorizer.ParseSuperUsers(settings.SuperUsers ?? string.Empty), allowsUnprotected);

    private bool Differs(Authorizer authorizer, Client asking, IReadOnlyList<Need> needs) =>
        needs.Any(need => Decide(authorizer, asking, need).IsAllowed != Decide(need).IsAllowed);

    private AclDecision Decide(Authorizer authorizer, Client asking, Need need)
    {
        AclDecision decision = authorizer.Decide(_table, asking, need.Operation, need.Type, need.Name);
        if (decision.IsAllowed || need is not { Operation: AclOperation.Create, Type: AclResourceType.Topic }) return decision;

        // Brokers also create a topic for a client that has Create on the cluster.
        AclDecision wider = authorizer.Decide(_table, asking, AclOperation.Create, AclResourceType.Cluster, AclRule.ClusterName);
        return wider.IsAllowed ? wider : decision;
    }

    private bool IsOwn(AclRule rule) => rule.Principal == client.Principal.Text || rule.Principal == AclRule.AnyUser;

    private bool IsOfSimilarUser(AclRule rule) =>
        Nearest.To(client.Principal.Name.ToUpperInvariant(), [AclSets.NameOf(rule.Principal).ToUpperInvariant()]) is not null;
}
