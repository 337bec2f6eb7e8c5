using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Simulation.Members;

/// <summary>Compares what members do and hear with the committed groups, as the newest coordinator describes them.</summary>
/// <remarks>A process that its group has given up may work until it hears that. So only members count as owners.</remarks>
internal sealed class GroupChecker(GroupClients clients)
{
    private const short TargetTasksType = 21; // Kafka's record with the tasks that a member is to have.

    private static readonly IRequestMessage[] DescribeRequests =
    [
        new ConsumerGroupDescribeRequest { GroupIds = [SimConsumer.Group] },
        new ShareGroupDescribeRequest { GroupIds = [ShareClient.GroupId] },
        new StreamsGroupDescribeRequest { GroupIds = [SimStreamsThread.Group] },
    ];

    private readonly Dictionary<string, Described> _groups = [];
    private readonly Dictionary<int, long> _offsets = []; // The highest that was acknowledged, by partition.
    private readonly Dictionary<string, long> _requests = []; // How many the coordinators have got, by group.
    private GroupHost? _newest;
    private long _changes;
    private bool _hasTopics; // The newest coordinator has described its groups.

    /// <summary>How often members got partitions or tasks, by group.</summary>
    public Dictionary<string, int> Moves { get; } = [];

    /// <summary>How often a shortage of memory has excused the refusal of a repeated heartbeat.</summary>
    public int RefusedRepetitions { get; private set; }

    public static OffsetFetchRequest FetchAll() => new() { Groups = [new() { GroupId = SimConsumer.Group, Topics = null }] };

    public static OffsetCommitRequest CommitOf(string memberId, int epoch, int partition) => new()
    {
        GroupId = SimConsumer.Group,
        MemberId = memberId,
        GenerationIdOrMemberEpoch = epoch,
        Topics = [new() { Name = GroupClients.Orders, Partitions = [new() { PartitionIndex = partition }] }],
    };

    /// <summary>No task is assigned unless all topics of the application exist with fitting partitions.</summary>
    public static void Writes(IReadOnlyList<CoordinatorRecord> records, ITopicCatalogue? topics)
    {
        int? orders = topics?.FindTopic(GroupClients.Orders)?.PartitionCount;
        if (orders is not null && orders == topics!.FindTopic(GroupClients.Changelog)?.PartitionCount) return;
        foreach (CoordinatorRecord record in records)
        {
            if (CoordinatorRecords.TypeOf(record.Key) != TargetTasksType || record.Value is null) continue;
            if (CoordinatorRecords.DecodeValue<StreamsGroupTargetAssignmentMemberValue>(record.Value).ActiveTasks.Count > 0)
                throw new SimulationFailure("tasks are assigned although a topic is missing, or has other partitions");
        }
    }

    /// <summary>Notes the groups. Member epoch, assignment epoch and group epoch are in this order, and never fall.</summary>
    public void Verify(GroupHost host)
    {
        if (host.Epoch.Value < _newest?.Epoch.Value || (host == _newest && host.Changes == _changes)) return;
        if (host != _newest && clients.IsMixed) _groups.Remove(SimConsumer.Group); // A change of its kind may not be in the log.
        bool hasLooked = host == _newest && _hasTopics;
        _hasTopics = host.Topics is not null;
        _newest = host;
        _changes = host.Changes;
        if (host.Topics is null) return;
        foreach ((string id, Described? group) in DescribeRequests.Select(request => Read(host.Get(request))))
        {
            _groups.Remove(id, out Described? before);
            bool mayVanish = before is null or { Epoch: 0 } || (clients.IsMixed && id == SimConsumer.Group);
            if (group is null && !mayVanish) throw new SimulationFailure($"group {id} is gone");
            if (group is null) continue;
            _groups.Add(id, group);
            if (before is null && hasLooked && id == SimConsumer.Group) Converted(group);
            if (group.AssignmentEpoch > group.Epoch || group.Members.Values.Any(member => member.Epoch > group.AssignmentEpoch))
                throw new SimulationFailure($"the epochs of group {id} are not in order: {group}");
            bool hasFallen = group.Epoch < before?.Epoch || group.AssignmentEpoch < before?.AssignmentEpoch || group.Members.Any(
                member => member.Value.Epoch > 0 && member.Value.Epoch < before?.Members.GetValueOrDefault(member.Key)?.Epoch);
            if (hasFallen) throw new SimulationFailure($"an epoch of group {id} has fallen, from {before} to {group}");
            if (before is not null && id == SimConsumer.Group) CommitLate(host, before, group);
        }
    }

