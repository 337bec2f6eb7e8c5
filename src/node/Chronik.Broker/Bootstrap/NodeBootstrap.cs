using Akka.Actor;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

internal interface IBootstrapEffects
{
    /// <summary>Sends a message to <see cref="NodeBootstrap"/> on another node.</summary>
    void Tell(Address address, object message);

    /// <summary>Starts the metadata's replica, because the data directory belongs to a cluster now.</summary>
    void Begin();

    void Connect(Address address, NodeInfo facts);

    void Disconnect(Address address, NodeId node);

    void Info(string line);

    void Warn(string line);
}

/// <summary>
/// Finds the other nodes, then creates a cluster with them once, or joins the existing one. Without threads and clocks: one message at a
/// time.
/// </summary>
/// <remarks>
/// A cluster is created once. This needs as many nodes as expected, and more than half of the seed nodes, including the first. All of them
/// must have greeted each other, and belong to no cluster. Then the node with the lowest id proposes. Each node writes its promise to disk
/// before it accepts. When all have accepted, the proposer writes the cluster into its data directory and tells the others, which do the
/// same. A node that meets a member of a cluster joins that cluster. Kept on disk: the cluster, and the promises until then.
/// </remarks>
internal sealed class NodeBootstrap : IFoundingEffects
{
    private const int SilenceTimeoutsToSearch = 3;

    private readonly ClusterBootstrapSetup _setup;
    private readonly IBootstrapEffects _effects;
    private readonly Compatibility _compatibility;
    private readonly long _began;
    private bool _isAkkaMember; // True when all nodes are known that joined before this one.
    private bool _hasLoggedRemoval;

    public NodeBootstrap(ClusterBootstrapSetup setup, IBootstrapEffects effects)
    {
        _setup = setup;
        _effects = effects;
        _began = setup.Node.Time.GetTimestamp();
        KnownNodes = new KnownNodes(setup);
        _compatibility = new Compatibility(setup, KnownNodes);
        Founding = new Founding(setup, KnownNodes, this);
        Migration = new Migration(setup, KnownNodes);
    }

    public KnownNodes KnownNodes { get; }

    public Founding Founding { get; }

    public Migration Migration { get; }

    /// <summary>True when this node cannot be in this cluster or was removed from it. Then it ignores all messages.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>
    /// A member of the Akka cluster knows all members that joined before it. But no node becomes a member without the first contact point,
    /// which may be lost for good. So after searching for a while, this node continues with the nodes that it knows.
    /// </summary>
    public bool KnowsEarlierMembers =>
        _isAkkaMember || AgeMs >= SilenceTimeoutsToSearch * _setup.SilenceTimeout.TotalMilliseconds;

    private NodeIdentity Identity => _setup.Node.Storage.Identity;

    private long AgeMs => (long)_setup.Node.Time.GetElapsedTime(_began).TotalMilliseconds;

    /// <summary>This node's introduction to other nodes. <c>IsFormed</c> says that a node belongs to a cluster.</summary>
    public NodeInfo Facts() => new(
        Identity.NodeId, Identity.DirectoryId, _setup.Incarnation, _setup.Self.ToString(), _compatibility.SupportedLevels, _setup.Expect,
        AgeMs,
        Identity.ClusterId, Identity.MetadataVoters)
    {
        Seeds = [.. _setup.Seeds.Select(seed => $"{seed}")],
        Predecessor = Identity.Predecessor,
        Members = Identity.IsFormed ? KnownNodes.Members : null,
    };

    public void Tell(Address address, object message) => _effects.Tell(address, message);

    /// <summary>Call once, before anything else.</summary>
    public void Start()
    {
        if (Identity.NeedsMigration) MigrateIfSafe();
        else if (Identity.IsFormed) StartAsMember();
        else Founding.Recover();
    }

