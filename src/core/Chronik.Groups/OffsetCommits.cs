using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>OffsetCommit: readers see an offset only after its record is committed.</summary>
internal sealed class OffsetCommits(GroupTable table)
{
    /// <summary>Since this version, OffsetCommit has an error for unknown groups (KIP-848).</summary>
    private const short GroupIdNotFoundSince = 9;

    /// <summary>Clients write numbers into the metadata of an offset. A full account does not stop them when these grow.</summary>
    private const int MetadataSlackBytes = 128;

    public void CommitOffsets(GroupCall call, OffsetCommitRequest request)
    {
        object token = call.Token;
        if (table.WritesAreFull)
        {
            table.Reply(token, GroupResponses.CommitError(request, KafkaError.CoordinatorNotAvailable), table.WhyWritesAreFull);
            return;
        }

        if (!table.TryFind(request.GroupId, out Group? group))
        {
            if (request.GenerationIdOrMemberEpoch >= 0)
            {
                KafkaError unknown = call.Version >= GroupIdNotFoundSince ? KafkaError.GroupIdNotFound : KafkaError.IllegalGeneration;
                table.Reply(token, GroupResponses.CommitError(request, unknown));
                return;
            }

            // This client uses the group only for offsets: an administrator, or a consumer that assigns its own partitions.
            group = table.Create(request.GroupId, call, out string? refusal);
            if (group is null)
            {
                table.Reply(token, GroupResponses.CommitError(request, KafkaError.CoordinatorNotAvailable), refusal);
                return;
            }
        }

        KafkaError error = group.IsDead ? KafkaError.CoordinatorNotAvailable : group.Membership.AdmitCommit(request, call.Version);
        if (error != KafkaError.None) table.Reply(token, GroupResponses.CommitError(request, error));
        else CommitOffsets(token, group, request);
        table.DropIfUnused(group);
    }

    private void CommitOffsets(object token, Group group, OffsetCommitRequest request)
    {
        long expiresAt = request.RetentionTimeMs < 0 ? -1 : table.Now + request.RetentionTimeMs;
        OffsetCommitResponse response = new();
        List<CoordinatorRecord> records = new();
        List<(TopicPartition Partition, CommittedOffset Offset)> commits = [];
        string? refusal = null;
        foreach (OffsetCommitRequest.OffsetCommitRequestTopic topic in request.Topics)
        {
            OffsetCommitResponse.OffsetCommitResponseTopic answered = new() { Name = topic.Name, TopicId = topic.TopicId };
            foreach (OffsetCommitRequest.OffsetCommitRequestPartition partition in topic.Partitions)
            {
                TopicPartition at = new(topic.Name, partition.PartitionIndex);
                string metadata = partition.CommittedMetadata ?? "";
                KafkaError error = CheckCommit(group, at, metadata, commits.Count, ref refusal);
                answered.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error });
                if (error != KafkaError.None) continue;
                CommittedOffset offset = new(
                    new KafkaOffset(partition.CommittedOffset), new LeaderEpoch(partition.CommittedLeaderEpoch), metadata, table.Now,
                    expiresAt, new TopicId(topic.TopicId));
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

        foreach ((TopicPartition partition, _) in commits) group.Offsets.AddInFlight(partition);
        table.Append(group, records, error =>
        {
            foreach ((TopicPartition partition, CommittedOffset offset) in commits)
            {
                group.Offsets.RemoveInFlight(partition);
                if (error != KafkaError.None) continue;

                // Drops the partition's offsets in open transactions. This offset is later in the log, so it wins even if they commit.
                group.PendingOffsets.Remove(partition);
                group.Offsets.Put(partition, offset);
            }

            // The response was made for success; set the error in all partitions that were written.
            if (error != KafkaError.None) Fail(response, error);
            table.Reply(token, response, refusal);
        });
    }

    /// <summary>
    /// Checks one offset against the limits. <c>commitsBefore</c> is the number of accepted offsets that the table does not count yet. A
    /// partition that has an offset already needs no further room.
    /// </summary>
    public KafkaError CheckCommit(Group group, TopicPartition partition, string metadata, int commitsBefore, ref string? refusal)
    {
        if (metadata.Length > table.Limits.OffsetMetadataMax)
        {
            refusal = $"the metadata of {partition} in group {group.Id} exceeds offset.metadata.max.bytes = "
                + $"{table.Limits.OffsetMetadataMax}";
            return KafkaError.OffsetMetadataTooLarge;
        }

        string? whyNot;
        long bytes = GroupOffsets.BytesOf(metadata);
        if (group.Offsets.TryGet(partition, out CommittedOffset known))
            whyNot = table.Memory.WhyNoRoom(group.Owner, bytes - GroupOffsets.BytesOf(known.Metadata) - MetadataSlackBytes);
        else if (table.OffsetCount + commitsBefore >= table.Limits.OffsetsMax)
            whyNot = $"the coordinator holds groups.max-offsets = {table.Limits.OffsetsMax} offsets";
        else whyNot = table.Memory.WhyNoRoom(group.Owner, bytes * (commitsBefore + 1));
        if (whyNot is null) return KafkaError.None;
        refusal = whyNot;
        return KafkaError.CoordinatorNotAvailable;
    }

    private static void Fail(OffsetCommitResponse response, KafkaError error)
    {
        foreach (OffsetCommitResponse.OffsetCommitResponseTopic topic in response.Topics)
        {
            foreach (OffsetCommitResponse.OffsetCommitResponsePartition partition in topic.Partitions)
            {
                if (partition.ErrorCode == (short)KafkaError.None) partition.ErrorCode = (short)error;
            }
        }
    }
}
