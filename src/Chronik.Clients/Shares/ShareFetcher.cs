using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>Kafka's types of acknowledgement.</summary>
internal enum JobAnswer : sbyte
{
    Gap,
    Accept,
    Release,
    Reject,
    Renew,
}

internal readonly record struct ShareAnswer(int Partition, long Offset, JobAnswer Type);

/// <summary>A member's share session with one leader. It ends with the connection. Handles one call at a time.</summary>
internal sealed class ShareFetcher(ClientConnection leader, ShareGroupMember member, Guid topicId)
{
    private const short Version = 2;
    private const int FinalEpoch = -1;
    private const sbyte RecordLimitMode = 1; // Otherwise the leader locks whole batches.

    private int _epoch;
    private int[] _partitions = [];

    /// <summary>Acquires records. Their bytes are valid until the next call.</summary>
    /// <exception cref="ClientException">The session has ended.</exception>
    public async Task<ShareFetchResponse> FetchAsync(int[] partitions, int maxRecords, int maxWaitMs)
    {
        if (!await leader.ServesAsync(ApiKey.ShareFetch, Version))
            throw new ClientException($"{leader.Address} is too old for the group {member.Group}: it cannot renew locks (Kafka 4.2)");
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
            Topics = [new() { TopicId = topicId }],
            ForgottenTopicsData = [new() { TopicId = topicId, Partitions = [.. _partitions.Except(partitions)] }],
        };
        foreach (int added in partitions.Except(_partitions)) request.Topics[0].Partitions.Add(new() { PartitionIndex = added });
        _partitions = partitions;
        ShareFetchResponse answer = await leader.AskAsync(request, Version);
        Refusal.ThrowIfError(member.Group, answer.ErrorCode, answer.ErrorMessage);
        return answer;
    }

    /// <summary>Returns the partitions that have refused their answers.</summary>
    /// <exception cref="ClientException">The session has ended.</exception>
    public async Task<Dictionary<int, KafkaError>> AcknowledgeAsync(IReadOnlyCollection<ShareAnswer> answers)
    {
        ShareAcknowledgeRequest.AcknowledgeTopic topic = new() { TopicId = topicId };
        foreach (IGrouping<int, ShareAnswer> group in answers.OrderBy(one => one.Offset).GroupBy(one => one.Partition))
        {
            ShareAcknowledgeRequest.AcknowledgePartition partition = new() { PartitionIndex = group.Key };
            foreach ((_, long offset, JobAnswer type) in group)
                partition.AcknowledgementBatches.Add(new() { FirstOffset = offset, LastOffset = offset, AcknowledgeTypes = [(sbyte)type] });
            topic.Partitions.Add(partition);
        }

        ShareAcknowledgeRequest request =
            new() { GroupId = member.Group, MemberId = member.Id, ShareSessionEpoch = NextEpoch(), Topics = [topic] };
        request.IsRenewAck = answers.Any(one => one.Type == JobAnswer.Renew);
        ShareAcknowledgeResponse answer = await leader.AskAsync(request, Version);
        Refusal.ThrowIfError(member.Group, answer.ErrorCode, answer.ErrorMessage);
        return answer.Responses.SelectMany(one => one.Partitions)
            .Where(one => one.ErrorCode != 0).ToDictionary(one => one.PartitionIndex, one => (KafkaError)one.ErrorCode);
    }

    /// <summary>Ends the session, which frees its remaining records.</summary>
    public Task CloseAsync() => leader.AskAsync(
        new ShareAcknowledgeRequest { GroupId = member.Group, MemberId = member.Id, ShareSessionEpoch = FinalEpoch }, Version);

    private int NextEpoch()
    {
        int epoch = _epoch;
        _epoch = epoch == int.MaxValue ? 1 : epoch + 1;
        return epoch;
    }
}
