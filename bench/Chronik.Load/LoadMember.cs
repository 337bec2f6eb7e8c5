using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Load;

/// <summary>
/// A member of a consumer group on a single broker. As Java's consumer does, it sends a heartbeat when the broker wants one, and at once
/// when it has got other partitions.
/// </summary>
internal sealed class LoadMember(string group, string topic)
{
    private const sbyte GroupResource = 32;

    private readonly string _id = Guid.NewGuid().ToString();
    private List<ConsumerGroupHeartbeatRequest.TopicPartitionList>? _toAcknowledge;
    private int _epoch;

    /// <summary>The timestamp of the next heartbeat.</summary>
    public long Due { get; private set; }

    public int Partitions { get; private set; }

    /// <summary>Returns the name of a new group, once the broker has coordinators.</summary>
    public static string NewGroup(Connection connection, params (string Key, string Value)[] configs)
    {
        string group = $"load-{Guid.NewGuid():N}";
        for (int tries = 0; connection.Ask(new FindCoordinatorRequest { Key = group }, 3).ErrorCode is not 0 and var error; tries++)
        {
            if (tries == 300) throw new LoadException($"no coordinator after 30 s: {(KafkaError)error}");
            Thread.Sleep(100);
        }

        foreach ((string key, string value) in configs)
        {
            IncrementalAlterConfigsRequest alter = new()
            {
                Resources = [new() { ResourceType = GroupResource, ResourceName = group, Configs = [new() { Name = key, Value = value }] }],
            };
            if (connection.Ask(alter, 1).Responses[0] is { ErrorCode: not 0 } refused) throw new LoadException($"{refused.ErrorMessage}");
        }

        return group;
    }

    /// <summary>False if the coordinator is not ready yet.</summary>
    public static bool IsAccepted(short error) => (KafkaError)error switch
    {
        KafkaError.None => true,
        KafkaError.CoordinatorLoadInProgress or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator => false,
        _ => throw new LoadException($"heartbeat: {(KafkaError)error}"),
    };

    /// <summary>Waits for the member whose heartbeat is due first, and sends that heartbeat. Returns the ticks until the answer.</summary>
    public static long SendNextHeartbeat(Connection connection, IEnumerable<LoadMember> members)
    {
        LoadMember next = members.MinBy(member => member.Due)!;
        if (Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), next.Due) is { Ticks: > 0 } left) Thread.Sleep(left);
        long sent = Stopwatch.GetTimestamp();
        next.SendHeartbeat(connection);
        return Stopwatch.GetTimestamp() - sent;
    }

    /// <summary>Sends the next heartbeat early, so that the members of a group do not all ask at the same moment.</summary>
    public void Scatter(int intervalMs) => Due = Stopwatch.GetTimestamp() + (Random.Shared.Next(intervalMs) * Stopwatch.Frequency / 1000);

    public void Leave(Connection connection) =>
        connection.Ask(new ConsumerGroupHeartbeatRequest { GroupId = group, MemberId = _id, MemberEpoch = -1 }, 1);

    private void SendHeartbeat(Connection connection)
    {
        ConsumerGroupHeartbeatRequest request =
            new() { GroupId = group, MemberId = _id, MemberEpoch = _epoch, TopicPartitions = _toAcknowledge };
        if (_epoch == 0)
        {
            request.RebalanceTimeoutMs = 300_000;
            request.SubscribedTopicNames = [topic];
            request.TopicPartitions = [];
        }

        ConsumerGroupHeartbeatResponse response = connection.Ask(request, 1);
        int pauseMs = 100;
        if (IsAccepted(response.ErrorCode))
        {
            _epoch = response.MemberEpoch;
            _toAcknowledge = response.Assignment?.TopicPartitions.ConvertAll(
                one => new ConsumerGroupHeartbeatRequest.TopicPartitionList { TopicId = one.TopicId, Partitions = one.Partitions });
            Partitions = _toAcknowledge?.Sum(one => one.Partitions.Count) ?? Partitions;
            pauseMs = _toAcknowledge is null ? response.HeartbeatIntervalMs : 0;
        }

        Due = Stopwatch.GetTimestamp() + (pauseMs * Stopwatch.Frequency / 1000);
    }
}
