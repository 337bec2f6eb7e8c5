using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Deletes groups and offsets: for administrators, with their topic, or when they expire.</summary>
/// <remarks>An offset is in flight while its write is not committed, and pending while its transaction is open.</remarks>
internal sealed class GroupDeletions(GroupTable table, KeptOffsets kept)
{
    public void DeleteGroups(GroupCall call, DeleteGroupsRequest request)
    {
        DeleteGroupsResponse response = new();
        int unfinished = 1; // Counts the running deletions, plus 1 for this loop, so that no reply is sent before the loop ends.
        foreach (string groupId in request.GroupsNames)
        {
            DeleteGroupsResponse.DeletableGroupResult result = new() { GroupId = groupId };
            response.Results.Add(result);
            if (!table.TryFind(groupId, out Group? group) || group.IsDead)
                result.ErrorCode = (short)KafkaError.GroupIdNotFound;
            else if (group.PendingOffsets.Count > 0) result.ErrorCode = (short)KafkaError.NonEmptyGroup;
            else if (group.Membership.AdmitIfEmpty() is not KafkaError.None and var refusal) result.ErrorCode = (short)refusal;
            else
            {
                unfinished++;

                // A share group must first delete its state at the partitions' leaders. Other groups call back at once.
                group.Membership.Leave(error =>
                {
                    if (error != KafkaError.None || group.IsDead) Finish(result, error);
                    else Delete(group, failure => Finish(result, failure));
                });
            }
        }

        Finish(result: null, KafkaError.None); // The loop has ended.

        void Finish(DeleteGroupsResponse.DeletableGroupResult? result, KafkaError error)
        {
            if (result is not null) result.ErrorCode = (short)error;
            unfinished--;
            if (unfinished == 0) table.Reply(call.Token, response);
        }
    }

    /// <summary>
    /// Deletes an empty group and its offsets, in the log first. Until that is committed, the group is Dead and clients get
    /// an error that they retry.
    /// </summary>
    private void Delete(Group group, Action<KafkaError> settled)
    {
        group.Membership.Unload();
        group.IsDead = true;
        AppendTombstones(group, group.Offsets.Partitions(), group.Membership.Tombstones(), error =>
        {
            settled(error);
            if (error == KafkaError.None) table.Remove(group);
            else group.IsDead = false;
        });
    }

