using Chronik.Metadata;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>
/// Plans the faults of a run. It includes all faults that a cluster must survive, several at a time, but none that it may fail on, such as
/// a majority of lost disks.
/// </summary>
internal sealed class Faults(Simulation sim, SimRandom random)
{
    private readonly NetworkFaults _network = new(sim, random.Fork());
    private readonly Shortages _shortages = new(sim, random);
    private bool _stopped;

    public void Begin()
    {
        Parameters p = sim.Parameters;
        Repeat(p.PowerLossEvery, () => Crash(CrashKind.PowerLoss));
        Repeat(p.KillEvery, () => Crash(CrashKind.Kill));
        Repeat(p.TornWriteEvery, () => Anyone()?.Disk.TearWrite(random.Between(1, 30)));
        Repeat(p.FailedSyncEvery, () => Anyone()?.Disk.FailSync());
        Repeat(p.BitFlipEvery, FlipBit);
        Repeat(p.WipeEvery, Wipe);
        Repeat(p.CrashAllEvery, CrashAll);
        Repeat(p.FullDiskEvery, _shortages.FillDisk);
        Repeat(p.ShortageEvery, _shortages.ReachReserve);
        Repeat(2 * p.ShortageEvery, _shortages.FillWal);
        Repeat(p.ShortageEvery, _shortages.FillIndexMemory);
        Repeat(p.ShortageEvery, _shortages.FillClientMemory);
        if (p.HasSchedule) Repeat(p.ShortageEvery / 4, _shortages.FillScheduleMemory);
        Repeat(p.ClockStepEvery, StepClock);
        Repeat(p.SlowDiskEvery, SlowDiskDown);
        Repeat(p.PartitionEvery, _network.Cut);
        Repeat(p.DisconnectEvery, _network.Disconnect);
        Repeat(p.BrokenLinkEvery, _network.BreakLink);
        Repeat(p.NewContactEvery, _network.BreakContact);
        Repeat(p.FalseEndEvery, _network.EndProxy);
        Repeat(p.PauseEvery, Pause);
        Repeat(p.HangEvery, Hang);
        // A node that returns to a group with an old log may have missed deletions of keys. In production it is restored; here it is not.
        // Such a former member would also keep a file of the WAL for ever, which an erasure must delete.
        if (!(p.Erases || sim.Groups.Exists(group => group.MayBeCompacted)) || p.IsPlaced) Repeat(p.MembershipEvery, ChangeMembers);
        Repeat(p.TransferEvery, Transfer);
        Repeat(p.CheckpointEvery, Checkpoint);
        Repeat(p.PlannedStopEvery, StopAsPlanned);
        Repeat(p.RetentionEvery, ApplyRetention);
        Repeat(p.CompactEvery, Compact);
        if (p.Store is { } store) Repeat(store.AwayEvery, () => LoseStore(store));
        if (p.IsPlaced) Repeat(p.MoveEvery, Move);
        if (p.IsPlaced || p.FollowsSettings) Repeat(p.LagEvery, Lag);
        if (p.HasSchemas) Repeat(200_000, () => CompactOften(TopicNames.Schemas));
        if (p.HasVersions) Repeat(200_000, () => CompactOften(Topics.Events));
    }

    public void Stop() => _stopped = true;

    /// <summary>
    /// True when a node's data may be destroyed: every group must keep enough undamaged voters, in every membership that any node knows.
    /// </summary>
    public bool MayDamage(Node node)
    {
        if (sim.IsStandby(node)) return false; // A standby may have the last copy.
        foreach (Node other in sim.Nodes)
        {
            if (other == node) continue;
            if (other.Disk.IsSuspect) return false;
            foreach (int group in sim.Topics.Living.Select(group => group.Index))
            {
                // Where replicas move, a learner may be about to vote, even if its leader does not know yet.
                if (other.Hosted.IsRecovering(group) && (sim.Parameters.IsPlaced || IsVoter(other, group))) return false;
            }
        }

        return true;
    }

    /// <summary>A node has sent its vote to a candidate.</summary>
    public void Voted(Node node)
    {
        if (!_stopped && random.Chance(sim.Parameters.VoterCrashes)) KillSoon(node);
    }

    public void KillSoon(Node node)
    {
        if (_stopped || !node.IsUp) return;
        node.Plan(random.Between(0, 2_000), () =>
        {
            node.Crash(CrashKind.Kill);
            sim.RestartLater(node, random.Between(0, 20_000));
        });
    }

