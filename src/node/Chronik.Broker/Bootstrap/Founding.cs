using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>The side effects of <see cref="Founding"/>.</summary>
internal interface IFoundingEffects
{
    /// <summary>True when all nodes are known that joined before this one.</summary>
    bool KnowsEarlierMembers { get; }

    /// <summary>This node's introduction, which it sends to other nodes in each periodic greeting.</summary>
    NodeInfo Facts();

    void Tell(Address address, object message);

    /// <summary>Writes a new cluster into the data directory; false when that fails.</summary>
    bool TryJoin(string clusterId, IReadOnlyList<MetadataVoter> metadataVoters, int level);

    /// <summary>Ends this node's part in any cluster.</summary>
    void Refuse(string reason);
}

/// <summary>Creates a cluster: one node proposes, all present nodes accept, then each writes the cluster to its disk.</summary>
/// <remarks>
/// Proposals are ordered by round. A node writes its promise to disk before it accepts, and never accepts an earlier proposal afterwards.
/// If the proposer is unreachable, its cluster may exist. So a later proposal is accepted only if it includes so many of the earlier
/// voters that the rest are no majority. More than half of the seed nodes take part in every proposal, so any two proposals share a node
/// that knows both. Hence at most one cluster ever has a leader, whichever nodes fail and return, as long as the seed nodes keep their data
/// directories. A seed node that lost its directory has forgotten its promises. This case is not covered, because only the addresses of
/// absent nodes are known. Discovery may return different nodes on each node, so it is not counted: without seed nodes, the ids decide
/// (<see cref="TooFewReason"/>).
/// <para>
/// A promise is a proposal that this node has accepted. <c>promise.EndsWith(nodes)</c> is true if the promise's voters have no majority
/// without these nodes. A proposer is identified by its data directory's id. A node is formed once it belongs to a cluster.
/// </para>
/// </remarks>
internal sealed class Founding(ClusterBootstrapSetup setup, KnownNodes knownNodes, IFoundingEffects effects)
{
    private Proposal? _proposed; // This process's own proposal. Those of earlier processes are void.
    private bool _wasRejected; // After a rejection, the next proposal waits for the next greeting.
    private long _round; // The highest round that this node has heard of.

    private NodeIdentity Identity => setup.Node.Storage.Identity;

    private IReadOnlyList<FoundingPromise> Promises => Identity.Promises;

    /// <summary>
    /// True for a node that creates a cluster alone, but may be the first node of a grown one that has lost its data directory. The others
    /// would greet it within a moment.
    /// </summary>
    private bool ListensFirst => setup is { Expect: 1, Seeds.Count: 0, Discovers: false, HasFixedPort: true };

    /// <summary>Takes back proposals of earlier processes of this node: they were not completed, and never will be.</summary>
    public void Recover()
    {
        _round = Promises.Select(promise => promise.Round).DefaultIfEmpty().Max();
        DropOwnPromises();
    }

    /// <summary>
    /// Runs with each greeting. Repeats this node's promises, because the proposer may not have heard them, or may have withdrawn a
    /// proposal that this node still waits for.
    /// </summary>
    public void ResendPromises()
    {
        _wasRejected = false;
        foreach (FoundingPromise promise in Promises)
            if (promise.Proposer != Identity.DirectoryId && knownNodes.Find(promise.Proposer) is { } proposer)
                effects.Tell(proposer, new Accepted($"{setup.Self}", promise.ClusterId));
    }

    /// <summary>Proposes a cluster when all nodes are present and this node has the lowest id. Resends a pending proposal.</summary>
    public void ProposeIfReady()
    {
        if (_proposed is not null)
        {
            foreach (Address address in _proposed.Unanswered) effects.Tell(address, _proposed.Message);
            return;
        }

        if (Identity.IsFormed || !effects.KnowsEarlierMembers || _wasRejected) return;
        NodeInfo proposer = effects.Facts();
        // A node that listens first leaves new nodes out of its proposal: they may expect another number of founders. They join later.
        List<NodeInfo> present = [proposer, .. knownNodes.Introductions.Where(facts => facts.IsFormed || !ListensFirst)];
        if (present.Count < setup.Expect || present.Any(facts => facts.IsFormed || facts.Expect != setup.Expect)) return;
        if (present.Any(facts => facts.Id.Value < proposer.Id.Value) || WaitReason(present) is not null) return;
        // This node has accepted a proposal whose proposer is still present. That proposer will complete or withdraw it.
        if (Promises.Any(promise => knownNodes.Find(promise.Proposer) is not null)) return;
        _round++;
        Propose proposal = new(proposer, setup.NewClusterId(), Founders(present)) { Round = _round, Participants = VotersOf(present) };
        if (!TrySavePromises([.. Promises, PromiseOf(proposal)])) return;
        _proposed = new Proposal(proposal, ListensFirst ? [] : [.. IntroducedAddresses]);
        foreach (Address address in _proposed.Unanswered) effects.Tell(address, proposal);
        CompleteIfAllAccepted();
    }

    private IEnumerable<Address> IntroducedAddresses =>
        knownNodes.All.Where(node => node.Value.Introduction is not null).Select(node => node.Key);

