using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Broker.Liveness;

/// <summary>What a <see cref="FailureDetector"/> asks of its node. Called on the thread of the input, which they must not block.</summary>
internal interface IFailureDetectorEffects
{
    /// <summary>Sends a ping with the <see cref="PeerContact.NextPing"/> of the peer's contact.</summary>
    void Ping(NodeId peer);

    /// <summary>The nodes no longer hear each other, in at least one direction.</summary>
    void PeerLost(NodeId peer);

    /// <summary>The nodes hear each other: for the first time, again, or after a break that only the peer noticed.</summary>
    void PeerBack(NodeId peer);

    /// <summary>A peer that is alive says that its replicas may not answer, or that they do again. Meanwhile they count as lost.</summary>
    void PeerStalled(NodeId peer, bool isStalled);

    /// <summary>The peer is still stalled. Its leaders may have answered once and be blocked now, so followers must ask them.</summary>
    void DoubtLeaders(NodeId peer);
}

/// <summary>
/// Decides which peers of a node are alive, and which of its pings they have confirmed. <see cref="LivenessOptions"/> has the times, and
/// says why leases may rest on these answers. Thread-safe.
/// </summary>
/// <remarks>
/// <code>
///   RunPingRound, every PingInterval ----------------->|          |-- Ping ------------------> the peer
///   OnHeard, OnPing, OnRaftMessage: from a peer ------>| detector |-- PeerLost, PeerBack ----> the replicas with a member there
///   Add, Close, Remove: connections ------------------>|          |-- PeerStalled, DoubtLeaders --> the same
/// </code>
/// It has no clock, timer or socket: each input brings the time, as a timestamp of the node's clock. The hub and the simulator step it.
/// A contact is the state of one peer. Pings carry a contact number, which changes whenever their sender gives up the contact.
/// </remarks>
internal sealed class FailureDetector(LivenessOptions options, long timestampsPerSecond, IFailureDetectorEffects effects)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, long> _lostAt = [];
    private ImmutableArray<PeerContact> _contacts = [];
    private long _lastRoundAt;

    /// <summary>Begins to watch a peer, which is not alive until the nodes hear each other.</summary>
    /// <param name="number">The first contact number. Must differ from the numbers of earlier contacts and processes of this node.</param>
    /// <returns>The contact to pass with each input. A late input for an earlier contact with this node id does not affect it.</returns>
    public PeerContact Add(NodeId peer, long number, long now)
    {
        Invariant.Require(Find(peer) is null);
        if (_contacts.IsEmpty) Volatile.Write(ref _lastRoundAt, now); // A node without peers has no rounds.
        SilenceLimit limit = new(Timestamps(options.SilenceTimeout), Timestamps(options.MaxSilenceTimeout));
        PeerContact contact = new(peer, number, limit);
        ImmutableInterlocked.Update(ref _contacts, contacts => contacts.Add(contact));
        return contact;
    }

    public void Remove(PeerContact contact, long now)
    {
        ImmutableInterlocked.Update(ref _contacts, contacts => contacts.Remove(contact));
        Close(contact, now);
    }

    /// <summary>The connection to a peer has ended. The peer is lost at once.</summary>
    public void Close(PeerContact contact, long now) => Report(contact, contact.End(), now);

    /// <summary>Gives up the peers that have been silent for too long, and pings all.</summary>
    public void RunPingRound(long now)
    {
        // After a pause of this process, the peers' messages may still wait to be read.
        bool hasPaused = now - Interlocked.Exchange(ref _lastRoundAt, now) > Timestamps(options.OwnPause);
        foreach (PeerContact contact in _contacts)
        {
            if (hasPaused) contact.ExcuseSilence(now);
            else Report(contact, contact.EndIfSilent(now), now);
            effects.Ping(contact.Peer);
            if (contact.TakeDoubt(now, Timestamps(options.DoubtInterval))) effects.DoubtLeaders(contact.Peer);
        }
    }

    /// <summary>Anything has arrived from a peer. Comes before <see cref="OnPing"/> and <see cref="OnRaftMessage"/>.</summary>
    public void OnHeard(PeerContact contact, long now)
    {
        bool wasSilent = contact.OnHeard(now);
        if (wasSilent) effects.Ping(contact.Peer); // The peer waits to learn that this node hears it.
    }

    /// <param name="isStalled">True if the peer says that its replicas may not answer. A ping alone proves nothing about them.</param>
    public void OnPing(PeerContact contact, PingTimes ping, long now, bool isStalled = false)
    {
        Report(contact, contact.OnPing(ping, now), now);
        if (contact.TryChangeStall(ping, isStalled, now)) effects.PeerStalled(contact.Peer, isStalled);
    }

    /// <summary>A Raft message has arrived. A peer sends those only to nodes that it hears.</summary>
    public void OnRaftMessage(PeerContact contact, long now) => Report(contact, contact.OnRaftMessage(), now);

    /// <summary>Ends the peer's leases as far as they rest on this node's pings, although the nodes still hear each other.</summary>
    public void BreakContact(NodeId peer) => Find(peer)?.Break();

    /// <summary>True when both nodes hear each other.</summary>
    public bool IsAlive(NodeId peer) => Find(peer) is { IsAlive: true };

    /// <summary>True if the peer is alive, not stalled, and has not been silent for longer than in its recent pauses.</summary>
    public bool IsResponsive(NodeId peer, long now) => Find(peer)?.IsResponsive(now) ?? false;

    /// <summary>When the peer was lost; <paramref name="now"/> if it was never alive, and null while it is.</summary>
    public long? LostSince(NodeId peer, long now)
    {
        if (IsAlive(peer)) return null;
        lock (_lock) return _lostAt.GetValueOrDefault(peer, now);
    }

    /// <summary>When a peer that is alive said that it is stalled; null if it is not.</summary>
    public long? StalledSince(NodeId peer) => Find(peer)?.StalledSince;

    /// <summary>
    /// When this node sent the latest ping that the peer has confirmed. 0 if the peer is lost, or if its contact number has changed after
    /// <paramref name="since"/>.
    /// </summary>
    public long ConfirmedAt(NodeId peer, long since) => Find(peer)?.ConfirmedAt(since) ?? 0;

    private PeerContact? Find(NodeId peer)
    {
        foreach (PeerContact contact in _contacts)
        {
            if (contact.Peer == peer) return contact;
        }

        return null;
    }

    private void Report(PeerContact contact, ContactChange change, long now)
    {
        switch (change)
        {
            case ContactChange.Found or ContactChange.Renewed when !_contacts.Contains(contact):
                break; // A late input about a removed peer.
            case ContactChange.Found:
                lock (_lock) _lostAt.Remove(contact.Peer); // Otherwise LostSince could return this old time for the next loss.
                effects.Ping(contact.Peer);
                effects.PeerBack(contact.Peer);
                break;
            case ContactChange.Renewed when !contact.IsStalled: // The replicas hear of a stalled peer when its stall ends.
                effects.PeerBack(contact.Peer);
                break;
            case ContactChange.Lost:
                lock (_lock) _lostAt[contact.Peer] = now;
                effects.PeerLost(contact.Peer);
                break;
        }
    }

    private long Timestamps(TimeSpan time) => (long)Math.Round(time.TotalSeconds * timestampsPerSecond);
}
