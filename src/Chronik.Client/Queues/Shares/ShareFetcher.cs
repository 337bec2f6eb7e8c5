using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Why a partition has refused the answers of a request.</summary>
internal readonly record struct AnswerError(KafkaError Error, string? Message);

/// <summary>A member's share session with one leader. It ends with the connection. Handles one call at a time.</summary>
internal sealed class ShareFetcher(ClientConnection leader, ShareGroupMember member, Guid topicId)
{
    private const short Version = 2;
    private const int FinalEpoch = -1;
    private const sbyte RecordLimitMode = 1; // Otherwise the leader locks whole batches.

    private int _epoch;
    private int[] _partitions = [];

    /// <summary>True after the first fetch. Only an open session takes answers.</summary>
    public bool IsOpen => _epoch > 0;

    /// <summary>True if the leader keeps locks for its successor, and takes returns (<see cref="JobAnswer.Return"/>).</summary>
    public bool KeepsLocks { get; private set; }

    /// <summary>How long a lock lasts, as the leader last said.</summary>
    public TimeSpan LockTime { get; private set; }

    /// <summary>Sends answers, but no renewals, and acquires records. Their bytes are valid until the next call.</summary>
    /// <exception cref="ClientException">The session has ended.</exception>
    public async Task<ShareFetchResponse> FetchAsync(int[] partitions, int maxRecords, int maxWaitMs, IEnumerable<ShareAnswer> answers)
    {
        if (!await leader.ServesAsync(ApiKey.ShareFetch, Version))
            throw new ClientException($"{leader.Address} is too old for the group {member.Group}: it cannot renew locks (Kafka 4.2)");
        ILookup<int, ShareAnswer> byPartition = ShareAnswer.Join(answers);
        int[] answered = [.. byPartition.Select(group => group.Key)]; // An answer adds its partition to the session.
        ShareFetchRequest request = new()
        {
            GroupId = member.Group,
            MemberId = member.Id,
            ShareSessionEpoch = NextEpoch(),
            MaxWaitMs = maxWaitMs,
            MinBytes = 1,
            MaxBytes = 1 << 20,
            MaxRecords = maxRecords,
            BatchSize = maxRecords,
            ShareAcquireMode = RecordLimitMode,
            KeepsLocks = true,
            Topics = [new() { TopicId = topicId }],
            ForgottenTopicsData = [new() { TopicId = topicId, Partitions = [.. _partitions.Concat(answered).Except(partitions)] }],
        };
        foreach (int index in partitions.Except(_partitions).Union(answered))
        {
            ShareFetchRequest.FetchPartition partition = new() { PartitionIndex = index };
            request.Topics[0].Partitions.Add(partition);
            foreach (ShareAnswer one in byPartition[index])
            {
                partition.AcknowledgementBatches.Add(new()
                {
                    FirstOffset = one.Offset,
                    LastOffset = one.LastOffset,
                    AcknowledgeTypes = [one.KafkaType],
                    DeliveryCount = one.Delivery,
                    IsReturn = one.Type == JobAnswer.Return,
                    Exception = one.Exception,
                });
            }
        }

        _partitions = partitions;
        ShareFetchResponse answer = await leader.AskAsync(request, Version);
        Refusal.ThrowIfError(member.Group, answer.ErrorCode, answer.ErrorMessage);
        KeepsLocks = answer.KeepsLocks;
        NoteLockTime(answer.AcquisitionLockTimeoutMs);
        return answer;
    }

    /// <summary>Returns the partitions that have refused their answers.</summary>
    /// <exception cref="ClientException">The session has ended.</exception>
    public async Task<Dictionary<int, AnswerError>> AcknowledgeAsync(IReadOnlyCollection<ShareAnswer> answers)
    {
        ShareAcknowledgeRequest.AcknowledgeTopic topic = new() { TopicId = topicId };
        foreach (IGrouping<int, ShareAnswer> group in ShareAnswer.Join(answers))
        {
            ShareAcknowledgeRequest.AcknowledgePartition partition = new() { PartitionIndex = group.Key };
            topic.Partitions.Add(partition);
            foreach (ShareAnswer one in group)
            {
                partition.AcknowledgementBatches.Add(new()
                {
                    FirstOffset = one.Offset,
                    LastOffset = one.LastOffset,
                    AcknowledgeTypes = [one.KafkaType],
                    DeliveryCount = one.Delivery,
                    IsReturn = one.Type == JobAnswer.Return,
                    Exception = one.Exception,
                });
            }
        }

        ShareAcknowledgeRequest request =
            new() { GroupId = member.Group, MemberId = member.Id, ShareSessionEpoch = NextEpoch(), Topics = [topic] };
        request.IsRenewAck = answers.Any(one => one.Type == JobAnswer.Renew);
        ShareAcknowledgeResponse answer = await leader.AskAsync(request, Version);
        Refusal.ThrowIfError(member.Group, answer.ErrorCode, answer.ErrorMessage);
        NoteLockTime(answer.AcquisitionLockTimeoutMs);
        return answer.Responses.SelectMany(one => one.Partitions).Where(one => one.ErrorCode != 0)
            .ToDictionary(one => one.PartitionIndex, one => new AnswerError(Refusal.OfLeader(one.ErrorCode), one.ErrorMessage));
    }

    /// <summary>Ends the session, which frees its remaining records.</summary>
    public Task CloseAsync() => leader.AskAsync(
        new ShareAcknowledgeRequest { GroupId = member.Group, MemberId = member.Id, ShareSessionEpoch = FinalEpoch }, Version);

    private void NoteLockTime(int ms)
    {
        if (ms > 0) LockTime = TimeSpan.FromMilliseconds(ms);
    }

    private int NextEpoch()
    {
        int epoch = _epoch;
        _epoch = epoch == int.MaxValue ? 1 : epoch + 1;
        return epoch;
    }
}