    private List<MetadataVoter> Founders(List<NodeInfo> present) =>
        VotersOf(present.OrderBy(facts => facts.Id.Value).Take(setup.Expect));

    private static List<MetadataVoter> VotersOf(IEnumerable<NodeInfo> nodes) =>
        [.. nodes.Select(facts => new MetadataVoter(facts.Id, facts.Directory))];

    /// <summary>The reason why no cluster is created although enough nodes are present; null when there is none.</summary>
    public string? WaitReason(List<NodeInfo> present)
    {
        bool isListening = ListensFirst && effects.Facts().AgeMs < setup.SilenceTimeout.TotalMilliseconds;
        if (isListening) return "listening for nodes of an existing cluster";
        // A silent node may be creating a cluster itself, but only with more than half of the seed nodes.
        HashSet<string> addresses = [.. present.Select(facts => facts.Address)];
        bool LacksMostSeeds(NodeInfo node) => node.Seeds.Count > 0 && node.Seeds.Count(addresses.Contains) * 2 <= node.Seeds.Count;
        if (present.Any(LacksMostSeeds))
            return "waiting for more than half of the seed nodes";
        // A cluster that grows looks like a new one to its new nodes, until they reach an old one. Their first seed node is an old one.
        if (LacksFirstSeed(present)) return "waiting for the first seed node, which may belong to a cluster already";
        if (TooFewReason(present.Select(facts => facts.Id)) is { } tooFew) return tooFew;
        if (knownNodes.All.Values.Any(node => node.Introduction is null && !knownNodes.HasTimedOut(node)))
            return "waiting for a node that was seen earlier";
        List<MetadataVoter> participants = VotersOf(present);
        return Promises.FirstOrDefault(promise => knownNodes.Find(promise.Proposer) is null && !promise.EndsWith(participants))
            is { } blocking
            ? WaitingFor(blocking)
            : null;
    }

    public static bool LacksFirstSeed(List<NodeInfo> present) =>
        present.Exists(facts => facts.Seeds is [var first, ..] && !present.Exists(other => other.Address == first));

    /// <summary>
    /// Checks the ids where the nodes share no list of seed nodes: n founders must have ids from 0 to n. So any two proposals share a node,
    /// even if discovery returns different nodes. Returns null when the ids fit, or when there are seed nodes.
    /// </summary>
    private string? TooFewReason(IEnumerable<NodeId> participants) =>
        setup.Discovers && setup.Seeds.Count == 0 && participants.Distinct().Count(id => id.Value <= setup.Expect) < setup.Expect
            ? $"waiting for {setup.Expect} of the nodes with ids 0 to {setup.Expect}, which create the cluster"
            : null;

    public static string WaitingFor(FoundingPromise blocking) =>
        $"waiting for more of {string.Join(", ", blocking.Voters.Select(voter => voter.Id))}, which may have formed a cluster";

    public IRpcMessage AnswerProposal(Propose proposal)
    {
        _round = Math.Max(_round, proposal.Round);
        return TryAccept(proposal) ? new Accepted($"{setup.Self}", proposal.ClusterId) : Withdrawal(proposal.ClusterId);
    }

    /// <summary>Decides whether this node accepts the proposal. If so, it writes the promise to disk.</summary>
    private bool TryAccept(Propose proposal)
    {
        // Only the listed participants accept. This node is not one if it has another data directory than the list says.
        MetadataVoter voter = new(Identity.NodeId, Identity.DirectoryId);
        IReadOnlyList<MetadataVoter> participants = proposal.Participants;
        if (!participants.Contains(voter)) return false;
        if (TooFewReason(participants.Select(participant => participant.Id)) is not null) return false;
        FoundingPromise promise = PromiseOf(proposal);
        if (Promises.Any(known => known.ClusterId == promise.ClusterId)) return true;

        // A new proposal of the same node replaces its earlier one, even if this node missed the withdrawal.
        List<FoundingPromise> others = [.. Promises.Where(known => known.Proposer != promise.Proposer)];
        return Promises.All(MayBeSuperseded) && TrySavePromises([.. others, promise]);

        bool MayBeSuperseded(FoundingPromise known)
        {
            if (known.Proposer == promise.Proposer) return known.Round < promise.Round;
            bool isProposerAbsent = knownNodes.Find(known.Proposer) is null;
            return isProposerAbsent && known.IsBefore(promise) && known.EndsWith(participants);
        }
    }

    private static FoundingPromise PromiseOf(Propose proposal) =>
        new(proposal.Round, proposal.ClusterId, proposal.From.Directory, proposal.MetadataVoters);

    /// <summary>Counts an accepted proposal; returns an answer when the proposal is void.</summary>
    public Withdrawn? Count(Accepted accepted)
    {
        if (_proposed is null || _proposed.Message.ClusterId != accepted.ClusterId)
        {
            // The sender missed the withdrawal, or this node belongs to another cluster by now.
            return Identity.ClusterId != accepted.ClusterId ? Withdrawal(accepted.ClusterId) : null;
        }

        _proposed.Unanswered.RemoveWhere(address => address.ToString() == accepted.Address);
        CompleteIfAllAccepted();
        return null;
    }

