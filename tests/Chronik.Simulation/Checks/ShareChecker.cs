using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Simulation.Checks;

/// <summary>
/// What a share group was told about one partition. A leader gives a record to one member at a time. A record whose acceptance was answered
/// is delivered by no leader again. The start passes only records that are finished, and never falls. A renewed lock binds
/// later leaders, too. A delivery counts only if it has reached its member, and no record is given up without such a last delivery.
/// </summary>
internal sealed class ShareChecker(string name)
{
    private readonly Dictionary<(ReplicaHost Leader, Term Term, long Offset), (ShareMember Member, long Until)> _held = [];
    private readonly Dictionary<long, (ShareMember Member, long Until)> _renewals = []; // By offset, in the simulation's time.
    private readonly HashSet<ShareMember> _renewed = [];
    private readonly HashSet<long> _finished = []; // The member had an answer.
    private readonly HashSet<long> _mayBeFinished = [];
    private readonly Dictionary<long, int> _deliveries = []; // Those that have reached their members.
    private readonly Dictionary<long, HashSet<Term>> _termsWithUnsent = [];
    private readonly HashSet<FoundBatch> _empty = []; // After a take-over or a restore, one covers millions of offsets.
    private KafkaOffset _start = KafkaOffset.Zero;

    /// <summary>The records before this offset may have been finished before a take-over.</summary>
    public long UncertainTo { get; init; }

    public int Accepted => _finished.Count;

    /// <summary>Batches without records need no member. In a group with order, nor do the offsets that a batch has lost.</summary>
    public void Saw(IReadOnlyList<FoundBatch> found)
    {
        _empty.UnionWith(found.Where(batch => !batch.HasRecords));
        foreach (BatchKeys keys in found.Select(batch => batch.Keys).OfType<BatchKeys>())
        {
            for (KafkaOffset at = keys.First; at < keys.Next; at += 1)
                if (!keys.Records.Any(key => key.Offset == at)) _mayBeFinished.Add(at.Value);
        }
    }

    /// <summary>A member gets records.</summary>
    /// <param name="until">When its lock is over, by the leader's clock.</param>
    /// <param name="isSent">False if the response will never leave the node.</param>
    public void Takes(ReplicaHost leader, ShareMember member, IReadOnlyList<ShareRange> ranges, long until, bool isSent)
    {
        foreach (ShareRange range in ranges)
        {
            for (long at = range.First.Value; at < range.Next.Value; at++)
            {
                if (_finished.Contains(at))
                    throw Violation($"record {at} is delivered again by node {leader.Node.Id}, and it was finished");
                (ReplicaHost, Term, long) key = (leader, leader.Core.Term, at);
                if (_held.TryGetValue(key, out (ShareMember Member, long Until) held) && held.Until > leader.Node.Now + 1_000)
                    throw Violation($"node {leader.Node.Id} gives record {at} to {member}, and {held.Member} has it");
                if (_renewals.Remove(at, out held) && _renewed.Contains(held.Member) && held.Until > leader.Sim.Now)
                    throw Violation($"node {leader.Node.Id} gives record {at} to {member}, and {held.Member} has renewed its lock");
                _held[key] = (member, until);
                Count(leader, at, range.Deliveries, isSent);
            }
        }
    }

    /// <summary>True if a leader must know that a member has the record.</summary>
    public bool IsHeld(ReplicaHost leader, long offset) =>
        _renewals.TryGetValue(offset, out (ShareMember Member, long Until) held) && _renewed.Contains(held.Member)
        && held.Until > leader.Sim.Now;

    public void Renews(ShareMember member, IReadOnlyList<ShareRange> ranges, long until)
    {
        foreach (long at in ranges.Offsets()) _renewals[at] = (member, until);
    }

    public void IsRenewed(ShareMember member) => _renewed.Add(member);

    public void EndsRenewed(IReadOnlyList<ShareRange> ranges)
    {
        foreach (long at in ranges.Offsets()) _renewals.Remove(at);
    }

    /// <summary>Returned records have no pause.</summary>
    public void Returns(ReplicaHost leader, IReadOnlyList<ShareRange> ranges)
    {
        foreach (long at in ranges.Offsets()) _held.Remove((leader, leader.Core.Term, at));
    }

    /// <param name="pause">For so long, the records still count as held.</param>
    public void GivesBack(ReplicaHost leader, ShareMember member, long pause = 0)
    {
        foreach ((ReplicaHost, Term, long) key in _held.Where(one => one.Key.Leader == leader && one.Value.Member == member)
            .Select(one => one.Key).ToList())
        {
            if (pause == 0) _held.Remove(key);
            else _held[key] = (member, Math.Min(leader.Node.Now, _held[key].Until - 1_000) + pause);
        }
    }

    /// <summary>A member accepts or rejects records. Without an answer they may be finished or not.</summary>
    public void Tries(IReadOnlyList<Acknowledgement> all)
    {
        foreach (Acknowledgement one in all) Add(_mayBeFinished, one.First, one.Next);
    }

    public void Finishes(IReadOnlyList<Acknowledgement> all)
    {
        foreach (Acknowledgement one in all) Add(_finished, one.First, one.Next);
    }

    /// <summary>Checks the start that a leader shows.</summary>
    public void Verify(ReplicaHost leader)
    {
        if (!leader.IsLeading || !leader.Replica.Lease.IsValid || leader.Sim.Leases.IsVoid(leader.Node)) return;
        if (leader.View.Shares.Find(ShareClient.GroupId) is not { } state) return;
        if (state.Start < _start) throw Violation($"node {leader.Node.Id} starts at {state.Start}, another one at {_start} before");
        KafkaOffset at = new(Math.Max(_start.Value, Math.Max(UncertainTo, leader.View.LogStartOffset.Value)));
        while (at < state.Start) at = _mayBeFinished.Contains(at.Value) ? at + 1 : EndOfEmpty(at);
        _start = state.Start;
    }

    /// <summary>An earlier leader may have logged the number of one delivery that it has not sent.</summary>
    private void Count(ReplicaHost leader, long at, int number, bool isSent)
    {
        int sent = _deliveries.GetValueOrDefault(at);
        int logged = _termsWithUnsent.GetValueOrDefault(at)?.Count(term => term != leader.Core.Term) ?? 0;
        if (at >= UncertainTo && number > sent + logged + 1)
            throw Violation($"node {leader.Node.Id} counts delivery {number} of record {at}, but only {sent} have reached a member");
        if (!isSent)
        {
            _termsWithUnsent.TryAdd(at, []);
            _termsWithUnsent[at].Add(leader.Core.Term);
            return;
        }

        _deliveries[at] = sent + 1;
        if (number >= ShareTerms.Default.MaxDeliveries) _mayBeFinished.Add(at);
    }

    private KafkaOffset EndOfEmpty(KafkaOffset at)
    {
        foreach (FoundBatch batch in _empty)
            if (batch.First <= at && at < batch.Next) return batch.Next;
        throw Violation($"the start passes {at}");
    }

    private static void Add(HashSet<long> set, KafkaOffset first, KafkaOffset next)
    {
        for (long at = first.Value; at < next.Value; at++) set.Add(at);
    }

    private SimulationFailure Violation(string what) => new($"group {name}, its share group: {what}");
}