    public void DeleteOffsets(GroupCall call, OffsetDeleteRequest request)
    {
        object token = call.Token;
        table.TryFind(request.GroupId, out Group? group);
        KafkaError error;
        if (request.GroupId.Length == 0) error = KafkaError.InvalidGroupId;
        else if (group is null || group.IsDead) error = KafkaError.GroupIdNotFound;
        else error = group.Membership.AdmitOffsetDeletion();
        if (error != KafkaError.None)
        {
            table.Reply(token, new OffsetDeleteResponse { ErrorCode = (short)error });
            return;
        }

        OffsetDeleteResponse response = new();
        List<TopicPartition> toDelete = new();
        foreach (OffsetDeleteRequest.OffsetDeleteRequestTopic topic in request.Topics)
        {
            KafkaError refused = group!.Membership.IsSubscribedTo(topic.Name) ? KafkaError.GroupSubscribedToTopic : KafkaError.None;
            OffsetDeleteResponse.OffsetDeleteResponseTopic answered = new() { Name = topic.Name };
            foreach (OffsetDeleteRequest.OffsetDeleteRequestPartition partition in topic.Partitions)
            {
                answered.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)refused });
                TopicPartition key = new(topic.Name, partition.PartitionIndex);
                bool hasOffset = group!.Offsets.TryGet(key, out _) || group.Offsets.IsInFlight(key) || group.PendingOffsets.Holds(key);
                if (refused == KafkaError.None && hasOffset) toDelete.Add(key);
            }

            response.Topics.Add(answered);
        }

        group!.AwaitsSweep |= toDelete.Count > 0;
        if (toDelete.Count == 0) table.Reply(token, response);
        else
            AppendTombstones(group, toDelete, trailing: [], failure =>
                table.Reply(token, failure == KafkaError.None ? response : new OffsetDeleteResponse { ErrorCode = (short)failure }));
    }

    public void DeleteTopicOffsets(string topic, TopicId topicId)
    {
        foreach (Group group in table.Groups.Values)
        {
            if (group.IsDead) continue;
            List<TopicPartition> toDelete = new();
            if (group.Offsets.TryGetTopic(topic, out Dictionary<int, CommittedOffset>? offsets))
            {
                foreach ((int partition, CommittedOffset offset) in offsets)
                {
                    TopicPartition key = new(topic, partition);
                    if (!offset.IsOfOtherTopic(topicId) && !group.Offsets.IsInFlight(key)) toDelete.Add(key);
                }
            }

            toDelete.AddRange(group.Offsets.InFlight.Where(partition => partition.Topic == topic));
            toDelete.AddRange(group.PendingOffsets.PartitionsOf(topic).Where(partition => !toDelete.Contains(partition)));
            kept.Keep(group, toDelete, topicId);
            if (toDelete.Count > 0) AppendTombstones(group, toDelete, trailing: [], _ => { });
        }
    }

    /// <summary>
    /// Deletes loaded offsets of topics that no longer exist. Keeps offsets that were committed since loading: their topic may be too new
    /// to be known.
    /// </summary>
    public void DeleteOffsetsWithoutTopic(Func<string, TopicId, bool> exists)
    {
        foreach (Group group in table.Groups.Values)
        {
            if (group.IsDead) continue;
            List<TopicPartition> toDelete = [];
            foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in group.Offsets.ByTopic)
            {
                if (KeptOffsets.IsKept(topic)) continue;
                foreach ((int partition, CommittedOffset offset) in offsets)
                {
                    TopicPartition key = new(topic, partition);
                    bool isNew = offset.CommittedAtMs >= table.LoadedAt || group.Offsets.IsInFlight(key) || group.PendingOffsets.Holds(key);
                    if (!isNew && !exists(topic, offset.TopicId)) toDelete.Add(key);
                }
            }

            kept.Keep(group, toDelete, TopicId.None);
            if (toDelete.Count > 0) AppendTombstones(group, toDelete, trailing: [], _ => { });
        }
    }

    /// <summary>Deletes expired offsets, and empty groups without offsets.</summary>
    public void Sweep()
    {
        table.Timers.Set(GroupTimerKey.Sweep, table.Now + Math.Max(table.Limits.OffsetsRetentionCheckMs, 1));
        foreach (Group group in table.Groups.Values)
        {
            if (table.WritesAreFull) return;
            if (group.IsDead) continue;
            List<TopicPartition> expired = ExpiredOffsetsOf(group);
            bool isUnused = group.Membership is { IsEmpty: true, Expires: true };
            bool mayDelete =
                isUnused && group.WritesInFlight == 0 && group.PendingOffsets.Count == 0 && expired.Count == group.Offsets.Count;
            if (mayDelete) Delete(group, _ => { });
            else if (expired.Count > 0) AppendTombstones(group, expired, trailing: [], _ => { });
        }
    }

    private List<TopicPartition> ExpiredOffsetsOf(Group group)
    {
        List<TopicPartition> expired = [];
        long nowMs = Math.Min(table.Now, table.ExpiryLimit()); // The limit keeps a clock that is ahead from expiring offsets.
        foreach ((string topic, Dictionary<int, CommittedOffset> offsets) in group.Offsets.ByTopic)
        {
            bool isKept = KeptOffsets.IsKept(topic);
            if (!isKept && group.Membership.IsSubscribedTo(topic)) continue;
            foreach ((int partition, CommittedOffset offset) in offsets)
            {
                long? expiresAt = isKept ? offset.CommittedAtMs + table.Limits.DeletedOffsetsRetentionMs : ExpiryOf(group, offset);
                TopicPartition key = new(topic, partition);
                if (expiresAt <= nowMs && !group.Offsets.IsInFlight(key) && !group.PendingOffsets.Holds(key)) expired.Add(key);
            }
        }

        return expired;
    }

    /// <summary>Null while the group uses the offset.</summary>
    private long? ExpiryOf(Group group, CommittedOffset offset)
    {
        if (group.Membership.UnusedSinceMs(offset) is not { } since) return null;
        return offset.ExpiresAtMs >= 0 ? offset.ExpiresAtMs : Math.Max(since, group.TypeChangedAtMs) + table.Limits.OffsetsRetentionMs;
    }

    /// <summary>
    /// Deletes offsets, in the log first, in writes of limited size. The last write also contains <paramref name="trailing"/>. When all are
    /// committed or failed, <paramref name="settled"/> runs with the first error, if any.
    /// </summary>
    private void AppendTombstones(
        Group group, IReadOnlyCollection<TopicPartition> partitions, IEnumerable<CoordinatorRecord> trailing, Action<KafkaError> settled)
    {
        KafkaError firstError = KafkaError.None;
        List<CoordinatorRecord> records = new();
        List<TopicPartition> removed = new();
        int bytes = 0;
        foreach (TopicPartition partition in partitions)
        {
            CoordinatorRecord tombstone = GroupRecords.OffsetTombstone(group.Id, partition);
            records.Add(tombstone);
            removed.Add(partition);
            bytes += tombstone.Length;
            if (bytes < GroupTable.LargeBytes) continue;
            Flush(isLast: false);
            records = [];
            removed = [];
            bytes = 0;
        }

        records.AddRange(trailing);
        Flush(isLast: true);

        void Flush(bool isLast)
        {
            List<TopicPartition> removedByThisWrite = removed;
            void OnWriteSettled(KafkaError error)
            {
                if (firstError == KafkaError.None) firstError = error;
                if (error == KafkaError.None)
                {
                    foreach (TopicPartition partition in removedByThisWrite)
                    {
                        group.PendingOffsets.Remove(partition);
                        group.Offsets.Remove(partition);
                    }
                }

                if (isLast) settled(firstError);
            }

            if (records.Count > 0) table.Append(group, records, OnWriteSettled);
            else table.After(group.LastWrite, OnWriteSettled);
        }
    }
}
