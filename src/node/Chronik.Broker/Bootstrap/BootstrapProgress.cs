using System.Net;
using Akka.Actor;
using Chronik.Broker.Transport;

namespace Chronik.Broker.Bootstrap;

/// <summary>Reports once a second what a node waits for before it takes part in a cluster, and which nodes it has met.</summary>
internal sealed class BootstrapProgress(ClusterBootstrapSetup setup, KnownNodes knownNodes, Founding founding, Migration migration)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly HashSet<Address> _resolving = [];
    private readonly Dictionary<Address, string> _unresolved = []; // Seed nodes whose names could not be resolved, with the error.
    private readonly Dictionary<string, string> _rejected = []; // By HOST:PORT: the refusal that ended the last attempt to connect.
    private readonly LogLimiter _lines = LogLimiter.ForProgress(setup.Node.Time, Interval);

    /// <param name="self">This node's introduction.</param>
    /// <param name="knowsEarlierMembers">True when all nodes are known that joined before this one.</param>
    public void Report(NodeInfo self, bool knowsEarlierMembers)
    {
        if (!_lines.Allows()) return;
        if (self.NeedsMigration)
        {
            setup.Progress(migration.Progress);
            return;
        }

        List<NodeInfo> others = [.. knownNodes.Introductions.OrderBy(facts => facts.Id.Value)];
        string seen = others.Count == 0
            ? "no other node found yet"
            : $"met {string.Join(", ", others.Select(facts => $"{facts.Id} at {facts.HostPort()}"))}";
        string silent = string.Concat(SilentAddresses().Select(DescribeSilence));
        string differing = string.Concat(others.Where(facts => facts.Expect != setup.Expect)
            .Select(facts => $"; node {facts.Id} was told to wait for {facts.Expect}"));
        bool isRefused = SilentAddresses().Any(address => _rejected.ContainsKey(HostPortOf(address)));
        string wayOut = isRefused ? "" : WayOut([self, .. others]);
        setup.Progress($"{DescribeWait(self, others, knowsEarlierMembers)}; {seen}{silent}{differing}{wayOut}");
    }

    public void OnDialed(NodeDialed dialed)
    {
        if (dialed.Refusal is { } refusal) _rejected[dialed.Node] = refusal;
        else _rejected.Remove(dialed.Node);
    }

    private static string HostPortOf(Address address) => $"{address.Host}:{address.Port}";

    /// <summary>No other node can stand in for the first seed node, so this wait may never end by itself.</summary>
    private static string WayOut(List<NodeInfo> present) => Founding.LacksFirstSeed(present) && !present.Exists(facts => facts.IsFormed)
        ? "; start the first seed node, or, if it is lost and no cluster exists yet, restart all nodes without it in their seed nodes"
        : "";

    /// <summary>The known nodes that have not introduced themselves, then the contact points that have never answered.</summary>
    private IEnumerable<Address> SilentAddresses()
    {
        foreach ((Address address, KnownNode node) in knownNodes.All)
            if (node is { Introduction: null, OtherCluster: null }) yield return address;
        foreach (Address contact in knownNodes.Contacts)
            if (!contact.Equals(setup.Self) && knownNodes.Find(contact) is null) yield return contact;
    }

    private string DescribeSilence(Address address)
    {
        string node = HostPortOf(address);
        if (_rejected.TryGetValue(node, out string? reason)) return $"; {node} {reason}";
        string cause = _unresolved.TryGetValue(address, out string? error) ? $" ({error})" : "";
        return $"; nothing is heard of {node}{cause}";
    }

    private string DescribeWait(NodeInfo self, List<NodeInfo> others, bool knowsEarlierMembers)
    {
        NodeInfo? formed = others.Find(facts => facts.IsFormed);
        if (formed is { NeedsMigration: true }) return $"waiting until cluster {formed.ClusterId} is migrated";
        if (formed is not null && founding.FindBlockingPromise(formed.ClusterId, formed.MetadataVoters) is { } blocking)
            return $"{Founding.WaitingFor(blocking)}, before cluster {formed.ClusterId} is joined";
        int missing = setup.Expect - others.Count - 1;
        if (missing > 0) return $"waiting for {missing} of {setup.Expect} nodes";
        if (!knowsEarlierMembers) return "waiting for a seed node to answer";
        return founding.WaitReason([self, .. knownNodes.Introductions]) ?? $"forming a cluster of {setup.Expect} nodes";
    }

    /// <summary>Resolves the names of silent seed nodes, only to report errors: each connection resolves the name again.</summary>
    /// <param name="answer">Receives <see cref="SeedResolved"/>.</param>
    public void ResolveSilentSeeds(IActorRef answer)
    {
        foreach (Address seed in knownNodes.Contacts)
        {
            if (knownNodes.Find(seed) is not null || IPAddress.TryParse(seed.Host, out _) || !_resolving.Add(seed)) continue;
            Dns.GetHostAddressesAsync(seed.Host!).ContinueWith(
                lookup => new SeedResolved(seed, lookup.Exception?.InnerException?.Message), TaskScheduler.Default).PipeTo(answer);
        }
    }

    public void OnSeedResolved(SeedResolved resolved)
    {
        _resolving.Remove(resolved.Seed);
        if (resolved.Problem is { } problem) _unresolved[resolved.Seed] = problem;
        else _unresolved.Remove(resolved.Seed);
    }
}

/// <summary>To bootstrap, from itself: the result of resolving a seed node's name. Problem is null when it has an address.</summary>
internal sealed record SeedResolved(Address Seed, string? Problem);