    /// <summary>A partition or an active task has one owner. A process has a task in one role only.</summary>
    public void Takes(SimMember member, Work work)
    {
        Moves[member.GroupId] = Moves.GetValueOrDefault(member.GroupId) + 1;
        if (member is SimShareMember || !Counts(member)) return;
        foreach (SimMember other in clients.Running.Where(other => other.GroupId == member.GroupId && Counts(other)))
        {
            bool hasIt = other != member && other.Owned.ContainsKey(work);
            bool isSameProcess = member is SimStreamsThread thread && ((SimStreamsThread)other).Process == thread.Process;
            bool hasOtherRole = other.Owned.ContainsKey(work with { IsStandby = !work.IsStandby });
            bool conflicts = isSameProcess ? hasIt || hasOtherRole : hasIt && !work.IsStandby;
            if (conflicts) throw new SimulationFailure($"{work} has two owners: {member}; {other}");
        }
    }

    /// <summary>A coordinator gets a request. Returns the check of its answer.</summary>
    public Action<IResponseMessage> Asks(GroupHost host, IRequestMessage request, short version)
    {
        if (request is OffsetCommitRequest commit) return Commits(host, commit);
        ITopicCatalogue? topics = host.Topics;
        string asked = GroupOf(request);
        long number = _requests[asked] = _requests.GetValueOrDefault(asked) + 1;
        return answer =>
        {
            Verify(host);
            if (host != _newest || Accepted(answer) is not var (groupId, memberId, epoch)) return;
            if (host.Replica.Sim.Trace.IsOn)
                host.Replica.Line($"{groupId}: {memberId} gets epoch {epoch}; {_groups.GetValueOrDefault(groupId)}");
            DescribedMember? member = _groups.GetValueOrDefault(groupId)?.Members.GetValueOrDefault(memberId);
            if (member is null || (member.Epoch >= 0 && member.Epoch < epoch))
                throw new SimulationFailure($"member {memberId} of {groupId} hears of epoch {epoch}, which is not committed");
            if (request is not (ConsumerGroupHeartbeatRequest { RebalanceTimeoutMs: >= 0 } or ShareGroupHeartbeatRequest)) return;
            host.Later(0, () =>
            {
                // A later request may have freed a partition for this member, or ended its membership, in the same group epoch.
                if (_requests[asked] == number) Repeat(host, request, version, groupId, epoch, topics);
            });
        };
    }

    /// <summary>A coordinator that reads the log has the same groups.</summary>
    public void Replay(GroupHost host)
    {
        if (host.Topics is null || host.Replica.Node.Disk.IsSuspect) return;
        IResponseMessage[] live = [.. DescribeRequests.Select(host.Get)];
        if (host.IsWriting || host.HasFailedWrites) return; // A change of a group's kind may wait for the next write.
        Func<IRequestMessage, IResponseMessage> ask = host.Replay();
        for (int i = 0; i < live.Length; i++)
        {
            if (Read(live[i]) is not (string id, { } group)) continue;
            Described? replayed = Read(ask(DescribeRequests[i])).Group;
            if (group.ToString() != replayed?.ToString()) throw new SimulationFailure($"group {id} is {group}, but {replayed} in the log");
        }
    }

    /// <summary>No acknowledged offset is lost. False if the answer is an error.</summary>
    public bool HasOffsets(IResponseMessage? answer)
    {
        if (answer is not OffsetFetchResponse { Groups: [{ ErrorCode: 0 } group] }) return false;
        foreach ((int partition, long offset) in _offsets)
        {
            if (group.Topics.Exists(topic => topic.Partitions.Exists(Reaches))) continue;
            throw new SimulationFailure($"offset {offset} of partition {partition} was acknowledged, and is lost");

            bool Reaches(OffsetFetchResponse.OffsetFetchResponsePartitions one) =>
                one.PartitionIndex == partition && one.CommittedOffset >= offset;
        }

        return true;
    }

