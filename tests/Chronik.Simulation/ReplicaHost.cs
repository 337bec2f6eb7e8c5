using System.Collections.Immutable;
using System.Globalization;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>Runs a production replica without its actor: carries its inputs and effects, and reports both to the checks.</summary>
internal sealed class ReplicaHost : IReplicaEffects, IWalCompletion
{
    private readonly Simulation _sim;
    private readonly Node _node;
    private readonly int _group;
    private readonly PartitionId _id;
    private readonly RaftGroupChecker _check;
    private readonly Replica _replica;
    private readonly ReplicaObserver _observer;
    private readonly int[] _scheduled = new int[Enum.GetValues<ReplicaTask>().Length];
    private readonly MetadataState? _metadata;
    private ImmutableArray<NodeId> _others = [];
    private readonly Queue<(KafkaOffset End, bool Truncates)> _writes = new(); // The running writes, with the log's end after each.
    private readonly Partition? _partition; // As the gateway and the object store's worker see it.
    private readonly ReplicaGateway _gateway;
    private readonly Action _tick;
    private Queue<Action>? _mailbox; // Set while the replica hangs.
    private bool _needsTicks;
    private bool _hasTick;

    public ReplicaHost(Simulation sim, Node node, int group, bool recovering)
    {
        _sim = sim;
        _node = node;
        _group = group;
        Group info = sim.Groups[group];
        _id = info.Id;
        _check = info.Check;
        RecoveredGroup? found = node.Storage!.Recovered.GetValueOrDefault(_id);
        _observer = new ReplicaObserver(this, found, recovering);
        Commands = new ControllerCommands(this);
        Leadership = new ReplicaLeadership(this);
        Snapshots = new ReplicaTransfers(this);
        Reads = new ReplicaReads(this);
        _gateway = new ReplicaGateway(this);
        _tick = () =>
        {
            _hasTick = false;
            if (_needsTicks) Input(_replica!.Tick);
        };
        _replica = new Replica(ReplicaSettings.Of(sim, node, group, recovering), node.Context!, this);
        if (_replica.View.Log.SavedIndexes is not null) sim.Used.Add(Feature.SavedIndex);
        _check.Restarted(node.Id, _observer.Applied, AppliedNext);
        if (!recovering && !_check.IsDamaged(node.Id)) _check.Elections.Remembers(node.Id, Core.HardState);
        node.Writes.Stores(group, found?.Entries is { Count: > 0 } entries ? entries[^1].NextOffset : Log.NextOffset);
        try
        {
            if (info.IsMetadata) _metadata = new MetadataState(Log, sim, node);
            _replica.Start();
            TopicPartition name = new(info.Topic, _id.Partition);
            _partition = new Partition(name, _id, _gateway, View, _replica.Lease, _replica.Statistics);
            node.Services!.Partitions.Add(_partition);
        }
        catch
        {
            End(); // The log is damaged.
            throw;
        }
    }

    public Simulation Sim => _sim;

    public Node Node => _node;

    public int Index => _group;

    public Group Group => _sim.Groups[_group];

    public PartitionId Id => _id;

    public RaftGroupChecker Check => _check;

    public Replica Replica => _replica;

    /// <summary>False while the replica is being created.</summary>
    public bool IsMade => _replica is not null;

    /// <summary>Used while this replica leads the metadata.</summary>
    public ControllerCommands Commands { get; }

    /// <summary>Used while this replica leads.</summary>
    public ReplicaLeadership Leadership { get; }

    public ReplicaTransfers Snapshots { get; }

    /// <summary>The linearizable reads that it confirms.</summary>
    public ReplicaReads Reads { get; }

    public RaftCore Core => _replica.Core;

    public PartitionLog Log => _replica.View.Log;

    /// <summary>The offset after the last applied entry.</summary>
    public KafkaOffset AppliedNext => _observer.AppliedNext;

    /// <summary>True when the replica accepts appends and shows itself as leader.</summary>
    public bool IsLeading => !HasEnded && _replica.View.IsLeader;

    /// <summary>True when the gateway's check of the lease lets requests for a leader pass. Asking is such a request.</summary>
    public bool IsShownAsLeader => IsLeading && (!_sim.Parameters.HasLeases || _partition!.View.IsLeader);

    /// <summary>Why the last batch of an ordinary producer was refused; null if it was not.</summary>
    public string? LastRefusal { get; set; }

    public bool IsHanging => _mailbox is not null;

    public long? HangsSince { get; private set; }

    /// <summary>True after the replica has left this node, or its process has ended.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>True when the log is longer than its applied part, because of an unfinished snapshot.</summary>
    public bool IsAhead => AppliedNext != Log.NextOffset;

    public MetadataState? Metadata => _metadata;

    public PartitionView View => _replica.View;

