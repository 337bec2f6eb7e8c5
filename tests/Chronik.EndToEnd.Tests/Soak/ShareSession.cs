using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>A share group's member with a session for partition 0 of a topic. Errors throw a <see cref="RetryException"/>.</summary>
internal sealed class ShareSession(Connection leader, string group, Guid topicId) : IDisposable
{
    private const string Member = "worker";
    private const short Version = 1;
    private const sbyte Accept = 1;
    private const sbyte Reject = 3;

    private int _epoch;

    public static async Task<ShareSession> OpenAsync(ClusterClient client, string group, string topic)
    {
        Address address = (await client.CoordinatorAsync(group))?.Address ?? throw new RetryException($"{group} has no coordinator");
        using Connection coordinator = await Connection.OpenAsync(address);
        ShareGroupHeartbeatRequest join = new() { GroupId = group, MemberId = Member, SubscribedTopicNames = [topic] };
        Require((await coordinator.CallAsync(join, Version)).ErrorCode);
        Guid topicId = (await client.MetadataAsync(topic)).Topics[0].TopicId;
        return new ShareSession(await Connection.OpenAsync((await client.LeaderAsync(topic, 0)).Address), group, topicId);
    }

    /// <summary>Returns the offsets of the acquired records.</summary>
    public async Task<List<long>> FetchAsync()
    {
        ShareFetchRequest request = new()
        {
            GroupId = group,
            MemberId = Member,
            ShareSessionEpoch = _epoch++,
            MaxWaitMs = 500,
            MinBytes = 1,
            MaxRecords = 100,
            BatchSize = 100,
            Topics = [new() { TopicId = topicId, Partitions = [new()] }],
        };
        ShareFetchResponse answer = await leader.CallAsync(request, Version);
        Require(answer.ErrorCode);
        if (answer.Responses is not [{ Partitions: [var partition] }]) return [];
        Require(partition.ErrorCode);
        return [.. partition.AcquiredRecords.SelectMany(range => Enumerable.Sequence(range.FirstOffset, range.LastOffset, 1)).Order()];
    }

    public async Task AcknowledgeAsync(List<long> offsets, Func<long, bool> rejects)
    {
        ShareAcknowledgeRequest.AcknowledgePartition partition = new();
        foreach (long offset in offsets)
        {
            partition.AcknowledgementBatches.Add(
                new() { FirstOffset = offset, LastOffset = offset, AcknowledgeTypes = [rejects(offset) ? Reject : Accept] });
        }

        ShareAcknowledgeRequest request = new() { GroupId = group, MemberId = Member, ShareSessionEpoch = _epoch++ };
        request.Topics.Add(new() { TopicId = topicId, Partitions = [partition] });
        ShareAcknowledgeResponse answer = await leader.CallAsync(request, Version);
        Require(answer.ErrorCode);
        Require(answer.Responses[0].Partitions[0].ErrorCode);
    }

    public void Dispose() => leader.Dispose();

    private static void Require(short error)
    {
        if (error != 0) throw new RetryException($"{(KafkaError)error}");
    }
}
