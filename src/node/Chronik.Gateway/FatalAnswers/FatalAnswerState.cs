using Chronik.Broker;
using Chronik.Groups;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.FatalAnswers;

/// <summary>
/// Describes the state behind a fatal answer, by asking this node's coordinators and partitions as an operator's tools do. Each text is
/// null if there is nothing to say.
/// </summary>
internal sealed class FatalAnswerState(IBrokerNode node)
{
    private const int PartitionsShown = 10;
    private const short DescribeGroupsVersion = 6; // The first that reports an unknown group.

    public async Task<string?> OfTransactionAsync(FatalAnswer answer)
    {
        if (answer.TransactionalId is not { Length: > 0 } id) return null;
        DescribeTransactionsRequest request = new() { TransactionalIds = [id] };
        IResponseMessage? response = await node.AskTransactionCoordinatorAsync(id, request, 0).ConfigureAwait(false);
        if (response is not DescribeTransactionsResponse { TransactionStates: [{ } state] })
            return $"transactional id '{id}' has its coordinator on another node";
        if (state.ErrorCode != (short)KafkaError.None) return $"transactional id '{id}' is not known here";
        List<string> partitions = [.. state.Topics.SelectMany(topic => topic.Partitions.Select(index => $"{topic.Topic}-{index}"))];
        string more = partitions.Count > PartitionsShown ? $" and {partitions.Count - PartitionsShown} more" : "";
        return $"transactional id '{id}' is {state.TransactionState}: producer {state.ProducerId}, epoch {state.ProducerEpoch}, "
            + $"timeout {state.TransactionTimeoutMs} ms, partitions [{string.Join(' ', partitions.Take(PartitionsShown))}]{more}";
    }

    public async Task<string?> OfGroupAsync(FatalAnswer answer)
    {
        if (answer.GroupId is not { } id) return null;
        if (answer.Message is not null) return $"group '{id}'"; // The newer protocols name the cause in their answers.
        DescribeGroupsRequest request = new() { Groups = [id] };
        IResponseMessage? response =
            await node.AskGroupCoordinatorAsync(id, request, DescribeGroupsVersion, new RequestOrigin("", "")).ConfigureAwait(false);
        if (response is not DescribeGroupsResponse { Groups: [{ ErrorCode: (short)KafkaError.None } group] })
            return $"group '{id}' is not a classic group of this node";
        DescribeGroupsResponse.DescribedGroupMember? holder =
            answer.InstanceId is null ? null : group.Members.Find(member => member.GroupInstanceId == answer.InstanceId);
        return $"group '{id}' is {group.GroupState}: {group.Members.Count} members, protocol {group.ProtocolType} ({group.ProtocolData})"
            + (holder is null ? "" : $", the instance is member '{holder.MemberId}' at {holder.ClientHost}");
    }

    public async Task<string?> OfPartitionAsync(FatalAnswer answer)
    {
        if (answer.Batch is not (TopicPartition name, long producerId)) return null;
        if (node.Find(name) is not { View.IsLeader: true } partition) return null;
        IReadOnlyList<ProducerSummary> producers = await partition.DescribeProducersAsync().ConfigureAwait(false);
        if (producers.FirstOrDefault(producer => producer.ProducerId == producerId) is not { } known)
            return "the partition does not know the producer";
        string open = known.OpenSince == KafkaOffset.Unknown ? "no open transaction" : $"a transaction open since offset {known.OpenSince}";
        return $"the partition has epoch {known.ProducerEpoch}, last sequence {known.LastSequence}, {open}";
    }
}
