using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>
/// The last node, which has a copy of everything but no vote. At the end, all others are lost, and an operator makes it continue alone,
/// under faults. With <see cref="Parameters.VoterSurvives"/>, a voter is the last node instead.
/// </summary>
internal sealed class Standby(Simulation sim, SimRandom random)
{
    private const long CheckMicros = 1_000_000;
    private const long GoesWrongFor = 5_000_000;

    private Node? _voter;

    public Node Node => _voter ?? sim.Nodes[^1];

    /// <summary>True after the others are lost for good.</summary>
    public bool IsAlone { get; private set; }

    public void Begin()
    {
        sim.Groups[0].Check.Standby = Node.Id;
        sim.Topics.ForEach(group => group.Check.Standby = Node.Id);
        sim.After(CheckMicros, Look);
    }

    /// <summary>Loses all other nodes, and takes over. False when the standby lacks so much that the checks cannot follow.</summary>
    public bool TryTakeOver()
    {
        bool isAll = random.Chance(0.3); // Then no record may be lost.
        bool mayLag = !isAll && !sim.Topics.Living.Exists(MustBeWhole);
        if (!mayLag) AwaitCopies(isAll);
        Node[] voters = sim.Parameters.VoterSurvives ? [.. sim.Nodes.Where(node => MaySurvive(node, isAll))] : [];
        Node? voter = voters.Length > 0 ? random.Pick(voters) : null;
        if (mayLag && sim.Store is not null) FallBehindStore(voter ?? Node);
        _voter = voter;
        IsAlone = true;
        Node.Disk.Space.Free(); // A real take-over blocks until its writes have space.
        foreach (Node node in sim.Nodes) node.Crash(random.Chance(0.5) ? CrashKind.PowerLoss : CrashKind.Kill);
        sim.Store?.DropsBefore = sim.Now + 1; // An operator takes longer than any request.
        if (!TryLookAtCopies(isAll)) return false;
        while (!TryClaim())
        {
            // The command was interrupted, and the operator repeats it.
        }

        bool isDisturbed = sim.Store is null || random.Chance(0.5); // After a restart, only an operator can give the node the store.
        Node.Start();
        for (long end = sim.Now + GoesWrongFor; sim.Now < end; sim.RunFor(random.Between(10_000, 1_000_000)))
        {
            Node.Start();
            if (isDisturbed) Node.Disk.TearWrite(random.Between(1, 60));
        }

        return true;
    }

    /// <summary>The first start after the take-over, part 1: keeps the records of partitions that were still being restored.</summary>
    public static void KeepFilled(NodeStorage storage)
    {
        Exception? failed = null;
        foreach ((PartitionId partitionId, Checkpoint checkpoint) in Replication.TakeOver.Checkpoints(storage, _ => true))
            storage.Checkpoint(partitionId, checkpoint, failure => failed ??= failure);
        storage.RunQueued();
        if (failed is not null) throw failed;
    }

    /// <summary>Part 2: the partitions get the new cluster's state.</summary>
    public static void Finish(Simulation sim, NodeStorage storage)
    {
        Written written = new();
        CopiedTransactions transactions = sim.Transactions?.FindEnds(storage) ?? CopiedTransactions.None;
        if (sim.Plant.Shell == ShellFault.LeaveTransactionsOpen) transactions = transactions with { Open = [] };
        if (sim.Plant.Shell == ShellFault.AbortTransactions)
            transactions = transactions with { Open = [.. transactions.Open.Select(one => one with { IsCommitted = false })] };
        Func<PartitionId, int> gapsOf = sim.Plant.Shell == ShellFault.ReuseOffsets ? _ => 0 : new TakeOverPlan(storage).GapsOf;
        foreach (WalWrite write in Replication.TakeOver.Writes(storage, _ => true, transactions, sim.Clocks.TrueMs, gapsOf))
        {
            write.Completion = written;
            storage.Wal.Append(write);
        }

        storage.RunQueued();
        if (written.Failure is { } failure) throw failure;
    }

    /// <summary>The checks of these clients cannot tell what a lost end of the log has taken back.</summary>
    private bool MustBeWhole(Group group) => group.Topic switch
    {
        Topics.GroupLog => true,
        _ => group.IsMetadata && sim.Parameters is { OperatorEvery: > 0 } or { HasAcls: true } or { HasMembers: true },
    };

    /// <summary>The store gets records that the surviving node lacks.</summary>
    private void FallBehindStore(Node survivor)
    {
        survivor.Pause();
        sim.RunFor(random.Between(0, 5_000_000));
    }

    private void AwaitCopies(bool isAll)
    {
        if (isAll) sim.StopClients(but: sim.Transactions);
        sim.Heal();
        sim.Operator?.Repair();
        if (isAll) sim.Importers?.Finish();
        if (isAll) sim.Recovery.RequireProgress("before a standby takes over");
        if (isAll) sim.Recovery.CompareReplicas();
        if (!sim.RunUntil(() => HasEnough(Node, isAll), sim.Parameters.ProgressWithin))
            throw new SimulationFailure("the standby does not get everything");
    }

