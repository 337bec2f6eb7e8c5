using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// How long this node may assume that it still leads a partition. Every read checks the lease, so that a leader that was cut off or
/// suspended never shows old data as current.
/// </summary>
/// <remarks>
/// A follower that hears from its leader elects no other one for an election timeout. So the lease starts when the leader sends a message
/// that a majority answers, and lasts for a part of that timeout. While the group is awake, this message is a heartbeat. While the group
/// sleeps, it is a ping between the nodes: members stand by their leader as long as their nodes are in contact with the leader's. Only
/// <see cref="IsValid"/> is thread-safe; everything else belongs to the replica.
/// </remarks>
/// <param name="length">Length of the lease, as a difference of timestamps.</param>
internal sealed class LeaderLease(INodes nodes, long length)
{
    /// <summary>
    /// The part of an election timeout that a lease lasts. Production's ticker may deliver 10 ticks within 8.5 intervals, so clocks may
    /// still differ by 10%.
    /// </summary>
    public const double Caution = 0.75;

    private const int TicksRemembered = 32;

    private readonly long[] _tickTimes = new long[TicksRemembered];
    private long _ticks;
    private long _until;
    private Sleepers? _sleepers;

    /// <summary>Set by a test: <see cref="ReplicaFault.TrustOneFollower"/>.</summary>
    public bool TrustsOne { get; init; }

    public bool IsValid
    {
        get
        {
            long now = nodes.Now; // Read first: a change during this call must not make an old answer valid.
            return now < Volatile.Read(ref _until) || now < SleepersUntil();
        }
    }

    public void Tick() => _tickTimes[++_ticks % TicksRemembered] = nodes.Now;

    /// <summary>Steps the core. The lease is correct again before any message of this step leaves.</summary>
    public void Step(RaftCore core, in RaftInput input, RaftEffects effects)
    {
        long slept = core.IsAsleep ? nodes.Now : 0;
        core.Step(input, effects);
        if (!core.HasCommittedInTerm || core.MayBeReplaced || effects.MembershipChanged) End();
        if (!core.HasCommittedInTerm) return;
        if (effects.AwakeChanged && !core.IsAsleep) Wake(slept);
        ImmutableArray<NodeId> voters = core.Membership.Voters;
        bool isAlone = voters.Length == 1 && voters[0] == nodes.Self && !core.Membership.IsJoint;
        if (isAlone) Extend(long.MaxValue);
        else if (TimeOf(core.ContactTicks) is { } answeredSince)
        {
            if (!core.IsAsleep) Extend(answeredSince + length);
            else if (effects.AwakeChanged && TimeOf(core.AskedToSleepTicks) is { } asked)
                Volatile.Write(ref _sleepers, new Sleepers(voters, asked));
        }
    }

    /// <summary>Extends the lease up to a timestamp; never shortens it.</summary>
    public void Extend(long until)
    {
        if (until > Volatile.Read(ref _until)) Volatile.Write(ref _until, until);
    }

    public void End()
    {
        Volatile.Write(ref _sleepers, null);
        Volatile.Write(ref _until, 0);
    }

    private long? TimeOf(long ticksAgo) =>
        ticksAgo >= 0 && ticksAgo < Math.Min(TicksRemembered, _ticks) ? _tickTimes[(_ticks - ticksAgo) % TicksRemembered] : null;

    /// <summary>Keeps the lease from the pings until a majority has answered the first heartbeat, which leaves in this step.</summary>
    private void Wake(long at)
    {
        _tickTimes[_ticks % TicksRemembered] = at;
        Extend(SleepersUntil());
        Volatile.Write(ref _sleepers, null);
    }

    private long SleepersUntil()
    {
        if (Volatile.Read(ref _sleepers) is not { } sleepers) return 0;
        ImmutableArray<NodeId> voters = sleepers.Voters;
        Span<long> confirmed = stackalloc long[voters.Length];
        for (int i = 0; i < voters.Length; i++)
            confirmed[i] = voters[i] == nodes.Self ? long.MaxValue : nodes.ConfirmedAt(voters[i], sleepers.Since);
        confirmed.Sort();
        long majority = confirmed[TrustsOne ? Math.Max(0, voters.Length - 2) : (voters.Length - 1) / 2];
        return majority == 0 ? 0 : majority + length; // No overflow: this node alone is no majority.
    }

    /// <summary>The voters, and a moment after which all of them agreed to sleep.</summary>
    private sealed record Sleepers(ImmutableArray<NodeId> Voters, long Since);
}
