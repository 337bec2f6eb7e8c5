using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>The other nodes of a replica under test: all in contact, and silent unless the test plays them.</summary>
internal sealed class FakeNodes(NodeId self) : INodes
{
    public NodeId Self => self;

    public long Now => 1;

    public long ConfirmedAt(NodeId node, long since) => 0;

    public int TimeoutRatio(NodeId node) => 1;

    public bool IsAlive(NodeId node) => true;

    public bool IsFit(NodeId node) => true;

    public bool Answers(NodeId node) => true;

    public long? LostSince(NodeId node) => null;

    public long? StalledSince(NodeId node) => null;

    public bool IsStopping(NodeId node) => false;

    public KafkaOffset FollowedBy(NodeId node) => KafkaOffset.Unknown;
}

internal sealed class NoMeters : IReplicaMeters;
