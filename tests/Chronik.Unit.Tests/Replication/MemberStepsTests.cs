using Chronik.Model;
using Chronik.Raft;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Replication.Tests;

/// <summary>The steps of a leader towards its target members. It leads a group of its own, so nothing must be waited for.</summary>
public sealed class MemberStepsTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly KafkaOffset Offset = new(7);

    private readonly RaftCore _core = Leader();
    private readonly FakeTimeProvider _time = new();
    private readonly MemberSteps _steps;
    private KafkaOffset _followed = KafkaOffset.Unknown; // By node 2.

    public MemberStepsTests() => _steps = new MemberSteps(One, _time, _ => _followed);

    [Fact]
    public void A_leader_changes_no_members_before_its_term_is_recorded()
    {
        TargetMembers another = new([One, Two], []) { Move = Offset };
        Assert.Equal(MemberStep.Claim, _steps.Next(_core, another, isConfirmed: false, out _));
        Assert.Equal(MemberStep.Change, _steps.Next(_core, another, isConfirmed: true, out Membership target));
        Assert.Equal<NodeId>([Two], target.Learners);
        TargetMembers same = new([One], []) { Move = Offset };
        Assert.Equal(MemberStep.Claim, _steps.Next(_core, same, isConfirmed: false, out _));
        Assert.Equal(MemberStep.Reached, _steps.Next(_core, same, isConfirmed: true, out _));
    }

    [Fact]
    public void Members_that_are_there_without_a_move_need_no_record() =>
        Assert.Equal(MemberStep.Reached, _steps.Next(_core, new TargetMembers([One], []), isConfirmed: false, out _));

    [Fact]
    public void Members_are_corrected_to_those_of_the_metadata_without_a_move()
    {
        TargetMembers others = new([One, Two], []);
        Assert.Equal(MemberStep.Claim, _steps.Next(_core, others, isConfirmed: false, out _));
        Assert.Equal(MemberStep.Change, _steps.Next(_core, others, isConfirmed: true, out _));
    }

    [Fact]
    public void Metadata_confirms_the_target_members_with_the_same_move_and_term()
    {
        LeaderEpoch epoch = new(3);
        TargetMembers wanted = new([One], []) { Move = Offset };
        RecordedPartition recorded = new([One, Two], epoch, [One], Offset);
        Assert.True(wanted.IsConfirmedBy(recorded, epoch));
        Assert.False(wanted.IsConfirmedBy(null, epoch));
        // A leader cannot know what a later one has seen; when a later one has been recorded, this one no longer leads.
        Assert.False(wanted.IsConfirmedBy(recorded, new LeaderEpoch(4)));
        Assert.False(wanted.IsConfirmedBy(recorded, new LeaderEpoch(2)));
        Assert.False(wanted.IsConfirmedBy(recorded with { Move = new KafkaOffset(8) }, epoch));
        Assert.False(wanted.IsConfirmedBy(recorded with { Target = [One, Two], Move = KafkaOffset.Unknown }, epoch));
    }

    [Fact]
    public void A_learner_votes_after_it_has_caught_up_and_knows_of_the_move()
    {
        TargetMembers wanted = new([One, Two], []) { Move = Offset };
        Assert.Equal(MemberStep.Change, _steps.Next(_core, wanted, isConfirmed: true, out Membership target));
        Do(_core, RaftInput.ChangeMembership(target));
        _followed = Offset + 1;
        Assert.Equal(MemberStep.Wait, _steps.Next(_core, wanted, isConfirmed: true, out _)); // Node 2 has no entries.
        Acknowledge(_core.LastIndex);
        _followed = Offset;
        Assert.Equal(MemberStep.Wait, _steps.Next(_core, wanted, isConfirmed: true, out _));
        _followed = Offset + 1;
        Assert.Equal(MemberStep.Change, _steps.Next(_core, wanted, isConfirmed: true, out target));
        Assert.Equal<NodeId>([One, Two], target.Voters);
    }

    /// <summary>The learner always lacks some entry, and the leader checks every 2 s.</summary>
    [Theory]
    [InlineData(100, true)]
    [InlineData(1_100, false)]
    public void A_learners_speed_decides_whether_it_has_caught_up(int answersAfterMs, bool isFast)
    {
        TargetMembers wanted = new([One, Two], []);
        Assert.Equal(MemberStep.Change, _steps.Next(_core, wanted, isConfirmed: true, out Membership target));
        Do(_core, RaftInput.ChangeMembership(target));
        Acknowledge(_core.LastIndex);
        LogIndex sent = Append();
        Assert.Equal(MemberStep.Wait, _steps.Next(_core, wanted, isConfirmed: true, out _));
        for (int passedMs = 0; passedMs < 2_000; passedMs += answersAfterMs)
        {
            LogIndex next = Append();
            _time.Advance(TimeSpan.FromMilliseconds(answersAfterMs));
            Acknowledge(sent);
            sent = next;
        }

        Assert.Equal(isFast ? MemberStep.Change : MemberStep.Wait, _steps.Next(_core, wanted, isConfirmed: true, out _));
    }

    private LogIndex Append()
    {
        Do(_core, RaftInput.Propose([new ProposedEntry(EntryKind.Batch, _core.NextOffset + 1, default)]));
        return _core.LastIndex;
    }

    /// <summary>Node 2 has all entries up to this one.</summary>
    private void Acknowledge(LogIndex index)
    {
        Do(_core, RaftInput.Receive(new RaftMessage
        {
            Kind = MessageKind.AppendReply,
            From = Two,
            To = One,
            Term = _core.Term,
            Index = index,
        }));
        _steps.Acknowledged(_core, Two);
    }

    private static RaftCore Leader()
    {
        RaftCore core = new(
            new RaftOptions { Self = One, Seed = 1 },
            new RaftRestart
            {
                HardState = new HardState(Term.Zero, NodeId.None),
                SnapshotIndex = LogIndex.Zero,
                SnapshotTerm = Term.Zero,
                SnapshotNextOffset = KafkaOffset.Zero,
                Membership = new Membership([One]),
                Entries = [],
            });
        Do(core, RaftInput.Tick());
        Assert.True(core.HasCommittedInTerm);
        return core;
    }

    /// <summary>Steps the core, and plays its disk.</summary>
    private static void Do(RaftCore core, in RaftInput input)
    {
        RaftEffects effects = new();
        core.Step(input, effects);
        while (effects.HasWrite)
        {
            ulong written = effects.WriteNumber;
            effects.Clear();
            core.Step(RaftInput.DiskDone(written), effects);
        }
    }
}