    /// <summary>Processes a message, and returns the answer for its sender, if there is one.</summary>
    public object? Receive(object message)
    {
        if (IsRefused || IsMalformed(message)) return null;
        switch (message)
        {
            case MemberSeen seen:
                Greet(seen.Address);
                return null;
            case MemberUnreachable lost:
                OnSilentNode(lost.Address);
                return null;
            case MemberGone gone:
                Disconnect(gone.Address);
                KnownNodes.Remove(gone.Address); // It is not waited for.
                Founding.OnNodeLost(gone.Address);
                return null;
            case AssociationLost lost:
                Disconnect(lost.Address);
                return null;
            case ContactPoints found:
                KnownNodes.Update(found);
                return null;
            case Hello hello:
                return Meet(hello.From) ? new Welcome(Facts()) : null;
            case Welcome welcome:
                Meet(welcome.From);
                return null;
            case JoinRejected rejected:
                OnJoinRejected(rejected);
                return null;
            case Propose proposal:
                // A node with a cluster has just told the proposer so, in its introduction.
                return Meet(proposal.From) && !Identity.IsFormed ? Founding.AnswerProposal(proposal) : null;
            case Accepted accepted:
                return Founding.Count(accepted);
            case Withdrawn withdrawn:
                Founding.OnWithdrawn(withdrawn);
                return null;
            case Formed formed:
                if (!Identity.IsFormed && Founding.TryPrepareToJoin(formed.ClusterId, formed.MetadataVoters))
                    TryJoin(formed.ClusterId, formed.MetadataVoters, formed.Level);
                return null;
            default:
                return null;
        }
    }

    /// <summary>Writes the cluster into the data directory.</summary>
    public bool TryJoin(string clusterId, IReadOnlyList<MetadataVoter> metadataVoters, int level)
    {
        try
        {
            _setup.Node.Storage.Owner.Form(clusterId, metadataVoters, level);
        }
        catch (Exception failure)
        {
            Refuse($"the data directory cannot join cluster {clusterId}: {failure.Message}");
            return false;
        }

        string founders = string.Join(", ", metadataVoters.Select(voter => voter.Id));
        _effects.Info($"this node now belongs to cluster {clusterId}, which was created by nodes {founders}");
        Founding.ForgetOwnProposal();
        StartAsMember();
        foreach (Address address in KnownNodes.All.Keys) Tell(address, new Hello(Facts()));
        return true;
    }

    public void Refuse(string reason)
    {
        StopTakingPart();
        _setup.Refused(reason);
    }

    private void StopTakingPart()
    {
        IsRefused = true;
        foreach (Address address in KnownNodes.All.Keys) Disconnect(address);
    }

    /// <summary>
    /// Greets every node that has not answered or is silent. Such a node may have cut itself off after it confused this process with an
    /// earlier one. Also greets nodes that are no longer brokers, since they may not know that they were removed, and seed nodes and
    /// brokers that this node has not met. So nodes meet even where Akka.Cluster does not introduce them.
    /// </summary>
    public void GreetAll()
    {
        Hello hello = new(Facts());
        ClusterMembers members = KnownNodes.Members;
        foreach ((Address address, KnownNode node) in KnownNodes.All)
            if (!node.IsConnected || !IsAlive(node) || !members.Has(node.Introduction)) Tell(address, hello);
        IEnumerable<Address> others = members.AddressesBeside(Identity.NodeId);
        if (!_setup.IsLed()) others = others.Concat(_setup.Stored.AddressesBeside(Identity.NodeId));
        foreach (Address address in KnownNodes.Contacts.Union(others))
            if (!address.Equals(_setup.Self) && KnownNodes.Find(address) is null) Tell(address, hello);
        if (Identity.IsFormed)
        {
            ExitIfWrongCluster();
            MigrateIfSafe();
            return;
        }

        // A node counts as silent even if Akka.Cluster does not report it: one of the two may not be a member yet.
        foreach ((Address address, KnownNode node) in KnownNodes.All)
            if (node.Introduction is not null && KnownNodes.HasTimedOut(node)) OnSilentNode(address);
        Founding.ResendPromises();
        Founding.ProposeIfReady();
    }

