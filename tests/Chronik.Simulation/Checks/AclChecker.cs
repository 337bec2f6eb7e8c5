using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Simulation.Checks;

/// <summary>
/// A plain model of ACLs, users and quotas after each record of the metadata. Every node must decide by the rules that it has applied, and
/// at the end have the newest ones.
/// </summary>
internal sealed class AclChecker(Simulation sim)
{
    public static readonly Client[] Clients =
    [
        .. from name in (string[])["ann", "bob"]
           from host in (string[])["10.0.0.1", "10.0.0.2"]
           select new Client(Principal.OfUser(name), host),
    ];

    public static readonly string[] Topics = ["a", "ab", "b"];

    public static readonly AclOperation[] Operations = [AclOperation.Read, AclOperation.Write, AclOperation.Describe];

    private readonly Authorizer _authorizer = new([]);
    private readonly List<(KafkaOffset Next, SecurityModel Model)> _versions = [(KafkaOffset.Zero, SecurityModel.None)];
    private readonly Dictionary<(Node, int, Client, AclOperation, string), bool> _remembered = []; // Only with the planted fault.
    private KafkaOffset _next;

    /// <summary>Records a change when the first node applies it.</summary>
    public void Observe(MetadataRecord record, KafkaOffset at)
    {
        if (at < _next) return;
        _next = at + 1;
        SecurityModel before = _versions[^1].Model;
        SecurityModel after = before.With(record);
        if (after != before) _versions.Add((_next, after));
    }

    /// <summary>Compares a node that has applied the metadata up to an offset with the model.</summary>
    public void Require(Node node, SecurityImage image, KafkaOffset next)
    {
        SecurityModel model = _versions.FindLast(version => version.Next <= next).Model;
        foreach (Client client in Clients)
            foreach (string topic in Topics)
                foreach (AclOperation operation in Operations)
                    if (Allows(node, image, client, operation, topic) != model.Allows(client, operation, topic))
                        throw Violation(
                            node, next, $"lets {client.Principal} from {client.Host} {operation} {topic}, or refuses it, wrongly");
        if (image.Credentials.Count != model.Users.Count
            || model.Users.Any(user => !user.Value.Equals(image.Credentials.GetValueOrDefault(user.Key))))
            throw Violation(node, next, "has other users");
        if (image.Quotas.Sum(entity => entity.Value.Count) != model.Quotas.Count
            || model.Quotas.Any(quota => image.LimitOf(quota.Key.Entity, quota.Key.Key) != quota.Value))
            throw Violation(node, next, "has other quotas");
    }

    /// <summary>At the end: every node reaches the newest rules.</summary>
    public void Finish()
    {
        KafkaOffset newest = _versions[^1].Next;
        if (!sim.RunUntil(() => sim.Nodes.All(node => !node.IsUp || node.Metadata.KnownTo >= newest), sim.Parameters.ProgressWithin))
        {
            throw new SimulationFailure(
                $"the newest rules end at {newest}, and nodes have those up to "
                + string.Join(' ', sim.Nodes.Select(node => node.Metadata.KnownTo)));
        }
    }

    private bool Allows(Node node, SecurityImage image, Client client, AclOperation operation, string topic)
    {
        bool isAllowed = _authorizer.Decide(image.Acls, client, operation, AclResourceType.Topic, topic).IsAllowed;
        if (sim.Plant.Shell != ShellFault.RememberDecisions) return isAllowed;
        (Node, int, Client, AclOperation, string) key = (node, node.Incarnation, client, operation, topic);
        return _remembered.TryAdd(key, isAllowed) ? isAllowed : _remembered[key];
    }

    private static SimulationFailure Violation(Node node, KafkaOffset next, string what) =>
        new($"node {node.Id}, with the metadata up to {next}, {what}");

    /// <summary>The rules in sets, decided upon one by one.</summary>
    private sealed record SecurityModel(
        ImmutableHashSet<AclRule> Rules, ImmutableDictionary<ScramUser, ScramCredential> Users,
        ImmutableDictionary<(QuotaEntity Entity, string Key), double> Quotas)
    {
        public static readonly SecurityModel None = new([], ImmutableDictionary<ScramUser, ScramCredential>.Empty,
            ImmutableDictionary<(QuotaEntity Entity, string Key), double>.Empty);

        public SecurityModel With(MetadataRecord record) => record switch
        {
            AclAdded added => this with { Rules = Rules.Add(added.Rule) },
            AclRemoved removed => this with { Rules = Rules.Remove(removed.Rule) },
            ScramChanged { Credential: { } credential } changed => this with { Users = Users.SetItem(changed.User, credential) },
            ScramChanged changed => this with { Users = Users.Remove(changed.User) },
            QuotaChanged { Value: { } limit } changed => this with { Quotas = Quotas.SetItem((changed.Entity, changed.Key), limit) },
            QuotaChanged changed => this with { Quotas = Quotas.Remove((changed.Entity, changed.Key)) },
            MetadataRestated => None,
            _ => this,
        };

        public bool Allows(Client client, AclOperation operation, string topic)
        {
            AclRule[] about = [.. Rules.Where(rule => rule.Principal == client.Principal.Text
                && (rule.Host == "*" || rule.Host == client.Host)
                && (rule.PatternType == AclPatternType.Literal
                    ? rule.ResourceName == topic
                    : topic.StartsWith(rule.ResourceName, StringComparison.Ordinal)))];
            bool isSeeing = operation == AclOperation.Describe;
            return !about.Any(rule => rule.Permission == AclPermission.Deny && rule.Operation == operation)
                && about.Any(rule => rule.Permission == AclPermission.Allow && (rule.Operation == operation || isSeeing));
        }
    }
}