    private bool HasEnough(Node node, bool isAll) => sim.Topics.Living.TrueForAll(group =>
        node.Replicas[group.Index]?.Core.DurableIndex.Value >= (isAll || MustBeWhole(group) ? group.Check.CommittedIndex : 1));

    /// <summary>The checks cannot tell which records a damaged disk has lost.</summary>
    private bool MaySurvive(Node node, bool isAll) =>
        !sim.IsStandby(node) && !node.Disk.IsSuspect && HasEnough(node, isAll)
        && !sim.Topics.Living.Exists(group => node.Hosted.IsRecovering(group.Index));

    /// <summary>The leader of each group adds the standby as a learner.</summary>
    private void Look()
    {
        if (IsAlone) return;
        sim.After(CheckMicros, Look);
        for (int group = 0; group < sim.Groups.Count; group++)
        {
            if (sim.Leader(group) is not { } leader || leader.Core.Membership is not { IsJoint: false } members) continue;
            if (members.Contains(Node.Self))
            {
                sim.Used.Add(Feature.Standby);
                continue;
            }

            Membership target = new(members.Voters, learners: [.. members.Learners, Node.Self]);
            leader.Node.Do(() => leader.TryControl(RaftInput.ChangeMembership(target)));
        }
    }

    /// <summary>Checks the copies, which are all that is left.</summary>
    private bool TryLookAtCopies(bool isAll)
    {
        Node.Disk.Start();
        Dictionary<Group, (LogIndex Last, KafkaOffset Start)> logs = [];
        using (NodeStorage storage = Open())
        {
            if (!Replication.TakeOver.IsPossible(storage)) return false;
            if (!sim.Topics.Living.TrueForAll(group => storage.Recovered.ContainsKey(group.Id))) return false;
            Dictionary<PartitionId, Checkpoint> filled =
                Replication.TakeOver.Checkpoints(storage, _ => true).ToDictionary(one => one.Group, one => one.Checkpoint);
            for (int group = 0; group < sim.Groups.Count; group++)
            {
                RecoveredGroup? found = storage.Recovered.GetValueOrDefault(sim.Groups[group].Id);
                RaftGroupChecker check = sim.Groups[group].Check;
                LogIndex first = found?.Checkpoint?.Index ?? LogIndex.Zero;
                long end = check.CommittedEnd;
                if (filled.TryGetValue(sim.Groups[group].Id, out Checkpoint? covering))
                {
                    check.WasFilled(covering.Index, covering.Term, covering.LogEndOffset);
                    first = covering.Index;
                }

                IReadOnlyList<LogEntry> entries = [.. (found?.Entries ?? []).Where(entry => entry.Index > first)];
                check.TakenOver(first, entries, readsOn: group > 0 ? end : 0);
                LogIndex last = covering is null ? new LogIndex(check.CommittedIndex) : found!.Checkpoint!.Index;
                logs[sim.Groups[group]] = (last, found?.Checkpoint?.LogStartOffset ?? KafkaOffset.Zero);
                long lost = end - check.CommittedEnd;
                if (sim.Trace.IsOn) Node.Log($"has {sim.Groups[group].Check.Name} but for {lost} records");
                if (isAll && lost > 0 && !sim.Groups[group].IsDeleted)
                    throw new SimulationFailure($"group {sim.Groups[group].Check.Name}: {lost} records are lost, and nothing was wrong");
            }
        }

        foreach (IWorkload workload in sim.Workloads) workload.TakenOver(hasLostRecords: !isAll);
        sim.Store?.Check.TakenOver(logs);
        Node.Disk.Crash(CrashKind.Kill);
        return sim.Store?.Check.CanFollow != false;
    }

    private bool TryClaim()
    {
        Node.Disk.Start();
        Node.Disk.TearWrite(random.Between(1, 8));
        try
        {
            using StandbyDirectory directory = StandbyDirectory.Open(Node.Disk.Current, Node.DataDirectory, Node.Self);
            if (!directory.Identity.IsTakingOver) directory.TakeOver();
            return true;
        }
        catch (IOException)
        {
            return false;
        }
        finally
        {
            Node.Disk.Crash(CrashKind.PowerLoss);
            Node.Disk.Reset();
        }
    }

    private NodeStorage Open() =>
        NodeStorage.Open(sim.StorageOptions, Node.Self, clusterId: null, Node.Disk.Current, sim.Buffers, sim.Time);

    private sealed class Written : IWalCompletion
    {
        public Exception? Failure { get; private set; }

        public void Completed(WalWrite write, Exception? failure) => Failure ??= failure;
    }
}
