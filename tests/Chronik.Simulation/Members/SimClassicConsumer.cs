using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Simulation.Members;

/// <summary>
/// A consumer with the classic protocol, which gives up everything before it joins. As the leader it shares out the partitions, and joins
/// again when their number changes.
/// </summary>
internal sealed class SimClassicConsumer(GroupClients clients) : SimMember(clients, SimConsumer.Group)
{
    private JoinGroupResponse? _joined; // Null while the member has to join.
    private bool _isSynced;
    private int _partitions; // When the member joined.

    private int Partitions => Clients.Topics.FindTopic(GroupClients.Orders)?.PartitionCount ?? 0;

    protected override (IRequestMessage Request, short Version) Leaving() =>
        (new LeaveGroupRequest { GroupId = GroupId, Members = [new() { MemberId = Id }] }, 5);

    protected override (IRequestMessage Request, short Version) Next()
    {
        if (_joined is null || (_joined.Leader == Id && _partitions != Partitions))
        {
            _joined = null;
            _isSynced = false;
            _partitions = Partitions;
            Owned.Clear();
            byte[] subscription = Bytes(new ConsumerProtocolSubscription { Topics = Clients.Subscription });
            return (
                new JoinGroupRequest
                {
                    GroupId = GroupId,
                    MemberId = Id,
                    SessionTimeoutMs = GroupClients.SessionMs,
                    RebalanceTimeoutMs = GroupClients.RebalanceMs,
                    ProtocolType = "consumer",
                    Protocols = [new() { Name = "range", Metadata = subscription }],
                },
                9);
        }

        return _isSynced
            ? (new HeartbeatRequest { GroupId = GroupId, MemberId = Id, GenerationId = Epoch }, 4)
            : (new SyncGroupRequest { GroupId = GroupId, MemberId = Id, GenerationId = Epoch, Assignments = [.. Assign(_joined)] }, 5);
    }

    protected override void Hear(IResponseMessage? answer)
    {
        KafkaError error = (KafkaError)(answer switch
        {
            JoinGroupResponse joined => joined.ErrorCode,
            SyncGroupResponse synced => synced.ErrorCode,
            HeartbeatResponse beat => beat.ErrorCode,
            _ => (short)KafkaError.NotCoordinator,
        });
        switch (error, answer)
        {
            case (KafkaError.None, JoinGroupResponse joined):
                _joined = joined;
                Id = joined.MemberId;
                Epoch = joined.GenerationId;
                break;
            case (KafkaError.None, SyncGroupResponse synced):
                _isSynced = true;
                Take(Read(synced.Assignment));
                break;
            case (KafkaError.None, _): break;
            case (KafkaError.MemberIdRequired, JoinGroupResponse named): Id = named.MemberId; break;
            case (KafkaError.UnknownMemberId, _):
                _joined = null;
                Id = "";
                break;
            case (KafkaError.RebalanceInProgress or KafkaError.IllegalGeneration, _): _joined = null; break;
            case (KafkaError.CoordinatorLoadInProgress or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator, _):
                if (!_isSynced) _joined = null;
                break;
            default: throw Unexpected(error);
        }
    }

    private static byte[] Bytes(IMessage message)
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(1);
        message.Write(writer, 1);
        return writer.ToArray();
    }

    private IEnumerable<Work> Read(ReadOnlyMemory<byte> assignment)
    {
        if (assignment.IsEmpty) return [];
        KafkaReader reader = new(assignment);
        return ConsumerProtocolAssignment.Read(ref reader, reader.ReadInt16()).AssignedPartitions.SelectMany(topic =>
            Clients.Topics.FindTopic(topic.Topic) is { } known ? topic.Partitions.Select(i => new Work(known.Id.Value, i)) : []);
    }

    /// <summary>Only the leader knows the members.</summary>
    private IEnumerable<SyncGroupRequest.SyncGroupRequestAssignment> Assign(JoinGroupResponse joined)
    {
        foreach ((int i, JoinGroupResponse.JoinGroupResponseMember member) in joined.Members.Index())
        {
            List<int> partitions = [.. Enumerable.Range(0, _partitions).Where(partition => partition % joined.Members.Count == i)];
            ConsumerProtocolAssignment assignment = new();
            if (partitions.Count > 0) assignment.AssignedPartitions.Add(new() { Topic = GroupClients.Orders, Partitions = partitions });
            yield return new() { MemberId = member.MemberId, Assignment = Bytes(assignment) };
        }
    }
}