    /// <summary>True when another node's message lacks a required field.</summary>
    private static bool IsMalformed(object message) => message switch
    {
        Hello hello => hello.From is not { IsWhole: true },
        Welcome welcome => welcome.From is not { IsWhole: true },
        JoinRejected rejected => rejected is not { From.IsWhole: true, Reason: not null },
        Propose propose => propose is not { From.IsWhole: true, ClusterId.Length: > 0, MetadataVoters.Count: > 0, Participants: not null },
        Accepted accepted => accepted is not { Address: not null, ClusterId.Length: > 0 },
        Withdrawn withdrawn => withdrawn is not { Address: not null, ClusterId.Length: > 0 },
        Formed formed => formed is not { ClusterId.Length: > 0, MetadataVoters.Count: > 0 },
        _ => false,
    };

    private void Greet(Address address)
    {
        if (address.Equals(_setup.Self))
        {
            _isAkkaMember = true;
            Founding.ProposeIfReady();
            return;
        }

        KnownNodes.FindOrAdd(address);
        Tell(address, new Hello(Facts()));
    }

    private bool IsAlive(KnownNode node) => node.Introduction is { } facts && _setup.Node.Peers.IsAlive(facts.Id);

    /// <summary>
    /// Records a node's introduction and acts on it: this node may join that node's cluster, connect to it, or propose a cluster. Returns
    /// false if the two cannot share a cluster. Then this node either stops, or sends the reason to the other node.
    /// </summary>
    private bool Meet(NodeInfo facts)
    {
        if (!Address.TryParse(facts.Address, out Address address) || address.Equals(_setup.Self)) return false;
        string? exitReason = _compatibility.TooOldReason(facts) ?? _compatibility.TakenOverReason(facts) ?? Migration.RefusalReason(facts);
        if (exitReason is not null)
        {
            Refuse(exitReason);
            return false;
        }

        if (StopIfRemoved(facts)) return false;
        KnownNode node = KnownNodes.FindOrAdd(address);
        if (_compatibility.RejectionReason(facts) is { } reason)
        {
            node.Introduction = null;
            node.OtherCluster = reason.IsOtherCluster ? facts.ClusterId : null;
            node.HasThisAsSeed = HasThisAsSeed(facts);
            if (node.RefusedIncarnation != facts.Incarnation) _effects.Warn($"the node at {facts.HostPort()} is refused: {reason.Text}");
            node.RefusedIncarnation = facts.Incarnation;
            Tell(address, new JoinRejected(Facts(), reason.Text, reason.IsOtherCluster));
            return false;
        }

        node.Introduction = facts;
        node.HeardAt = _setup.Node.Time.GetTimestamp();
        node.OtherCluster = null;
        Founding.OnNodeIntroduced(facts);
        if (facts is { IsFormed: true, NeedsMigration: false } && !Identity.IsFormed
            && Founding.TryPrepareToJoin(facts.ClusterId, facts.MetadataVoters))
            TryJoin(facts.ClusterId, facts.MetadataVoters, facts.Protocol.Min);
        MigrateIfSafe();
        if (IsRefused) return false;
        if (facts.IsFormed && Identity is { IsFormed: true, NeedsMigration: false }) Connect(address, node);
        else Founding.ProposeIfReady();
        return true;
    }

    /// <summary>
    /// Compares a node's list of brokers with this node. Returns true when this node was removed while it ran; then it stops. A node that
    /// has not reached a controller since its start registers again, and deletes its old replicas when it has the metadata.
    /// </summary>
    private bool StopIfRemoved(NodeInfo facts)
    {
        if (!Identity.IsFormed || facts.ClusterId != Identity.ClusterId || facts.Members is not { IsWhole: true } members) return false;
        KnownNodes.Update(members);
        NodeInfo self = Facts();
        // Read once: if the node's first registration were applied between two readings, it would look like a removal.
        ClusterMembers own = KnownNodes.OwnMembers;
        ClusterMembers newest = KnownNodes.NewerOf(own);
        if (newest.Has(self)) return false;
        bool hasSuccessor = newest.Find(self.Id) is not null;
        bool hasJustStarted = !_setup.Node.Metadata.IsLoaded;
        if (hasJustStarted)
        {
            bool wasMember = newest.End > _setup.Stored.End && (_setup.Stored.Has(self) || own.Has(self));
            if (!wasMember || hasSuccessor || _hasLoggedRemoval) return false;
            _effects.Warn("this node was removed from its cluster while it was away: it joins again as an empty node");
            _hasLoggedRemoval = true;
            return false;
        }

        if (!own.Has(self)) return false; // This node has read of its removal in the log: see ControllerActor.
        string successor = hasSuccessor ? ", and another node has its id now" : "";
        _effects.Warn($"this node was removed from its cluster while it was away{successor}");
        StopTakingPart();
        _setup.Left();
        return true;
    }

