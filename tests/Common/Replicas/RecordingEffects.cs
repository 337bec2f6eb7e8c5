using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication.Tests;

/// <summary>Keeps what a replica wants, for a test that plays everything around it.</summary>
internal sealed class RecordingEffects : IReplicaEffects, ISnapshotTransfer
{
    public List<WalWrite> Writes { get; } = [];

    public List<Checkpoint> Checkpoints { get; } = [];

    public List<RaftMessage> Messages { get; } = [];

    public List<ReplicaTask> Tasks { get; } = [];

    public List<string> Lines { get; } = [];

    public Queue<Delivery> Moves { get; } = [];

    public Action<PartitionView>? Published { get; set; }

    public Action<Checkpoint>? CheckpointBegun { get; set; }

    public void Write(WalWrite write) => Writes.Add(write);

    public void Checkpoint(Checkpoint checkpoint)
    {
        Checkpoints.Add(checkpoint);
        CheckpointBegun?.Invoke(checkpoint);
    }

    public void Publish(PartitionView view) => Published?.Invoke(view);

    public void Send(in RaftMessage message) => Messages.Add(message);

    public void Schedule(ReplicaTask task, TimeSpan delay) => Tasks.Add(task);

    public void NeedTicks(bool areNeeded)
    {
    }

    public void Register(ImmutableArray<NodeId> others)
    {
    }

    public void BreakContact(NodeId leader)
    {
    }

    public void LeadershipBegan(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
    }

    public void InSyncChanged(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
    }

    public void LeadershipEnded(LeaderEpoch epoch)
    {
    }

    public ISnapshotTransfer Send(SnapshotRequest request) => this;

    public ISnapshotTransfer Receive(SnapshotSource source) => this;

    public void Send(NodeId to, SnapshotMessage message)
    {
    }

    public void Send(Delivery move) => Moves.Enqueue(move);

    public void Report(ReplicaReport report)
    {
    }

    public void Log(string line) => Lines.Add(line);

    public void Tell(ISnapshotInput input)
    {
    }

    public void Stop()
    {
    }
}
