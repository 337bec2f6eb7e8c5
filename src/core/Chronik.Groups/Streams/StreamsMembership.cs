using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The members of a streams group (KIP-1071).</summary>
internal sealed class StreamsMembership(Group group, GroupTable table)
    : ImageMembership<StreamsGroup, StreamsMember>(group, table, StreamsRecords.Instance)
{
    private const int TopologyOverhead = 512;

    public override string TypeName => "streams";

    /// <summary>Approximate memory of a topology. Its objects are estimated at 4 times its encoded size.</summary>
    public static long BytesOf(StreamsGroupTopologyValue? topology) =>
        topology is null ? 0 : TopologyOverhead + (4L * CoordinatorRecords.EncodeValue(topology, version: 0).Length);

    public override bool IsSubscribedTo(string topic) => !Image.Members.IsEmpty && Image.Topology is { } topology
        && topology.Subtopologies.SelectMany(TopologyPlan.SourcesOf).Contains(topic);

    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version) =>
        AdmitCommit(request.MemberId, request.GenerationIdOrMemberEpoch, PartitionsOf(request));

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request)
    {
        KafkaError error = AdmitCommit(request.MemberId, request.GenerationId, PartitionsOf(request));
        return error == KafkaError.StaleMemberEpoch ? KafkaError.IllegalGeneration : error; // Producers do not know the newer error.
    }

    protected override int SessionTimeoutOf(StreamsMember member) => Config.Streams.SessionTimeoutMs;

    protected override StreamsStep NewStep() => new(Image, Table, Config);

    /// <summary>The group must keep <see cref="StreamsMember.MustAcknowledge"/>, because a client acknowledges only once.</summary>
    protected override bool HasUnloggedChanges(StreamsGroup before, StreamsGroup after) =>
        before.ShutdownRequester != after.ShutdownRequester || !ReferenceEquals(before.Members, after.Members);

    protected override void OnImageChanged(StreamsGroup before, IEnumerable<string> changedMembers)
    {
        base.OnImageChanged(before, changedMembers);
        if (!ReferenceEquals(before.Topology, Image.Topology)) ChargeMemory(BytesOf(Image.Topology) - BytesOf(before.Topology));
    }

    /// <summary>
    /// Accepts the member's epoch. Also accepts its previous epoch for tasks that it still has, so that a rebalance does not fail their
    /// commits. That is safe: at the previous epoch, the client had none of the tasks that came later.
    /// </summary>
    private KafkaError AdmitCommit(string memberId, int epoch, IEnumerable<TopicPartition> partitions)
    {
        if (epoch < 0 && Image.Members.IsEmpty) return KafkaError.None;
        if (!Image.Members.TryGetValue(memberId, out StreamsMember? member) || member.IsAway) return KafkaError.UnknownMemberId;
        return epoch == member.Epoch || (epoch == member.PreviousEpoch && partitions.All(StillOwnsTaskOf))
            ? KafkaError.None
            : KafkaError.StaleMemberEpoch;

        bool StillOwnsTaskOf(TopicPartition partition) => Image.Topology!.Subtopologies
            .Where(part => TopologyPlan.SourcesOf(part).Contains(partition.Topic))
            .Select(part => new StreamsTask(part.SubtopologyId, partition.Partition))
            .Any(task => member.Assigned.Active.Contains(task) || member.Revoked.Active.Contains(task));
    }
}