    private void CompleteIfAllAccepted()
    {
        if (_proposed is not { Unanswered.Count: 0 } complete) return;
        // The highest level that all present nodes support.
        int? others = knownNodes.All.Values.Min(node => node.Introduction?.Protocol.Max);
        int level = Math.Min(setup.Protocol.Max, others ?? int.MaxValue);
        if (!effects.TryJoin(complete.Message.ClusterId, complete.Message.MetadataVoters, level)) return;
        Formed formed = new(complete.Message.ClusterId, complete.Message.MetadataVoters) { Level = level };
        foreach (Address address in IntroducedAddresses) effects.Tell(address, formed);
    }

    /// <summary>
    /// Withdraws this node's own proposal, if any. Returns true when it may join a cluster that another node has created.
    /// </summary>
    public bool TryPrepareToJoin(string clusterId, IReadOnlyList<MetadataVoter> voters)
    {
        if (_proposed is not null) WithdrawOwnProposal();
        return FindBlockingPromise(clusterId, voters) is null;
    }

    /// <summary>
    /// Finds a later promise of this node that prevents it from joining a cluster; null when it may join. The later cluster may exist and
    /// count on this node. It cannot exist if so many of its voters belong to the other cluster that the rest are no majority. A node that
    /// is no voter of the cluster gives it no vote by joining. It waits only for a proposer that is present, which will complete or
    /// withdraw its proposal.
    /// </summary>
    public FoundingPromise? FindBlockingPromise(string clusterId, IReadOnlyList<MetadataVoter> voters)
    {
        MetadataVoter voter = new(Identity.NodeId, Identity.DirectoryId);
        FoundingPromise? agreed = Promises.FirstOrDefault(promise => promise.ClusterId == clusterId);
        IEnumerable<FoundingPromise> later =
            Promises.Where(promise => promise.ClusterId != clusterId && (agreed is null || agreed.IsBefore(promise)));
        if (!voters.Contains(voter)) return later.FirstOrDefault(promise => IsPresentWithoutCluster(promise.Proposer));
        List<MetadataVoter> members = [voter, .. VotersOf(knownNodes.Introductions.Where(facts => facts.ClusterId == clusterId))];
        return later.FirstOrDefault(promise => !promise.EndsWith(members));
    }

    private bool IsPresentWithoutCluster(Guid proposer) =>
        knownNodes.Introductions.Any(facts => !facts.IsFormed && facts.Directory == proposer);

    /// <summary>Handles a rejection of this node's proposal, or the withdrawal of another node's.</summary>
    public void OnWithdrawn(Withdrawn withdrawn)
    {
        _round = Math.Max(_round, withdrawn.Round);
        if (_proposed?.Message.ClusterId == withdrawn.ClusterId)
        {
            _wasRejected = true;
            WithdrawOwnProposal();
            return;
        }

        List<FoundingPromise> remaining =
            [.. Promises.Where(promise => promise.ClusterId != withdrawn.ClusterId || promise.Proposer != withdrawn.Directory)];
        if (remaining.Count < Promises.Count) TrySavePromises(remaining);
    }

    /// <summary>Withdraws this node's proposal, after a participant refused or left. A later greeting proposes again.</summary>
    private void WithdrawOwnProposal()
    {
        string cluster = _proposed!.Message.ClusterId;
        _proposed = null;
        DropOwnPromises();
        foreach (Address address in knownNodes.All.Keys) effects.Tell(address, Withdrawal(cluster));
    }

    private void DropOwnPromises()
    {
        List<FoundingPromise> remaining = [.. Promises.Where(promise => promise.Proposer != Identity.DirectoryId)];
        if (remaining.Count < Promises.Count) TrySavePromises(remaining);
    }

    private bool TrySavePromises(List<FoundingPromise> promises)
    {
        try
        {
            setup.Node.Storage.Owner.Promise(promises);
            return true;
        }
        catch (Exception failure)
        {
            effects.Refuse($"an accepted proposal cannot be written to the data directory: {failure.Message}");
            return false;
        }
    }

    private Withdrawn Withdrawal(string clusterId) =>
        new($"{setup.Self}", clusterId) { Directory = Identity.DirectoryId, Round = _round };

    /// <summary>Handles a lost or silent node. A proposal that waits for its answer is withdrawn.</summary>
    public void OnNodeLost(Address address)
    {
        if (_proposed is not null && _proposed.Unanswered.Contains(address)) WithdrawOwnProposal();
    }

    /// <summary>Withdraws the proposal if a participant has returned with another data directory.</summary>
    public void OnNodeIntroduced(NodeInfo facts)
    {
        if (_proposed is null) return;
        bool hasNewDirectory = _proposed.Message.Participants.Any(voter => voter.Id == facts.Id && voter.Directory != facts.Directory);
        if (hasNewDirectory) WithdrawOwnProposal();
    }

    public void ForgetOwnProposal() => _proposed = null;

    private sealed record Proposal(Propose Message, HashSet<Address> Unanswered);
}