    public Partition Partition => _partition!;

    /// <summary>Queues an input for the replica.</summary>
    public void Take(Action input)
    {
        if (_mailbox is null) _node.Take(input, isReplicas: _group > 0);
        else _mailbox.Enqueue(input);
    }

    /// <summary>From now on, ticks, messages and finished writes wait.</summary>
    public void Hang()
    {
        if (_sim.Trace.IsOn) Line("hangs");
        _mailbox ??= new Queue<Action>();
        HangsSince ??= _sim.Now;
    }

    public void Resume()
    {
        if (_mailbox is not { } waiting || HasEnded) return;
        if (_sim.Trace.IsOn) Line("hangs no longer");
        _mailbox = null;
        HangsSince = null;
        foreach (Action input in waiting) Take(input);
    }

    /// <summary>A tick, unless the previous one still waits.</summary>
    public void Tick()
    {
        if (!_needsTicks || _hasTick) return;
        _hasTick = true;
        Take(_tick);
    }

    public void PeerLost(int peer)
    {
        if (_others.Contains(new NodeId(peer))) Input(() => _replica.PeerLost(new NodeId(peer)));
    }

    public void PeerEnded(int peer)
    {
        if (_others.Contains(new NodeId(peer))) Input(() => _replica.PeerEnded(new NodeId(peer)));
    }

    public void PeerBack(int peer)
    {
        if (_others.Contains(new NodeId(peer))) Input(() => _replica.PeerBack(new NodeId(peer)));
    }

    public void Receive(Envelope envelope)
    {
        if (envelope.Raft is { } frame) Input(() => frame.Deliver(_sim.Buffers, _replica));
        else Snapshots.Receive(envelope.From, envelope.Snapshot!);
    }

    public void Configure(TopicConfig config)
    {
        if (config != View.Config) Input(() => _replica.Configure(config));
    }

    public void StartCheckpoint() => Input(_replica.StartCheckpoint);

    /// <summary>Sends an input directly to the core, even if the replica would not; false when the core refuses.</summary>
    public bool TryControl(RaftInput input)
    {
        bool accepted = false;
        Input(() => accepted = _replica.Step(input));
        return accepted;
    }

    /// <summary>The oldest running write is durable.</summary>
    public void WriteDone()
    {
        _node.Writes.Stores(_group, _writes.Dequeue().End);
        Input(() => _replica.WriteEnded(failure: null));
    }

    /// <summary>Ends the replica without an effect on others, and releases its memory.</summary>
    public void End()
    {
        if (HasEnded) return;
        HasEnded = true;
        _node.Services!.Partitions.Remove(_id);
        _gateway.End();
        Leadership.StopCoordinating();
        Snapshots.End();
        Reads.End();
        _replica.End(KafkaError.NotLeaderOrFollower, failure: null);
    }

    public void Line(string what) => _sim.Trace.Line(
        _sim.Now, _node.Id.ToString(CultureInfo.InvariantCulture), _check.Name,
        string.Create(CultureInfo.InvariantCulture,
            $"{Core.Role.ToString()[..4].ToLowerInvariant(),5} {Core.Term.Value,5} {Core.LastIndex.Value,6} {Core.CommitIndex.Value,6} "
            + $"{Core.AppliedIndex.Value,6}"),
        what);

    /// <summary>Reports damage in the log.</summary>
    public void Suspect(string reason) => Input(() => _replica.ReportDamage(reason));

    /// <summary>Sets the target members; the leader changes the group.</summary>
    public void Want(PartitionImage partition) => Input(() => _replica.SetTargetMembers(partition.ToWanted()));

    /// <summary>Reports changes to the checks, before any other node can see them.</summary>
    public void Observe() => _observer.Look();

    /// <summary>Gives the replica an input, then checks the result.</summary>
    public void Input(Action input)
    {
        if (HasEnded) return;
        _node.Processors?.Work(_sim.Parameters.Speed!.Input);
        try
        {
            input();
        }
        catch (StorageException damage) when (damage.IsDamage && _node.Disk.IsSuspect)
        {
            _node.Hosted.Refill(_group, damage.Message);
        }

        if (HasEnded) return;
        Observe();
        _check.Shows(_node.Id, _replica.View.HighWatermark);
        _sim.Trace.Note(Core.Term.Value, Core.LastIndex.Value + (Core.CommitIndex.Value << 32));
    }

    ISnapshotTransfer IReplicaEffects.Send(SnapshotRequest order) =>
        Snapshots.Begin(effects => new SnapshotSender(order, _node.Context!, effects));

    ISnapshotTransfer IReplicaEffects.Receive(SnapshotSource source) =>
        Snapshots.Begin(effects => new SnapshotReceiver(source, _node.Context!, effects));

