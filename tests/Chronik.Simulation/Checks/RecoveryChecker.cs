using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>
/// Checks the cluster after all faults have ended: every group makes progress, every acknowledged record is there, and all members are
/// equal.
/// </summary>
internal sealed class RecoveryChecker(Simulation sim)
{
    private long _nextProbe;

    /// <summary>
    /// Within a limit of virtual time, every group must have one leader, commit a new record, and bring it to all members.
    /// </summary>
    public void RequireProgress(string when)
    {
        foreach (Group group in sim.Topics.Living) RequireProgress(group, when);
    }

    public void RequireProgress(Group group, string when)
    {
        long from = group.Check.Acknowledged;
        bool asked = false;
        if (sim.RunUntil(IsDone, sim.Parameters.ProgressWithin)) return;
        long seconds = sim.Parameters.ProgressWithin / 1_000_000;
        string state = $"{sim.Leader(group.Index)?.LastRefusal} {sim.Moves.ProblemsOf(group)} {Describe(group.Index)}";
        throw new SimulationFailure($"group {group.Check.Name} makes no progress within {seconds} s {when}: {state.TrimStart()}");

        bool IsDone()
        {
            if (asked && group.Check.Acknowledged > from) return IsCaughtUp(group.Index);
            if (sim.Now < _nextProbe) return false;
            _nextProbe = sim.Now + 200_000;
            asked |= sim.Clients.Probe(group.Index);
            return false;
        }
    }

    /// <summary>Crashes all nodes. Logs that had applied everything must get a leader again without more space than they had.</summary>
    public void RestartOnFullDisks()
    {
        // A node uses its topics' settings once it has registered, which is a new record of the metadata.
        IEnumerable<Group> logs = sim.Topics.Living.Where(group => !group.IsMetadata || !sim.Parameters.FollowsSettings);
        List<int> leaderless = [.. logs.Select(group => group.Index).Where(HasAppliedAll)];
        foreach (Node node in sim.Nodes)
        {
            node.Disk.Space.Limit(leaderless.Select(group => sim.Groups[group].Id));
            node.Crash(sim.Parameters.IsRelaxed ? CrashKind.Kill : CrashKind.PowerLoss);
        }

        sim.Start();
        if (!sim.RunUntil(HaveAllLed, sim.Parameters.ProgressWithin))
        {
            throw new SimulationFailure(
                $"group {sim.Groups[leaderless[0]].Check.Name} has no leader after a restart on full disks: {Describe(leaderless[0])}");
        }

        foreach (Node node in sim.Nodes) node.Disk.Space.Free();

        bool HaveAllLed()
        {
            leaderless.RemoveAll(group => sim.Leader(group) is not null);
            return leaderless.Count == 0;
        }
    }

    public void Finish()
    {
        foreach (IWorkload workload in sim.Workloads) workload.Check();
        CompareReplicas();
    }

    /// <summary>Every member must have all acknowledged records, byte for byte, and the same state besides.</summary>
    public void CompareReplicas()
    {
        byte[]? image = null;
        foreach (int group in sim.Topics.Living.Select(group => group.Index))
        {
            if (!sim.RunUntil(() => IsCaughtUp(group) && IsSettled(group), sim.Parameters.ProgressWithin))
                throw new SimulationFailure($"group {sim.Groups[group].Check.Name} does not come to rest: {Describe(group)}");
            Membership members = sim.Leader(group)!.Core.Membership;
            string? state = null;
            foreach (Node node in sim.Nodes)
            {
                if (!members.Contains(new NodeId(node.Id))) continue;
                ReplicaHost replica = node.Replicas[group]!;
                sim.Groups[group].Check.Ends(node.Id, replica.AppliedNext);
                if (!node.Disk.IsSuspect) replica.ReadEverything();
                if (!node.Disk.IsSuspect) replica.CheckValues();
                replica.CheckAborted();
                string own = Describe(replica);
                if (state is not null && own != state)
                    throw new SimulationFailure($"group {sim.Groups[group].Check.Name}: node {node.Id} has {own}, another one has {state}");
                state = own;
                if (replica.Metadata is not { } metadata) continue;
                byte[] bytes = metadata.ToBytes();
                if (image is not null && !bytes.AsSpan().SequenceEqual(image))
                    throw new SimulationFailure($"node {node.Id} has another metadata image than the others");
                image = bytes;
            }
        }
    }

