using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Serves OffsetFetch. A request for stable offsets waits for the group's writes in flight. It gets an error for each partition with a
/// pending offset, that is, one in an open transaction.
/// </summary>
internal sealed class OffsetFetches(GroupTable table)
{
    private const short ManyGroupsSince = 8;
    private const long NoWrite = 0; // Writes are numbered from 1.

    public void FetchOffsets(GroupCall call, OffsetFetchRequest request)
    {
        // Stable offsets include those that are on their way to the log (KIP-447).
        long lastWrite = request.RequireStable ? LastWriteOf(request, call.Version) : NoWrite;
        // Without the offsets of a topic that has just been restored, a consumer would skip its records.
        lastWrite = Math.Max(lastWrite, table.LastUndoWrite);
        table.After(lastWrite, _ => table.Reply(call.Token, call.Version < ManyGroupsSince ? FetchOne(request) : FetchMany(request)));
    }

    private long LastWriteOf(OffsetFetchRequest request, short version)
    {
        long last = NoWrite;
        IEnumerable<string> groupIds = version < ManyGroupsSince ? [request.GroupId] : request.Groups.Select(group => group.GroupId);
        foreach (string groupId in groupIds)
        {
            if (!table.TryFind(groupId, out Group? group) || group.WritesInFlight == 0) continue;
            if (group.LastWrite > last) last = group.LastWrite;
        }

        return last;
    }

    private OffsetFetchResponse FetchOne(OffsetFetchRequest request)
    {
        OffsetFetchResponse response = new();
        GroupOffsets? offsets = ReadableOffsets(request.GroupId);
        PendingOffsets? pending = request.RequireStable ? PendingOf(request.GroupId) : null;
        IEnumerable<RequestedTopic>? named = request.Topics?.Select(
            topic => new RequestedTopic(topic.Name, Guid.Empty, topic.PartitionIndexes));
        foreach ((string topic, Guid _, IEnumerable<int> partitions) in TopicsToFetch(offsets, named))
        {
            OffsetFetchResponse.OffsetFetchResponseTopic answered = new() { Name = topic };
            foreach (int partition in partitions)
            {
                (long offset, int epoch, string metadata, KafkaError error) = Answer(offsets, pending, topic, Guid.Empty, partition);
                answered.Partitions.Add(new()
                {
                    PartitionIndex = partition,
                    CommittedOffset = offset,
                    CommittedLeaderEpoch = epoch,
                    Metadata = metadata,
                    ErrorCode = (short)error,
                });
            }

            response.Topics.Add(answered);
        }

        return response;
    }

    private OffsetFetchResponse FetchMany(OffsetFetchRequest request)
    {
        OffsetFetchResponse response = new();
        foreach (OffsetFetchRequest.OffsetFetchRequestGroup group in request.Groups)
        {
            OffsetFetchResponse.OffsetFetchResponseGroup answeredGroup = new() { GroupId = group.GroupId };
            response.Groups.Add(answeredGroup);
            if (table.TryFind(group.GroupId, out Membership? membership))
                answeredGroup.ErrorCode = (short)membership.AdmitFetch(group.MemberId, group.MemberEpoch);
            if (answeredGroup.ErrorCode != (short)KafkaError.None) continue;
            GroupOffsets? offsets = ReadableOffsets(group.GroupId);
            PendingOffsets? pending = request.RequireStable ? PendingOf(group.GroupId) : null;
            IEnumerable<RequestedTopic>? named = group.Topics?.Select(
                topic => new RequestedTopic(topic.Name, topic.TopicId, topic.PartitionIndexes));
            foreach ((string topic, Guid id, IEnumerable<int> partitions) in TopicsToFetch(offsets, named))
            {
                OffsetFetchResponse.OffsetFetchResponseTopics answered = new() { Name = topic, TopicId = id };
                foreach (int partition in partitions)
                {
                    (long offset, int epoch, string metadata, KafkaError error) = Answer(offsets, pending, topic, id, partition);
                    answered.Partitions.Add(new()
                    {
                        PartitionIndex = partition,
                        CommittedOffset = offset,
                        CommittedLeaderEpoch = epoch,
                        Metadata = metadata,
                        ErrorCode = (short)error,
                    });
                }

                answeredGroup.Topics.Add(answered);
            }
        }

        return response;
    }

    /// <summary>An unknown or deleted group has no offsets, which is not an error.</summary>
    private GroupOffsets? ReadableOffsets(string groupId) =>
        table.TryFind(groupId, out Group? group) && !group.IsDead ? group.Offsets : null;

    /// <summary>The partitions in the request, or all partitions with an offset when the request names none.</summary>
    private static IEnumerable<RequestedTopic> TopicsToFetch(GroupOffsets? offsets, IEnumerable<RequestedTopic>? named)
    {
        if (named is not null) return named;
        if (offsets is null) return [];
        return offsets.ByTopic.Where(topic => !KeptOffsets.IsKept(topic.Key)).Select(topic =>
        {
            (string name, Dictionary<int, CommittedOffset> byPartition) = topic;
            return new RequestedTopic(name, byPartition.Values.First().TopicId.Value, byPartition.Keys);
        });
    }

    /// <summary>Returns UNSTABLE_OFFSET_COMMIT when an open transaction may still replace the offset.</summary>
    private static FetchedOffset Answer(GroupOffsets? offsets, PendingOffsets? pending, string topic, Guid topicId, int partition)
    {
        bool isUnstable = pending is not null && pending.Holds(new TopicPartition(topic, partition));
        if (isUnstable) return FetchedOffset.None with { Error = KafkaError.UnstableOffsetCommit };
        return Read(offsets, topic, topicId, partition) is { } found
            ? new FetchedOffset(found.Offset.Value, found.LeaderEpoch.Value, found.Metadata, KafkaError.None)
            : FetchedOffset.None;
    }

    /// <summary>Ignores an offset of another topic with the same name.</summary>
    private static CommittedOffset? Read(GroupOffsets? offsets, string topic, Guid topicId, int partition)
    {
        if (offsets is null || KeptOffsets.IsKept(topic)) return null;
        if (!offsets.TryGet(new TopicPartition(topic, partition), out CommittedOffset offset)) return null;
        return offset.IsOfOtherTopic(new TopicId(topicId)) ? null : offset;
    }

    private PendingOffsets? PendingOf(string groupId) => table.TryFind(groupId, out Group? group) ? group.PendingOffsets : null;

    private readonly record struct RequestedTopic(string Name, Guid Id, IEnumerable<int> Partitions);

    private readonly record struct FetchedOffset(long Offset, int Epoch, string Metadata, KafkaError Error)
    {
        public static FetchedOffset None => new(Offset: -1, Epoch: -1, Metadata: "", KafkaError.None);
    }
}