    void IReplicaEffects.Send(NodeId to, SnapshotMessage message) => Snapshots.Send(to, message);

    void IReplicaEffects.Send(Delivery move) => _sim.Moves.Send(this, move);

    void IReplicaEffects.LeadershipBegan(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
        Observe();
        _node.Processors?.Work(_sim.Parameters.Speed!.Election);
        Leadership.Begin(inSync);
    }

    void IReplicaEffects.InSyncChanged(LeaderEpoch epoch, ImmutableArray<NodeId> inSync) => Leadership.Change(inSync);

    void IReplicaEffects.LeadershipEnded(LeaderEpoch epoch) => Leadership.End();

    void IReplicaEffects.Report(ReplicaReport report)
    {
        if (HasEnded) return;
        switch (report)
        {
            case IsrUpdate { IsClaim: true }:
                Leadership.Claim();
                break;
            case MembersReached reached:
                Leadership.Complete(reached);
                break;
            case ReplicaRecovered:
                _node.Hosted.HasRecovered(_group);
                break;
            case ReplicaSuspect suspect:
                this.Spare(suspect);
                break;
        }
    }

    void IReplicaEffects.Write(WalWrite write)
    {
        _observer.Writes(write.Entries);
        if (write.Entries is [{ Kind: EntryKind.Move }] && IsLeading) _sim.Moves.MayKill(_node);
        KafkaOffset end = write.Entries.Count > 0 ? write.Entries[^1].NextOffset : KafkaOffset.Zero;
        _writes.Enqueue((end, write.TruncateFrom.HasValue));
        if (write.HardState is not null && !write.Sync)
            throw new SimulationFailure($"node {_node.Id} writes a vote that it does not sync");
        if (_sim.Plant.Shell == ShellFault.SkipSync) write.Sync = false;
        write.Completion = this;
        _node.Storage!.Wal.Append(write);
        _node.Writes.Plan();
    }

    /// <summary>Storage reports a finished write while it runs. The actions that follow wait for this node's turn.</summary>
    void IWalCompletion.Completed(WalWrite write, Exception? failure) => _node.Writes.Complete(this, failure, null);

    void IReplicaEffects.Checkpoint(Checkpoint checkpoint)
    {
        _observer.Writes(checkpoint);
        if (checkpoint.Index > Core.AppliedIndex && _writes.Any(write => write.Truncates))
            throw new SimulationFailure($"node {_node.Id} may keep entries that contradict the snapshot that it makes durable");
        _node.Storage!.Checkpoint(
            _id, checkpoint, failure =>
            {
                if (failure is StorageException { IsShortage: true }) _node.Writes.Complete(this, null, () => Ended(failure));
                else _node.Writes.Complete(this, failure, () => Ended(null));
            });
        _node.Writes.Plan();

        void Ended(Exception? shortage)
        {
            ReferenceChecker.RequireFiles(this);
            if (shortage is null) _node.Writes.Stores(_group, checkpoint.LogEndOffset);
            Input(() => _replica.CheckpointEnded(shortage));
        }
    }

    void IReplicaEffects.Publish(PartitionView view)
    {
        Observe();
        if (view.IsLeader) Group.ShownEnd = Math.Max(Group.ShownEnd, view.HighWatermark.Value);
        if (view.IsLeader) Group.ShownStart = Math.Max(Group.ShownStart, view.LogStartOffset.Value);
        _partition?.Publish(view);
    }

    void IReplicaEffects.Send(in RaftMessage message)
    {
        if (HasEnded) return;
        Observe();
        _observer.Note(message);
        _node.Contacts.Send(new Envelope { From = _node.Id, To = message.To.Value, Group = _group, Raft = new SentMessage(message) });
    }

    void IReplicaEffects.Schedule(ReplicaTask task, TimeSpan delay)
    {
        if (delay == TimeSpan.Zero)
        {
            // Reading a large log takes time, in which elections and compactions happen.
            _node.Plan(task == ReplicaTask.IndexKeys ? _sim.Random.Logarithmic(1, 300_000) : 0, () => Input(() => _replica.TaskDue(task)));
            return;
        }

        int number = ++_scheduled[(int)task];
        _node.Plan((long)delay.TotalMicroseconds, () =>
        {
            if (_scheduled[(int)task] == number) Input(() => _replica.TaskDue(task));
        });
    }

    void IReplicaEffects.NeedTicks(bool areNeeded) => _needsTicks = areNeeded;

    void IReplicaEffects.Register(ImmutableArray<NodeId> others) => _others = others;

    void IReplicaEffects.BreakContact(NodeId leader) => _node.Contacts.BreakContact(leader);

    void IReplicaEffects.Log(string line)
    {
        if (_sim.Trace.IsOn && !HasEnded) _sim.Trace.Line(_sim.Now, line);
    }
}