    private static string GroupOf(IRequestMessage request) => request switch
    {
        ShareGroupHeartbeatRequest => ShareClient.GroupId,
        StreamsGroupHeartbeatRequest => SimStreamsThread.Group,
        _ => SimConsumer.Group,
    };

    private static (string GroupId, string MemberId, int Epoch)? Accepted(IResponseMessage answer) => answer switch
    {
        ConsumerGroupHeartbeatResponse { ErrorCode: 0, MemberEpoch: > 0 } one => (SimConsumer.Group, one.MemberId!, one.MemberEpoch),
        ShareGroupHeartbeatResponse { ErrorCode: 0, MemberEpoch: > 0 } one => (ShareClient.GroupId, one.MemberId!, one.MemberEpoch),
        StreamsGroupHeartbeatResponse { ErrorCode: 0, MemberEpoch: > 0 } one => (SimStreamsThread.Group, one.MemberId, one.MemberEpoch),
        _ => null,
    };

    /// <returns>No group when there is none of that kind.</returns>
    private static (string Id, Described? Group) Read(IResponseMessage answer)
    {
        return answer switch
        {
            ConsumerGroupDescribeResponse { Groups: [var group] } => Of(
                group.GroupId, group.ErrorCode, group.GroupEpoch, group.AssignmentEpoch, group.Members.ToDictionary(
                    one => one.MemberId,
                    one => new DescribedMember(one.MemberEpoch, Partitions(one.Assignment), Partitions(one.TargetAssignment)))),
            ShareGroupDescribeResponse { Groups: [var group] } => Of(
                group.GroupId, group.ErrorCode, group.GroupEpoch, group.AssignmentEpoch, group.Members.ToDictionary(
                    one => one.MemberId, one => new DescribedMember(one.MemberEpoch, [], Shared(one.Assignment)))),
            StreamsGroupDescribeResponse { Groups: [var group] } => Of(
                group.GroupId, group.ErrorCode, group.GroupEpoch, group.AssignmentEpoch, group.Members.ToDictionary(
                    one => one.MemberId, one => new DescribedMember(one.MemberEpoch, Tasks(one.Assignment), Tasks(one.TargetAssignment)))),
            _ => throw new ArgumentException($"{answer} describes no group", nameof(answer)),
        };

        static (string, Described?) Of(string id, short error, int epoch, int assigned, Dictionary<string, DescribedMember> members) =>
            (id, error == 0 ? new Described(epoch, assigned, members) : null);

        static Work[] Partitions(ConsumerGroupDescribeResponse.Assignment assignment) =>
            [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(i => new Work(topic.TopicId, i)))];

        static Work[] Shared(ShareGroupDescribeResponse.Assignment assignment) =>
            [.. assignment.TopicPartitions.SelectMany(topic => topic.Partitions.Select(i => new Work(topic.TopicId, i)))];

