using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>
/// A consumer of the classic protocol. As the leader, it shares out the partitions, and joins again when it sees other topics. An eager
/// one gives up everything before it joins; a cooperative one only what it has to.
/// </summary>
internal sealed class ClassicConsumer(GroupRig rig, string? instance = null, bool isCooperative = false)
{
    private Step _step;
    private JoinGroupResponse _joined = new();
    private Catalogue? _watched; // The topics that the leader knew when it joined.

    private enum Step
    {
        Join,
        Sync,
        Member,
    }

    public string Id { get; private set; } = "";

    public int Generation { get; private set; } = -1;

    /// <summary>What the client reads.</summary>
    public SortedSet<string> Owned { get; private set; } = [];

    public string[] Topics { get; init; } = ["orders"];

    /// <summary>The request that waits for an answer.</summary>
    public int? Token { get; private set; }

    /// <summary>The error in the last answer.</summary>
    public KafkaError Last { get; private set; }

    /// <summary>True when the group went on without the client, which will hear of that with its next request.</summary>
    public bool IsOutdated(int epoch) => !isCooperative && Generation != epoch;

    /// <summary>Sends the next request, unless one waits, and takes the answer if there is one.</summary>
    public void Turn()
    {
        if (Token is null) Ask();
        if (rig.IsAnswered(Token!.Value)) Hear();
    }

    public void Ask() => Token = rig.Send(Next());

    public void Hear()
    {
        IResponseMessage answer = rig.Answer(Token!.Value);
        Token = null;
        switch (answer)
        {
            case JoinGroupResponse joined: Hear(joined); break;
            case SyncGroupResponse synced: Hear(synced); break;
            case HeartbeatResponse beat: Hear(beat); break;
        }
    }

    /// <summary>The leader knew the present topics already when it joined, before the coordinator did.</summary>
    public void KnewTopics() => _watched = _watched is null ? null : rig.Topics;

    /// <summary>The answer is lost.</summary>
    public void GiveUp()
    {
        Token = null;
        if (_step == Step.Sync) _step = Step.Join;
    }

    /// <summary>The client has lost everything that it knew.</summary>
    public void Forget()
    {
        Id = "";
        Lose();
    }

    public static byte[] Bytes(IMessage message)
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(1);
        message.Write(writer, 1);
        return writer.ToArray();
    }

    private void Lose()
    {
        Generation = -1;
        Owned = [];
        _step = Step.Join;
    }

    private IRequestMessage Next()
    {
        switch (_step)
        {
            case Step.Join:
                if (!isCooperative) Owned = [];
                ConsumerProtocolSubscription subscription = new()
                {
                    Topics = [.. Topics],
                    OwnedPartitions = [.. ByTopic(Owned).Select(topic =>
                        new ConsumerProtocolSubscription.TopicPartition { Topic = topic.Key, Partitions = [.. topic] })],
                };
                return JoinOf(Id, instance, session: 45_000, protocols: (isCooperative ? "sticky" : "range", Bytes(subscription)));
            case Step.Sync:
                SyncGroupRequest sync = SyncOf(Id, Generation, [.. Assignments()]);
                (sync.GroupInstanceId, sync.ProtocolType, sync.ProtocolName) = (instance, "consumer", _joined.ProtocolName);
                return sync;
            default:
                return HeartbeatOf(Id, Generation, instance);
        }
    }

    private void Hear(JoinGroupResponse joined)
    {
        Last = (KafkaError)joined.ErrorCode;
        switch (Last)
        {
            case KafkaError.None:
                (_joined, Id, Generation, _step) = (joined, joined.MemberId, joined.GenerationId, Step.Sync);
                _watched = joined.Leader == Id ? rig.Topics : null;
                break;
            case KafkaError.MemberIdRequired: Id = joined.MemberId; break;
            case KafkaError.RebalanceInProgress or KafkaError.CoordinatorNotAvailable or KafkaError.NotCoordinator: break;
            default: Forget(); break;
        }
    }

    private void Hear(SyncGroupResponse synced)
    {
        Last = (KafkaError)synced.ErrorCode;
        _step = Step.Join;
        if (Last is KafkaError.UnknownMemberId or KafkaError.FencedInstanceId) Forget();
        else if (Last == KafkaError.IllegalGeneration) Lose();
        if (Last != KafkaError.None) return;
        SortedSet<string> assigned = [];
        if (!synced.Assignment.IsEmpty)
        {
            KafkaReader reader = new(synced.Assignment);
            foreach (ConsumerProtocolAssignment.TopicPartition topic in
                ConsumerProtocolAssignment.Read(ref reader, reader.ReadInt16()).AssignedPartitions)
                if (rig.Topics.FindTopic(topic.Topic) is not null)
                    assigned.UnionWith(topic.Partitions.Select(partition => $"{topic.Topic}-{partition}"));
        }

        // A cooperative client joins again when it has given something back, so that others can get it.
        _step = Owned.IsSubsetOf(assigned) ? Step.Member : Step.Join;
        Owned = assigned;
    }

    private void Hear(HeartbeatResponse beat)
    {
        Last = (KafkaError)beat.ErrorCode;
        if (Last is KafkaError.UnknownMemberId or KafkaError.FencedInstanceId) Forget();
        else if (Last == KafkaError.IllegalGeneration) Lose();
        else if (Last == KafkaError.RebalanceInProgress) _step = Step.Join;
        else if (Last == KafkaError.None && _watched is not null && !ReferenceEquals(_watched, rig.Topics)) _step = Step.Join;
    }

    /// <summary>Each partition goes to the next member in turn, unless another one has to give it back first.</summary>
    private IEnumerable<(string MemberId, byte[] Assignment)> Assignments()
    {
        if (_joined.Leader != Id || _joined.SkipAssignment) return [];
        Dictionary<string, string> owners = [];
        foreach (JoinGroupResponse.JoinGroupResponseMember member in _joined.Members)
        {
            KafkaReader reader = new(member.Metadata);
            foreach (ConsumerProtocolSubscription.TopicPartition topic in
                ConsumerProtocolSubscription.Read(ref reader, reader.ReadInt16()).OwnedPartitions)
                foreach (int partition in topic.Partitions)
                    owners[$"{topic.Topic}-{partition}"] = member.MemberId;
        }

        string[] members = [.. _joined.Members.Select(member => member.MemberId).Order(StringComparer.Ordinal)];
        Dictionary<string, List<string>> shares = members.ToDictionary(member => member, _ => new List<string>());
        int next = 0;
        foreach (string topic in Topics)
        {
            for (int partition = 0; partition < (rig.Topics.FindTopic(topic)?.PartitionCount ?? 0); partition++)
            {
                string to = members[next++ % members.Length];
                if (owners.GetValueOrDefault($"{topic}-{partition}", to) == to) shares[to].Add($"{topic}-{partition}");
            }
        }

        return shares.Select(share => (share.Key, Bytes(new ConsumerProtocolAssignment
        {
            AssignedPartitions = [.. ByTopic(share.Value).Select(topic =>
                new ConsumerProtocolAssignment.TopicPartition { Topic = topic.Key, Partitions = [.. topic] })],
        })));
    }

    private static IEnumerable<IGrouping<string, int>> ByTopic(IEnumerable<string> partitions) =>
        partitions.GroupBy(name => name[..name.LastIndexOf('-')], name => int.Parse(name[(name.LastIndexOf('-') + 1)..]));
}