    private bool HasAppliedAll(int group) => IsCaughtUp(group) && sim.Nodes.All(node => !node.Disk.IsSuspect);

    private bool IsCaughtUp(int group)
    {
        if (sim.Leader(group) is not { } leader) return false;
        foreach (Node node in sim.Nodes)
        {
            if (!leader.Core.Membership.Contains(new NodeId(node.Id))) continue;
            if (node.Replicas[group] is not { } replica || replica.AppliedNext != leader.AppliedNext) return false;
            if (replica.Core.AppliedIndex != leader.Core.AppliedIndex) return false;
            if (leader.Core.Membership.IsVoter(new NodeId(node.Id)) && node.Hosted.IsRecovering(group)) return false;
        }

        return leader.Core.LastIndex == leader.Core.AppliedIndex;
    }

    /// <summary>
    /// True when every partition is on the brokers of the metadata, no move is running, and all replicas are recorded as in sync.
    /// </summary>
    private bool IsSettled(int group)
    {
        if (!sim.Parameters.IsPlaced || group == 0) return true;
        if (sim.Leader(group) is not { } leader) return false;
        if (sim.Leader(0)?.Metadata!.Image.Find(sim.Groups[group].Id) is not { IsMoving: false } image) return false;
        Membership members = leader.Core.Membership;
        return members.Voters.AsSpan().SequenceEqual(image.Replicas.AsSpan()) && members is { IsJoint: false, Learners.IsEmpty: true }
            && image.Isr.AsSpan().SequenceEqual(image.Replicas.AsSpan())
            && sim.Nodes.All(node => node.Hosted.Hosts(group) == image.Replicas.Contains(node.Self));
    }

    public string Describe(int group) => string.Join("; ", sim.Nodes.Select(node => node.Replicas[group] is { } replica
        ? $"node {node.Id}: {replica.Core.Role} of term {replica.Core.Term}, last {replica.Core.LastIndex}, commit "
            + $"{replica.Core.CommitIndex}, applied to {replica.AppliedNext}, members {replica.Core.Membership}"
            + (node.Hosted.IsRecovering(group) ? ", not repaired" : "") + (replica.Core.IsAsleep ? ", asleep" : "")
        : $"node {node.Id} is down"));

    /// <summary>The state of a replica besides its log; equal on all members.</summary>
    private static string Describe(ReplicaHost replica)
    {
        KafkaOffset start = replica.Log.LogStartOffset;
        IEnumerable<string> producers = replica.Replica.DescribeProducers().OrderBy(producer => producer.ProducerId)
            .Where(producer => producer.ProducerId != ImportedBatches.MarkerProducer) // Its markers are old, so a replica may forget it.
            .Select(producer =>
                $"{producer.ProducerId}/{producer.ProducerEpoch}:{producer.LastSequence}-{producer.CoordinatorEpoch}@{producer.OpenSince}");
        IEnumerable<string> epochs = replica.View.Epochs.From(start).Starts.Select(epoch => $"{epoch.Epoch}@{epoch.Start}");
        IEnumerable<string> shares = replica.View.Shares.Groups.Select(one => $"{one.Key}@{one.Value.Start}+{one.Value.Ranges.Length}");
        IEnumerable<string> moves = replica.Replica.Deliveries.Open.Select(one => $"{one.Value.Target}:{Batches.Hash(one.Value.Batch):x}");
        return $"log start {start}, epochs {string.Join(' ', epochs)}, producers {string.Join(' ', producers)}, "
            + $"share groups {string.Join(' ', shares)}, {replica.Replica.Deliveries.Cursor}, moves {string.Join(' ', moves)}";
    }
}
