using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// How long this node may assume that it still leads a partition. Every read checks the lease, so that a leader that was cut off or
/// suspended never shows old data as current.
/// </summary>
/// <remarks>
/// The lease starts when the leader sends a message that a majority answers: a heartbeat while the group is awake, and a ping between the
/// nodes while it sleeps. The broker's <c>LivenessOptions</c> says why that is safe. Only <see cref="IsValid"/> and
/// <see cref="TakeWakeUp"/> are thread-safe; everything else belongs to the replica.
/// </remarks>
/// <param name="length">Length of the lease, as a difference of timestamps.</param>
internal sealed class LeaderLease(INodes nodes, long length)
{
    private const int TicksRemembered = 32;

    private readonly long[] _tickTimes = new long[TicksRemembered];
    private long _ticks;
    private long _validUntil;
    private Sleepers? _sleepers;
    private bool _mayBeWoken; // True from the start of a sleep until TakeWakeUp has returned true.

    public ReplicaFault PlantedFault { get; init; }

    public bool IsValid
    {
        get
        {
            long now = nodes.Now; // Read first: a change during this call must not make an old answer valid.
            return now < Volatile.Read(ref _validUntil) || now < SleepingLeaseEnd();
        }
    }

    /// <summary>
    /// True, once for each sleep, if no ping can give the sleeping leader a lease. The caller must wake it: requests that find no lease do
    /// not reach the replica. Pings that are only late are no reason, or an overloaded node would wake all its groups.
    /// </summary>
    public bool TakeWakeUp() => Volatile.Read(ref _mayBeWoken) && SleepingLeaseEnd() == 0 && Interlocked.Exchange(ref _mayBeWoken, false);

    public void Tick() => _tickTimes[++_ticks % TicksRemembered] = nodes.Now;

    /// <summary>Steps the core. The lease is correct again before any message of this step leaves.</summary>
    public void Step(RaftCore core, in RaftInput input, RaftEffects effects)
    {
        long wokeAt = core.IsAsleep ? nodes.Now : 0;
        core.Step(input, effects);
        if (!core.HasCommittedInTerm || core.MayBeReplaced || effects.MembershipChanged) End();
        if (core.HasCommittedInTerm) Renew(core, effects, wokeAt);
        if (effects.AwakeChanged) Volatile.Write(ref _mayBeWoken, core.IsAsleep);
    }

    private void Renew(RaftCore core, RaftEffects effects, long wokeAt)
    {
        if (effects.AwakeChanged && !core.IsAsleep) Wake(wokeAt);
        ImmutableArray<NodeId> voters = core.Membership.Voters;
        bool isAlone = voters.Length == 1 && voters[0] == nodes.Self && !core.Membership.IsJoint;
        if (isAlone) Extend(long.MaxValue);
        else if (TimestampOfTick(core.ContactTicks) is { } answeredRoundAt)
        {
            if (!core.IsAsleep) Extend(answeredRoundAt + length);
            else if (effects.AwakeChanged && TimestampOfTick(core.AskedToSleepTicks) is { } askedToSleepAt)
                Volatile.Write(ref _sleepers, new Sleepers(Agreed(core), voters.Length, askedToSleepAt));
        }
    }

    /// <summary>Extends the lease up to a timestamp; never shortens it.</summary>
    public void Extend(long until)
    {
        if (until > Volatile.Read(ref _validUntil)) Volatile.Write(ref _validUntil, until);
    }

    public void End()
    {
        Volatile.Write(ref _sleepers, null);
        Volatile.Write(ref _validUntil, 0);
    }

    private ImmutableArray<NodeId> Agreed(RaftCore core) => core.Membership.Voters.RemoveAll(
        voter => voter != nodes.Self && !core.HasAgreedToSleep(voter) && PlantedFault != ReplicaFault.TrustAllVoters);

    private long? TimestampOfTick(long ticksAgo) =>
        ticksAgo >= 0 && ticksAgo < Math.Min(TicksRemembered, _ticks) ? _tickTimes[(_ticks - ticksAgo) % TicksRemembered] : null;

    /// <summary>Keeps the lease from the pings until a majority has answered the first heartbeat, which leaves in this step.</summary>
    private void Wake(long at)
    {
        _tickTimes[_ticks % TicksRemembered] = at;
        Extend(SleepingLeaseEnd());
        Volatile.Write(ref _sleepers, null);
    }

    /// <summary>The end of the lease that pings give; 0 if the group is awake, or if no majority has confirmed a ping.</summary>
    private long SleepingLeaseEnd()
    {
        if (Volatile.Read(ref _sleepers) is not { } sleepers) return 0;
        (ImmutableArray<NodeId> agreed, int voters, long since) = sleepers;
        Span<long> confirmed = stackalloc long[voters];
        confirmed.Clear(); // A voter that has not agreed confirms nothing.
        for (int i = 0; i < agreed.Length; i++)
            confirmed[i] = agreed[i] == nodes.Self ? long.MaxValue : nodes.ConfirmedAt(agreed[i], since);
        confirmed.Sort();
        // The times ascend, so the voters from index (voters - 1) / 2 on are a majority. The planted fault takes the last but one: the
        // follower with the latest confirmation.
        int majorityIndex = PlantedFault == ReplicaFault.TrustOneFollower ? Math.Max(0, voters - 2) : (voters - 1) / 2;
        long majorityConfirmedAt = confirmed[majorityIndex];
        return majorityConfirmedAt == 0 ? 0 : majorityConfirmedAt + length; // No overflow: this node alone is no majority.
    }

    /// <summary>The voters that agreed to sleep, the number of all voters, and a moment before the first of them agreed.</summary>
    private sealed record Sleepers(ImmutableArray<NodeId> Agreed, int Voters, long Since);
}
