using Akka.Actor;
using Akka.TestKit;
using Chronik.Broker.Liveness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Broker.Tests.Actors;

/// <summary>A real <see cref="ReplicaActor"/> below a probe, with the services that it needs of its node. The disk is in memory.</summary>
internal sealed class TestReplica : IDisposable
{
    public TestReplica(NodeId id, TestProbe parent, TimeProvider time)
    {
        Parent = parent;
        BufferPool buffers = new();
        StorageOptions options = new() { DataDirectory = "/data", OwnThreads = false, WalFileBytes = 256 << 10, WalFillAheadBytes = 0 };
        NodeStorage storage = NodeStorage.Open(options, id, ReplicaCluster.ClusterId, Disk, buffers, time);
        PeerHub hub = new(id, storage.Identity.DirectoryId, time, buffers, new PeerOptions());
        hub.SetClusterId(ReplicaCluster.ClusterId);
        PartitionMeters meters = new(storage.Meters, id, new LocalPartitions());
        Node = new NodeContext(id, storage, buffers, time, new Ticker(time, LivenessOptions.Default), new PartitionLimits(), meters, hub);
    }

    public NodeContext Node { get; }

    public NodeId Id => Node.Self;

    public MemoryDisk Disk { get; } = new();

    /// <summary>Takes the place of /user/chronik/partitions.</summary>
    public TestProbe Parent { get; }

    /// <summary>The handle through which connections reach the replica.</summary>
    public Partition Partition { get; private set; } = null!;

    public IActorRef Actor => Partition.Replica;

    public bool IsLeader => Partition.View.IsLeader;

    /// <summary>The values of the committed records.</summary>
    public List<string> Values => NodeFixture.Values(Partition);

    /// <summary>While true, the messages from and to this node are lost.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>While true, no write reaches the disk.</summary>
    public bool IsDiskPaused { get; set; }

    public void Start(PartitionId partition, NodeId[] voters)
    {
        TopicConfig config = ReplicaCluster.Config(minInsyncReplicas: 1);
        ReplicaSpec spec = new(new TopicPartition("orders", 0), partition, voters, config, started => Partition = started);
        Parent.ChildActorOf(new ReplicaProps(Node, spec));
    }

    /// <summary>Appends one record with acks=all, as a connection does.</summary>
    public Task<AppendResult> Append(string value) => Partition.AppendAsync(Node.Buffers, ReplicaCluster.Batch(value).Build());

    /// <summary>The running child whose name begins with a prefix, or null.</summary>
    public IActorRef? Child(string prefix) =>
        ((ActorRefWithCell)Actor).Children.SingleOrDefault(child => child.Path.Name.StartsWith(prefix, StringComparison.Ordinal));

    public void Dispose()
    {
        Node.Peers.Dispose();
        Node.Ticker.Dispose();
        Node.Meters.Dispose();
        Node.Snapshots.Dispose();
        Node.Storage.Dispose();
    }
}