        static Work[] Tasks(StreamsGroupDescribeResponse.Assignment tasks) =>
        [
            .. tasks.ActiveTasks.SelectMany(part => part.Partitions).Select(i => new Work(Guid.Empty, i)),
            .. tasks.StandbyTasks.SelectMany(part => part.Partitions).Select(i => new Work(Guid.Empty, i, IsStandby: true)),
        ];
    }

    /// <summary>True for a member of the group. A classic one that has missed a generation will give up its partitions unasked.</summary>
    private bool Counts(SimMember member) => _hasTopics
        && _groups.GetValueOrDefault(member.GroupId)?.Members.GetValueOrDefault(member.Id) is { } known
        && (member is not SimClassicConsumer || known.Epoch == member.Epoch);

    /// <summary>A classic group has just become a consumer group. Its members must still have their partitions.</summary>
    private void Converted(Described group)
    {
        foreach (SimMember member in clients.Running.Where(member => member is SimClassicConsumer && Counts(member)))
            if (member.Owned.Keys.Except(group.Members[member.Id].Has).Any())
                throw new SimulationFailure($"{member} is not the owner after the group has changed its kind: {group}");
    }

    /// <summary>Each member that has got a new epoch commits a partition of another member with the old one.</summary>
    private void CommitLate(GroupHost host, Described before, Described group)
    {
        if (host.Topics!.FindTopic(GroupClients.Orders) is not { } orders) return;
        foreach ((string id, DescribedMember member) in group.Members)
        {
            if (before.Members.GetValueOrDefault(id) is not { Epoch: > 0 } old || old.Epoch >= member.Epoch) continue;
            IEnumerable<Work> others = group.Members.Where(other => other.Key != id).SelectMany(other => other.Value.Has);
            foreach (Work work in others.Where(work => work.Topic == orders.Id.Value).Take(1))
            {
                OffsetCommitRequest commit = CommitOf(id, old.Epoch, work.Partition);
                host.Ask(commit, 9, Commits(host, commit));
            }
        }
    }

    /// <summary>A repeated request changes nothing more. Checked while nothing else would change the group.</summary>
    private void Repeat(GroupHost host, IRequestMessage request, short version, string groupId, int epoch, ITopicCatalogue? topics)
    {
        Verify(host);
        if (host != _newest || host.IsWriting || host.Topics != topics || _groups.GetValueOrDefault(groupId)?.Epoch != epoch) return;
        long writes = host.Writes;
        IResponseMessage? again = null;
        host.Ask(request, version, answer => again = answer);

        // While the first heartbeat waited for its commit, the leaders may have refused the new share group for lack of memory.
        bool isRefusedAsNew = again is ShareGroupHeartbeatResponse { ErrorCode: (short)KafkaError.GroupMaxSizeReached }
            && host.IsRefusedForMemory && _groups[groupId].Members.Values.All(member => member.Has.Length == 0);
        if (isRefusedAsNew) RefusedRepetitions++;
        if (host.Writes != writes || again is null || (Accepted(again)?.Epoch != epoch && !isRefusedAsNew))
            throw new SimulationFailure($"a repeated heartbeat changes group {groupId}, or is refused: {_groups[groupId]}");
    }

    /// <summary>An older epoch passes for a partition that the member has had since then, and never for another member's.</summary>
    private Action<IResponseMessage> Commits(GroupHost host, OffsetCommitRequest commit)
    {
        Verify(host);
        OffsetCommitRequest.OffsetCommitRequestPartition partition = commit.Topics[0].Partitions[0];
        int epoch = commit.GenerationIdOrMemberEpoch;
        bool mustPass = false;
        bool mustFail = false;
        if (host == _newest && host.Topics?.FindTopic(GroupClients.Orders) is { } orders
            && _groups.GetValueOrDefault(commit.GroupId) is { } group && group.Members.GetValueOrDefault(commit.MemberId) is { } member)
        {
            Work work = new(orders.Id.Value, partition.PartitionIndex);
            SimMember? process = clients.Running.FirstOrDefault(one => one is SimConsumer && one.Id == commit.MemberId);
            // A late commit may have a higher epoch than its member: epochs begin again when an empty group changes its kind.
            bool hasHadIt = process?.Owned.TryGetValue(work, out int since) == true && since <= epoch;
            mustPass = epoch == member.Epoch || (epoch < member.Epoch && hasHadIt);
            mustFail = epoch != member.Epoch && group.Members.Any(other => other.Key != commit.MemberId && other.Value.Has.Contains(work));
        }

        return answer =>
        {
            KafkaError error = (KafkaError)((OffsetCommitResponse)answer).Topics[0].Partitions[0].ErrorCode;
            bool isFenced = error is KafkaError.StaleMemberEpoch or KafkaError.IllegalGeneration;
            if ((mustFail && error == KafkaError.None) || (mustPass && isFenced))
                throw new SimulationFailure($"{commit.MemberId} commits partition {partition.PartitionIndex} at epoch {epoch}: {error}");
            if (error == KafkaError.None) _offsets[partition.PartitionIndex] = partition.CommittedOffset;
        };
    }

    private sealed record DescribedMember(int Epoch, Work[] Has, Work[] Target);

    private sealed record Described(int Epoch, int AssignmentEpoch, Dictionary<string, DescribedMember> Members)
    {
        public override string ToString() => $"epoch {Epoch}, assignment {AssignmentEpoch}" + string.Concat(Members.Select(member =>
            $", {member.Key} at {member.Value.Epoch}: {string.Join(' ', member.Value.Has)} -> {string.Join(' ', member.Value.Target)}"));
    }
}