    private bool IsVoter(Node node, int group)
    {
        NodeId id = new(node.Id);
        if (sim.Groups[group].First.IsVoter(id)) return true;
        foreach (Node other in sim.Nodes)
        {
            if (other.MembersOf(group) is { } members && members.IsVoter(id)) return true;
        }

        return false;
    }

    private void Crash(CrashKind kind)
    {
        if (Anyone() is not { } node) return;
        node.Crash(kind);
        sim.RestartLater(node);
    }

    private void CrashAll()
    {
        int[] order = random.Shuffled(sim.Nodes.Count);
        foreach (Node node in sim.Nodes) node.Crash(random.Chance(0.7) ? CrashKind.PowerLoss : CrashKind.Kill);
        for (int i = 0; i < order.Length; i++)
        {
            long delay = random.Between(0, 300_000);
            // A majority returns at once. The others return much later, so that the majority must work without them.
            if (i > order.Length / 2) delay += random.Between(2_000_000, 6_000_000);
            sim.RestartLater(sim.Nodes[order[i]], delay);
        }
    }

    private void FlipBit()
    {
        Node node = random.Pick(sim.Nodes);
        if (!MayDamage(node) || !node.Disk.FlipBit() || random.Chance(0.3)) return;
        if (node.IsUp) node.Crash(CrashKind.Kill);
        sim.RestartLater(node);
    }

    private void Wipe()
    {
        Node node = random.Pick(sim.Nodes);
        if (!MayDamage(node)) return;
        node.Wipe("another disk was put in");
        sim.RestartLater(node);
    }

    private void Pause()
    {
        if (Anyone() is not { } node) return;
        node.Pause();
        int incarnation = node.Incarnation;
        sim.After(random.Between(10_000, sim.Parameters.PauseMax), () =>
        {
            if (node.Incarnation == incarnation) node.Resume(losesMessages: random.Chance(0.5));

            // A second fault is most dangerous while the groups have not recovered from the first.
            if (sim.Parameters.BrokenLinkEvery > 0 && random.Chance(0.5)) sim.After(random.Between(0, 1_000_000), BreakLink);
        });

        void BreakLink()
        {
            if (!_stopped) _network.BreakLink();
        }
    }

    private void Hang()
    {
        int group = AnyGroup();
        if ((random.Chance(0.7) ? sim.Leader(group) : random.Pick(sim.Nodes).Replicas[group]) is not { } replica) return;
        replica.Hang();
        sim.After(random.Between(10_000, sim.Parameters.HangMax), () => replica.Node.Do(replica.Resume));
    }

    private void StepClock()
    {
        Node node = random.Pick(sim.Nodes);
        long error = random.Between(-10_000_000, 10_000_000);

        // One node's clock is wrong by up to 3 hours. Only the first, because a standby may end up alone.
        bool isFar = node.Id == 0;
        sim.Clocks.Set(node, isFar ? 1_000 * error : error);
        sim.Used.Add(Feature.ClockSteps);
    }

    private void SlowDiskDown()
    {
        NodeWrites disk = random.Pick(sim.Nodes).Writes;
        disk.DelayMicros = random.Logarithmic(100_000, 3_000_000);
        sim.After(random.Between(1_000_000, 8_000_000), () => disk.DelayMicros = 0);
    }

    private void ChangeMembers()
    {
        int group = sim.Parameters.IsPlaced ? 0 : AnyGroup();
        if (sim.Leader(group) is not { } leader) return;
        // With fewer than three voters, none of them may lose its disk.
        bool damages = sim.Parameters.WipeEvery > 0 || sim.Parameters.BitFlipEvery > 0;
        List<NodeId> nodes =
        [
            .. random.Shuffled(sim.Nodes.Count).Select(id => sim.Nodes[id])
                .Where(node => !node.Hosted.IsRecovering(group) && !sim.IsStandby(node)).Select(node => node.Self),
        ];
        int least = damages ? 3 : 1;
        if (nodes.Count < least) return;
        int voters = (int)random.Between(least, nodes.Count);
        int learners = random.Next(nodes.Count - voters + 1);
        if (sim.Groups[group].IsMetadata)
        {
            // Every node follows the metadata, which tells it its replicas and the cluster's level.
            nodes.AddRange(sim.Nodes.Where(node => !sim.IsStandby(node)).Select(node => node.Self).Except(nodes).ToArray());
            learners = nodes.Count - voters;
        }

        IEnumerable<NodeId> standbys = sim.Nodes.Where(sim.IsStandby).Select(node => node.Self);
        Membership target = new([.. nodes.Take(voters)], [], [.. nodes.Skip(voters).Take(learners), .. standbys]);
        if (sim.Trace.IsOn) leader.Line($"members shall be {target}");
        leader.Node.Do(() => leader.TryControl(RaftInput.ChangeMembership(target)));
    }

