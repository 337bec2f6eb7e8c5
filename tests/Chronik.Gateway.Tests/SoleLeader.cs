using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Replication.Tests;
using Chronik.Storage;

namespace Chronik.Gateway.Tests;

/// <summary>A production replica that leads a partition alone. Its writes complete at once, and its timers never fire.</summary>
internal sealed class SoleLeader : IDisposable
{
    private readonly Lock _lock = new();
    private readonly List<ShareInput> _inputs = [];
    private readonly RecordingEffects _effects = new();
    private readonly NodeStorage _storage;
    private readonly SnapshotTransfers _snapshots;
    private readonly Replica _replica;
    private bool _hasEnded;

    private SoleLeader(GatewayHost host, Partition fake, TimeProvider time)
    {
        NodeId self = host.Node.Id;
        PartitionLimits limits = new();
        StorageOptions options = new() { DataDirectory = "/leader", OwnThreads = false, WalFileBytes = 1 << 20, WalFillAheadBytes = 0 };
        _storage = NodeStorage.Open(options, self, host.Node.ClusterId, host.Disk, host.Buffers, time);
        _snapshots = new SnapshotTransfers(new NodeMeters(), limits, time);
        ReplicaServices node = new(_storage, host.Buffers, time, new FakeNodes(self), new NoMeters(), limits)
        {
            TickInterval = TimeSpan.FromMilliseconds(100),
            LeaseTimestamps = 1,
            Snapshots = _snapshots,
            Recorded = _ => null,
        };
        RaftOptions raft = new() { Self = self, Seed = 1 };
        _replica = new Replica(new ReplicaOptions(fake.Name, fake.Id, [self], fake.View.Config, raft), node, _effects);
        _replica.Start();
    }

    /// <summary>The messages about share groups that the gateway has sent.</summary>
    public IReadOnlyList<ShareInput> Inputs
    {
        get
        {
            lock (_lock) return [.. _inputs];
        }
    }

    /// <summary>Takes the place of a partition's fake replica.</summary>
    public static async Task<SoleLeader> StartAsync(GatewayHost host, Partition fake, TimeProvider time)
    {
        SoleLeader leader = new(host, fake, time);
        IActorRef mailbox = await host.Node.ActorOfAsync(Props.Create(() => new Inbox(leader)), "leader");
        Partition partition = new(fake.Name, fake.Id, mailbox, leader._replica.View, leader._replica.Lease);
        leader._effects.Published = partition.Publish;
        leader.Step(replica => replica.Tick());
        host.Node.Replace(partition);
        return leader;
    }

    /// <summary>Gives the replica an input, and commits what it then proposes.</summary>
    public void Step(Action<Replica> input)
    {
        lock (_lock)
        {
            input(_replica);
            while (TryPropose(ReplicaTask.Propose) || TryPropose(ReplicaTask.ProposeShares) || _effects.Writes.Count > 0) CompleteWrites();
        }
    }

    public void End()
    {
        lock (_lock)
        {
            if (!_hasEnded) _replica.End(KafkaError.NotLeaderOrFollower, failure: null);
            _hasEnded = true;
        }
    }

    public void Dispose()
    {
        End();
        _snapshots.Dispose();
        _storage.Dispose();
    }

    private bool TryPropose(ReplicaTask task)
    {
        if (!_effects.Tasks.Remove(task)) return false;
        _replica.TaskDue(task);
        return true;
    }

    private void CompleteWrites()
    {
        while (_effects.Writes is [var write, ..])
        {
            _effects.Writes.RemoveAt(0);
            _storage.Wal.Append(write);
            _storage.RunQueued();
            _replica.WriteEnded(failure: null);
        }
    }

    private sealed class Inbox(SoleLeader leader) : UntypedActor
    {
        protected override void OnReceive(object message) => leader.Step(replica =>
        {
            if (message is AppendRequest append) replica.Append(append);
            if (message is not ShareRequest request) return;
            leader._inputs.Add(request.Input);
            replica.HandleShareInput(request.Input);
        });
    }
}