    private void OnJoinRejected(JoinRejected rejected)
    {
        if (Migration.RefusalReason(rejected.From) is { } tooOld)
        {
            Refuse(tooOld);
            return;
        }

        if (StopIfRemoved(rejected.From)) return;
        if (!rejected.IsOtherCluster)
        {
            if (_compatibility.MustExit(Facts(), rejected.From)) Refuse(rejected.Reason);
            return;
        }

        if (_compatibility.TakenOverReason(rejected.From) is { } takenOver)
        {
            Refuse(takenOver);
            return;
        }

        if (Address.TryParse(rejected.From.Address, out Address address) && KnownNodes.Find(address) is { } node)
        {
            node.OtherCluster = rejected.From.ClusterId;
            node.HasThisAsSeed = HasThisAsSeed(rejected.From);
        }

        ExitIfWrongCluster();
    }

    private bool HasThisAsSeed(NodeInfo facts) => facts.Seeds.Contains($"{_setup.Self}", StringComparer.Ordinal);

    /// <summary>
    /// Exits when this node has seed nodes of another cluster, unless its own cluster has a controller. A node that is alone in its
    /// cluster gets no such exception, because it can always elect itself.
    /// </summary>
    private void ExitIfWrongCluster()
    {
        bool hasOthers = Identity.MetadataVoters.Count > 1 || KnownNodes.Introductions.Any(facts => facts.IsFormed);
        if (AgeMs < _setup.SilenceTimeout.TotalMilliseconds || (hasOthers && _setup.IsLed())) return;
        if (_compatibility.WrongClusterReason() is { } reason) Refuse(reason);
    }

    private void MigrateIfSafe()
    {
        if (IsRefused || !Identity.NeedsMigration) return;
        if (!Migration.MayBegin(hasListened: AgeMs >= _setup.SilenceTimeout.TotalMilliseconds)) return;
        try
        {
            _effects.Info(_setup.Node.Storage.Owner.Migrate());
        }
        catch (Exception failure)
        {
            Refuse($"the data directory cannot be migrated: {failure.Message}");
            return;
        }

        StartAsMember();
        foreach (Address address in KnownNodes.All.Keys) Tell(address, new Hello(Facts()));
    }

    private void StartAsMember()
    {
        _effects.Begin();
        foreach ((Address address, KnownNode node) in KnownNodes.All.ToList())
            if (node.Introduction is { IsFormed: true }) Connect(address, node);
    }

    private void Connect(Address address, KnownNode node)
    {
        NodeInfo facts = node.Introduction!;
        if (node.IsConnected && node.ConnectedTo == facts.Incarnation) return;
        foreach ((Address former, KnownNode other) in KnownNodes.All.ToList())
            if (other != node && other.Introduction?.Id == facts.Id) KnownNodes.Remove(former);
        node.IsConnected = true;
        node.ConnectedTo = facts.Incarnation;
        _effects.Connect(address, facts);
    }

    private void Disconnect(Address address)
    {
        if (KnownNodes.Find(address) is not { IsConnected: true } node) return;
        node.IsConnected = false;
        if (node.Introduction is { } facts) _effects.Disconnect(address, facts.Id);
    }

    /// <summary>Forgets the introduction of a silent node, and withdraws a proposal that waits for its answer.</summary>
    private void OnSilentNode(Address address)
    {
        if (KnownNodes.Find(address) is not { IsConnected: false } node) return; // The hub watches connected nodes.
        node.Introduction = null;
        Founding.OnNodeLost(address);
    }
}
