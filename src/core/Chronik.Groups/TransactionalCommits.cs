using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// TxnOffsetCommit: offsets that all take effect when their transaction commits, or never. The log has them at once; here they are pending
/// until the log has the transaction's marker.
/// </summary>
internal sealed class TransactionalCommits(GroupTable table, OffsetCommits offsetCommits)
{
    private readonly Dictionary<long, HashSet<string>> _groupsByProducer = []; // By producer: the groups with offsets in its transaction.

    public void CommitOffsets(GroupCall call, TxnOffsetCommitRequest request)
    {
        object token = call.Token;
        KafkaError error = KafkaError.None;
        string? refusal = table.WhyWritesAreFull;
        Group? group = null;
        if (refusal is not null) error = KafkaError.CoordinatorNotAvailable;
        else if (request.GroupId.Length == 0) error = KafkaError.InvalidGroupId;
        else if (table.TryFind(request.GroupId, out group))
            error = group.IsDead ? KafkaError.CoordinatorNotAvailable : group.Membership.AdmitCommit(request);
        else if (request.GenerationId >= 0) error = KafkaError.IllegalGeneration;
        else
        {
            group = table.Create(request.GroupId, call, out refusal);
            if (group is null) error = KafkaError.CoordinatorNotAvailable;
        }

        if (error != KafkaError.None) table.Reply(token, GroupResponses.CommitError(request, error), refusal);
        else CommitOffsets(token, group!, request, call.ConfirmedAt);
        if (group is not null) table.DropIfUnused(group);
    }

    private void CommitOffsets(object token, Group group, TxnOffsetCommitRequest request, KafkaOffset? confirmedAt)
    {
        TxnOffsetCommitResponse response = new();
        List<CoordinatorRecord> records = [];
        List<(TopicPartition Partition, CommittedOffset Offset)> commits = [];
        string? refusal = null;
        foreach (TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic topic in request.Topics)
        {
            TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic answered = new() { Name = topic.Name };
            foreach (TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition partition in topic.Partitions)
            {
                TopicPartition at = new(topic.Name, partition.PartitionIndex);
                string metadata = partition.CommittedMetadata ?? "";
                KafkaError error = offsetCommits.CheckCommit(group, at, metadata, commits.Count + group.PendingOffsets.Count, ref refusal);
                answered.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error });
                if (error != KafkaError.None) continue;
                CommittedOffset offset = new(
                    new KafkaOffset(partition.CommittedOffset), new LeaderEpoch(partition.CommittedLeaderEpoch), metadata, table.Now,
                    ExpiresAtMs: -1, TopicId.None);
                commits.Add((at, offset));
                records.Add(GroupRecords.Offset(group.Id, at, offset));
            }

            response.Topics.Add(answered);
        }

        if (records.Count == 0)
        {
            table.Reply(token, response, refusal);
            return;
        }

        CoordinatorTransaction transaction = new(request.ProducerId, request.ProducerEpoch, confirmedAt);
        table.Append(group, records, error =>
        {
            if (error == KafkaError.None)
                foreach ((TopicPartition partition, CommittedOffset offset) in commits)
                    AddPendingOffset(group, transaction, partition, offset);
            else response = GroupResponses.CommitError(request, error);
            table.Reply(token, response, refusal);
        }, transaction);
    }

    private void AddPendingOffset(Group group, CoordinatorTransaction transaction, TopicPartition partition, CommittedOffset offset)
    {
        group.PendingOffsets.Put(transaction.ProducerId, transaction.ProducerEpoch, partition, offset);
        if (!_groupsByProducer.TryGetValue(transaction.ProducerId, out HashSet<string>? groups))
        {
            groups = [];
            _groupsByProducer.Add(transaction.ProducerId, groups);
        }

        groups.Add(group.Id);
    }

    public void LoadPending(string groupId, TopicPartition partition, ReadOnlyMemory<byte>? value, CoordinatorTransaction transaction)
    {
        if (value is not { } bytes) return;
        Group group = table.Groups.GetValueOrDefault(groupId) ?? table.Add(groupId);
        AddPendingOffset(group, transaction, partition, GroupRecords.ReadOffset(bytes));
    }

    /// <summary>Call when a marker is committed: the producer's offsets take effect, or are dropped.</summary>
    public void EndTransaction(long producerId, bool isCommit)
    {
        if (!_groupsByProducer.Remove(producerId, out HashSet<string>? groups)) return;
        foreach (string groupId in groups)
        {
            if (!table.TryFind(groupId, out Group? group) || group.PendingOffsets.RemoveTransaction(producerId) is not { } transaction)
                continue;
            if (isCommit)
            {
                foreach ((TopicPartition partition, CommittedOffset offset) in transaction.Offsets) group.Offsets.Put(partition, offset);
            }

            table.DropIfUnused(group);
        }
    }

    /// <summary>
    /// Writes pending offsets again, after the committed ones: the older part of the log will be deleted, and their
    /// transactions are still open.
    /// </summary>
    public void WritePending()
    {
        foreach (Group group in table.Groups.Values)
        {
            foreach ((long producerId, PendingTransaction transaction) in group.PendingOffsets.ByProducer)
            {
                List<CoordinatorRecord> records =
                    [.. transaction.Offsets.Select(offset => GroupRecords.Offset(group.Id, offset.Key, offset.Value))];
                if (records.Count > 0) table.Append(records, (_, _) => { }, new CoordinatorTransaction(producerId, transaction.Epoch));
            }
        }
    }
}
