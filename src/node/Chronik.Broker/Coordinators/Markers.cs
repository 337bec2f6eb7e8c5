using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Coordinators;

/// <summary>Requests a marker, which ends a transaction in one partition.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="ProducerId">The producer.</param>
/// <param name="ProducerEpoch">The marker's producer epoch.</param>
/// <param name="IsCommit">False aborts the transaction.</param>
/// <param name="CoordinatorEpoch">The epoch of the coordinator that decided.</param>
internal sealed record MarkerRequest(
    string Topic, int Partition, long ProducerId, short ProducerEpoch, bool IsCommit, int CoordinatorEpoch)
{
    /// <summary>True when the marker's producer epoch is higher than the transaction's.</summary>
    public bool IsRaised { get; init; }

    /// <summary>The number of the coordinator's decision; -1 for a marker at a client's request.</summary>
    public long Decision { get; init; } = -1;

    /// <summary>The time of the decision, in milliseconds since 1970; -1 when unknown.</summary>
    public long DecidedAtMs { get; init; } = -1;

    /// <summary>
    /// Only the partition's leader of this epoch may append the marker; -1 for any leader. Another leader does not know the numbers of
    /// earlier decisions, so it could not detect a repeated marker.
    /// </summary>
    public int LeaderEpoch { get; init; } = -1;

    public byte[] BuildBatch(long nowMs) =>
        TransactionMarkers.Build(ProducerId, ProducerEpoch, IsCommit, CoordinatorEpoch, DecidedAtMs >= 0 ? DecidedAtMs : nowMs);

    public AppendRequest ToAppend(BufferSlice batch, IAppendSink sink, int slot) => new(batch, RequiredAcks.All, sink, slot)
    {
        Epoch = new LeaderEpoch(LeaderEpoch),
        Decision = Decision,
        IsRaised = IsRaised,
    };
}

/// <summary>
/// To /user/chronik/rpc: write markers into partitions that the receiver leads. Answered with <see cref="MarkersWritten"/>.
/// </summary>
internal sealed record WriteMarkers(IReadOnlyList<MarkerRequest> Markers) : IRpcMessage;

/// <summary>One result for each marker, after its commit.</summary>
internal sealed record MarkersWritten(IReadOnlyList<KafkaError> Errors) : IRpcMessage;

/// <summary>Writes transaction markers into the partitions that this node leads.</summary>
internal sealed class MarkerWriter(NodeContext node, LocalPartitions partitions, LocalCoordinators groups)
{
    /// <summary>Completes when all markers are committed and applied, or have failed.</summary>
    public async Task<MarkersWritten> WriteAsync(WriteMarkers request) =>
        new(await Task.WhenAll(request.Markers.Select(WriteAsync)).ConfigureAwait(false));

    private Task<KafkaError> WriteAsync(MarkerRequest marker)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(marker.Topic, out TopicImage? topic)
            || partitions.Find(new PartitionId(topic.Id, marker.Partition)) is not { View.IsLeader: true } partition
            || BlockedReplica.Is(partition.Replica, node.Peers))
            return Task.FromResult(KafkaError.NotLeaderOrFollower);
        return marker.Topic == TopicNames.ConsumerOffsets ? WriteOffsetsAsync(marker) : AppendAsync(marker, partition);
    }

    private async Task<KafkaError> AppendAsync(MarkerRequest marker, Partition partition)
    {
        AwaitedAppend sink = new();
        BufferSlice batch = node.Buffers.Copy(marker.BuildBatch(node.NowMs));
        partition.Append(marker.ToAppend(batch, sink, slot: 0));
        batch.Release();
        return (await sink.Result.ConfigureAwait(false)).Error;
    }

    /// <summary>The group coordinator writes this marker in order with its own records.</summary>
    private async Task<KafkaError> WriteOffsetsAsync(MarkerRequest marker)
    {
        if (groups.Find(marker.Partition) is not { } coordinator) return KafkaError.NotCoordinator;
        MarkerWritten written = await DirectAsk<MarkerWritten>.SendAsync(coordinator, new WriteMarker(marker)).ConfigureAwait(false);
        return written.Error;
    }
}
