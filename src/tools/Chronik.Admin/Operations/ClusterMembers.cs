using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Role">leader, voter or observer.</param>
/// <param name="EndOffset">The end of the member's metadata log; null if unknown.</param>
/// <param name="Lag">How many committed entries the member lacks; null if unknown.</param>
internal sealed record QuorumRow(int Node, string Role, long? EndOffset, long? Lag);

internal sealed record QuorumDetails(int Leader, int Epoch, long HighWatermark, IReadOnlyList<QuorumRow> Members);

/// <summary>Shows the nodes that keep a cluster's metadata, and removes brokers from it.</summary>
internal static class ClusterMembers
{
    private const short QuorumVersion = 0;
    private const short UnregisterVersion = 0;

    /// <exception cref="ClientException">The broker refuses, or the metadata has no leader.</exception>
    public static async Task<QuorumDetails> QuorumAsync(KafkaCluster cluster)
    {
        DescribeQuorumRequest request = new() { Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }] };
        DescribeQuorumResponse answer = await cluster.AskAnyAsync(request, QuorumVersion);
        short error = answer.ErrorCode != 0 ? answer.ErrorCode : answer.Topics[0].Partitions[0].ErrorCode;
        if ((KafkaError)error == KafkaError.NotLeaderOrFollower)
            throw new ClientException("the metadata has no leader at the moment. `chronik cluster status` shows which nodes are missing.");
        Refusal.ThrowIfError("the quorum", error);
        DescribeQuorumResponse.PartitionData log = answer.Topics[0].Partitions[0];
        IEnumerable<QuorumRow> members = log.CurrentVoters
            .Select(one => Row(one, one.ReplicaId == log.LeaderId ? "leader" : "voter"))
            .Concat(log.Observers.Select(one => Row(one, "observer")));
        return new QuorumDetails(log.LeaderId, log.LeaderEpoch, log.HighWatermark, [.. members.OrderBy(one => one.Node)]);

        QuorumRow Row(DescribeQuorumResponse.ReplicaState member, string role) => member.LogEndOffset < 0
            ? new(member.ReplicaId, role, null, null)
            : new(member.ReplicaId, role, member.LogEndOffset, Math.Max(0, log.HighWatermark - member.LogEndOffset));
    }

    /// <exception cref="ClientException">The cluster refuses.</exception>
    public static async Task UnregisterAsync(KafkaCluster cluster, int broker)
    {
        UnregisterBrokerResponse answer =
            await (await cluster.AnyBrokerAsync()).AskAsync(new UnregisterBrokerRequest { BrokerId = broker }, UnregisterVersion);
        Refusal.ThrowIfError($"broker {broker}", answer.ErrorCode, answer.ErrorMessage);
    }
}