    private void Transfer()
    {
        int group = AnyGroup();
        if (sim.Leader(group) is null) return;
        Transfer(group, random.Chance(0.3) ? NodeId.None : new NodeId(random.Next(sim.Nodes.Count)));
    }

    private void Transfer(int group, NodeId target)
    {
        if (_stopped || sim.Leader(group) is not { } leader) return;
        if (sim.Trace.IsOn) leader.Line($"transfers the leadership to {target}");
        leader.Node.Do(() => leader.TryControl(RaftInput.TransferTo(target)));
    }

    private void Checkpoint()
    {
        Node node = random.Pick(sim.Nodes);
        int group = AnyGroup();
        node.Do(() => node.Replicas[group]?.StartCheckpoint());
    }

    private void Compact()
    {
        if (Anyone() is not { } node) return;
        node.Do(() =>
        {
            foreach (ReplicaHost? replica in node.Replicas) replica?.Compact();
        });
    }

    /// <summary>The readers of these topics must notice when compaction overtakes them.</summary>
    private void CompactOften(string topic)
    {
        if (sim.Topics.Of(topic) is [var group] && Anyone()?.Replicas[group.Index] is { } replica) replica.Node.Do(replica.Compact);
    }

    private void ApplyRetention()
    {
        if (Anyone() is not { } node) return;
        node.Do(() =>
        {
            foreach (ReplicaHost? replica in node.Replicas) replica?.ApplyRetention();
        });
    }

    /// <summary>Makes the object store unreachable for a while.</summary>
    private void LoseStore(StoreParameters store)
    {
        if (sim.Store!.AwayUntil < sim.Now) sim.Store.AwayUntil = sim.Now + random.Between(100_000, store.AwayMax);
    }

    private void StopAsPlanned()
    {
        if (Anyone() is not { IsPaused: false } node) return;
        node.Stop.Begin(() =>
        {
            node.Crash(CrashKind.Kill);
            sim.RestartLater(node);
        });
    }

    /// <summary>An operator moves a partition, cancels a move, or balances the cluster.</summary>
    private void Move()
    {
        if (sim.Topics.Living.Count == 1) return;
        if (random.Chance(0.25))
        {
            if (sim.Leader(0) is { } controller) controller.Node.Do(() => controller.Commands.Balance());
            return;
        }

        Group group = sim.Topics.Living[1 + random.Next(sim.Topics.Living.Count - 1)];
        NodeId[] nodes = [.. random.Shuffled(sim.Nodes.Count).Select(id => new NodeId(id))];
        // With fewer than three voters, none of them may lose its disk.
        bool damages = sim.Parameters.WipeEvery > 0 || sim.Parameters.BitFlipEvery > 0;
        int replicas = (int)random.Between(damages ? Math.Min(3, nodes.Length) : 1, nodes.Length);
        bool cancels = random.Chance(0.15);
        if (sim.Leader(0) is not { } leader) return;
        Reassignment move = new(group.Topic, group.Id.Partition, cancels ? null : nodes[..replicas]);
        if (sim.Trace.IsOn) leader.Line($"{group.Check.Name} shall go {(cancels ? "back" : $"to {string.Join(' ', move.Target!)}")}");
        leader.Node.Do(() => leader.Commands.Submit(new AlterReassignments([move])));
    }

    /// <summary>Delays a node's metadata for a while, and makes it a leader meanwhile.</summary>
    private void Lag()
    {
        if (Anyone() is not { } node) return;
        long lag = random.Between(0, sim.Parameters.LagMax);
        node.Metadata.Lag(lag);
        sim.After(random.Between(0, sim.Parameters.LagMax), () => node.Metadata.Lag(0));
        sim.After(random.Between(lag / 2, 2 * lag), () => Transfer(AnyGroup(), node.Self));
    }

    private Node? Anyone()
    {
        Node node = random.Pick(sim.Nodes);
        return node.IsUp ? node : null;
    }

    private int AnyGroup() => random.Pick(sim.Topics.Living).Index;

    private void Repeat(long mean, Action action) => sim.Repeat(random, mean, () => _stopped, action);
}
