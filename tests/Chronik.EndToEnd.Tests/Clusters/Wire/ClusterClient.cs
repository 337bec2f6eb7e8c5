using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Clusters.Wire;

/// <summary>
/// A client that asks any broker that answers. It remembers nothing between calls, so that every call sees the brokers' latest answers.
/// Thread-safe.
/// </summary>
internal sealed class ClusterClient(IReadOnlyList<Address> bootstrap)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // Longer than the broker's own timeout, so that the broker can report it; short, because a suspended broker never answers.
    private static readonly TimeSpan AdminTimeout = TimeSpan.FromSeconds(8);
    private const int AdminTimeoutMs = 5_000;

    private int _preferred;

    /// <summary>Asks the brokers in turn until one answers or the time is over.</summary>
    public async Task<TResponse> AskAnyAsync<TResponse>(
        IRequestMessage<TResponse> request, short version, TimeSpan? timeout = null)
        where TResponse : IResponseMessage
    {
        long start = Environment.TickCount64;
        for (int at = Volatile.Read(ref _preferred); ; at = (at + 1) % bootstrap.Count)
        {
            try
            {
                using Connection connection = await Connection.OpenAsync(bootstrap[at]);
                TResponse response = await connection.CallAsync(request, version, timeout);
                Volatile.Write(ref _preferred, at);
                return response;
            }
            catch (RetryException) when (Environment.TickCount64 - start < Eventually.Timeout.TotalMilliseconds)
            {
                await Task.Delay(Pause);
            }
        }
    }

    /// <summary>Prefers the next broker from now on, because the current one lacks information.</summary>
    public void TryAnother() => Volatile.Write(ref _preferred, (Volatile.Read(ref _preferred) + 1) % bootstrap.Count);

    public Task<MetadataResponse> MetadataAsync(params string[] topics) => AskAnyAsync(
        new MetadataRequest
        {
            Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
            AllowAutoTopicCreation = false,
        },
        12);

    /// <summary>A partition's leader, from one broker's metadata.</summary>
    public async Task<(NodeId Leader, Address Address)> LeaderAsync(string topic, int partition)
    {
        MetadataResponse response = await MetadataAsync(topic);
        MetadataResponse.MetadataResponseTopic answer = response.Topics[0];
        if (answer.ErrorCode != 0) throw new RetryException($"{topic}: {(KafkaError)answer.ErrorCode}");
        MetadataResponse.MetadataResponsePartition? found = answer.Partitions.Find(one => one.PartitionIndex == partition);
        MetadataResponse.MetadataResponseBroker? broker = response.Brokers.Find(one => one.NodeId == found?.LeaderId);
        if (found is not null && broker is not null) return (new NodeId(broker.NodeId), new Address(broker.Host, broker.Port));
        TryAnother();
        throw new RetryException($"{topic}-{partition} has no leader");
    }

    /// <summary>The leader of every partition of a topic; waits until each has one.</summary>
    public async Task<IReadOnlyList<NodeId>> LeadersAsync(string topic)
    {
        NodeId[] leaders = [];
        await Eventually.TrueAsync(async () =>
        {
            MetadataResponse.MetadataResponseTopic answer = (await MetadataAsync(topic)).Topics[0];
            leaders = [.. answer.Partitions.OrderBy(one => one.PartitionIndex).Select(one => new NodeId(one.LeaderId))];
            return answer.ErrorCode == 0 && leaders.Length > 0 && leaders.All(leader => leader.IsSome);
        }, $"every partition of {topic} has a leader");
        return leaders;
    }

    public async Task<NodeId> ControllerAsync()
    {
        DescribeQuorumRequest request = new()
        {
            Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }],
        };
        int controller = -1;
        await Eventually.TrueAsync(async () =>
        {
            DescribeQuorumResponse answer = await AskAnyAsync(request, 0, timeout: AdminTimeout);
            if (answer.ErrorCode != 0) return false;
            controller = answer.Topics[0].Partitions[0].LeaderId;
            return true;
        }, "there is a controller");
        return new NodeId(controller);
    }

    /// <summary>A group's coordinator; null when unknown.</summary>
    public async Task<(NodeId Node, Address Address)?> CoordinatorAsync(string group)
    {
        FindCoordinatorResponse answer = await AskAnyAsync(new FindCoordinatorRequest { Key = group }, 3, timeout: AdminTimeout);
        if (answer.ErrorCode == 0) return (new NodeId(answer.NodeId), new Address(answer.Host, answer.Port));
        TryAnother();
        return null;
    }

    /// <summary>Creates a topic, and retries until it exists.</summary>
    public async Task CreateTopicAsync(string name, int partitions, short replicas, params (string Key, string Value)[] configs)
    {
        CreateTopicsRequest request = new()
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitions,
                    ReplicationFactor = replicas,
                    Configs =
                    [
                        .. configs.Select(
                            config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Key, Value = config.Value }),
                    ],
                },
            ],
            TimeoutMs = AdminTimeoutMs,
        };
        await Eventually.TrueAsync(async () =>
        {
            CreateTopicsResponse answer = await AskAnyAsync(request, 7, timeout: AdminTimeout);
            CreateTopicsResponse.CreatableTopicResult result = answer.Topics[0];
            KafkaError error = (KafkaError)result.ErrorCode;
            if (error is KafkaError.None or KafkaError.TopicAlreadyExists) return true;
            if (!Errors.IsRetriable(error)) throw new InvalidOperationException($"{name}: {error} {result.ErrorMessage}");
            TryAnother();
            return false;
        }, $"{name} is created");
    }

    /// <summary>Deletes a topic, and retries until it is gone.</summary>
    public Task DeleteTopicAsync(string name) => Eventually.TrueAsync(async () =>
    {
        DeleteTopicsRequest request = new() { TopicNames = [name], TimeoutMs = AdminTimeoutMs };
        DeleteTopicsResponse answer = await AskAnyAsync(request, 5, timeout: AdminTimeout);
        return (KafkaError)answer.Responses[0].ErrorCode is KafkaError.None or KafkaError.UnknownTopicOrPartition;
    }, $"{name} is deleted");
}

/// <summary>The errors after which a client retries.</summary>
internal static class Errors
{
    public static bool IsRetriable(KafkaError error) => error is
        KafkaError.NotLeaderOrFollower or KafkaError.LeaderNotAvailable or KafkaError.RequestTimedOut or KafkaError.NotEnoughReplicas
        or KafkaError.NotEnoughReplicasAfterAppend or KafkaError.CoordinatorLoadInProgress or KafkaError.CoordinatorNotAvailable
        or KafkaError.NotCoordinator or KafkaError.NotController or KafkaError.KafkaStorageError or KafkaError.OffsetNotAvailable
        or KafkaError.FencedLeaderEpoch or KafkaError.UnknownLeaderEpoch or KafkaError.UnknownTopicOrPartition
        or KafkaError.ReplicaNotAvailable or KafkaError.NetworkException or KafkaError.InvalidReplicationFactor;
}
