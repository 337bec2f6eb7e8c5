using System.Diagnostics.CodeAnalysis;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// A classic group: its members, state and generation. Updates its own indexes (pending joins, supported protocols, static members), but
/// makes no decisions.
/// </summary>
/// <remarks>
/// Two things are inherited: <c>ChargeMemory</c> adds bytes to the group's memory use, and <c>PendingTombstones</c> has the tombstones that
/// are still to be written after the group has changed its type. The initial delay is the time for which an empty group's first rebalance
/// waits for more members.
/// </remarks>
internal sealed class ClassicMembership(Group group, GroupTable table) : Membership(group, table)
{
    private const int PendingOverheadBytes = 128;

    private readonly Dictionary<string, GroupMember> _members = [];
    private readonly Dictionary<string, string> _staticMembers = []; // Member ids by instance id.
    private readonly Dictionary<string, int> _supporters = []; // By protocol name: how many members support the protocol.
    private readonly HashSet<string> _pendingMembers = [];
    private GroupState _state = GroupState.Empty;
    private WeakReference<ITopicCatalogue>? _comparedTopics; // A quiet group must not keep old metadata alive.

    public GroupState State => Group.IsDead ? GroupState.Dead : _state;

    /// <summary>Dead for a group that has had only one state.</summary>
    public GroupState PreviousState { get; private set; } = GroupState.Dead;

    /// <summary>When the group entered its state; -1 when an old record did not say.</summary>
    public long StateSinceMs { get; set; } = -1;

    /// <summary>Grows by 1 with each rebalance. After a restart, continues from the last committed generation.</summary>
    public int Generation { get; set; }

    /// <summary>For example "consumer" or "connect"; null for a group that never had members.</summary>
    public string? ProtocolType { get; set; }

    /// <summary>The assignor of the current generation.</summary>
    public string? ProtocolName { get; set; }

    public string? LeaderId { get; set; }

    public IReadOnlyDictionary<string, GroupMember> Members => _members;

    /// <summary>Members that got an id (KIP-394) and have not joined yet.</summary>
    public IReadOnlySet<string> PendingMembers => _pendingMembers;

    /// <summary>Members that have not sent SyncGroup in this generation.</summary>
    public HashSet<string> PendingSync { get; } = [];

    /// <summary>Static members that have returned during the write of an earlier one; null without such a write.</summary>
    public List<StaticReplacement>? UnwrittenReplacements { get; set; }

    /// <summary>Members whose JoinGroup waits for its answer.</summary>
    public int WaitingJoins { get; private set; }

    /// <summary>True when a member has joined during the initial delay, which may then be extended.</summary>
    public bool NewMemberAdded { get; set; }

    /// <summary>How much longer the initial delay may still get.</summary>
    public int InitialDelayLeftMs { get; set; }

    /// <summary>The topics that the group's consumers read; null when unknown.</summary>
    public HashSet<string>? SubscribedTopics { get; private set; }

    /// <summary>The value of the last committed metadata record; null when there is none.</summary>
    public byte[]? CommittedMetadata { get; set; }

    public override string TypeName => "classic";

    public override string StateName => _state.ToString();

    public override string Protocol => ProtocolType ?? "";

    public override bool IsEmpty => _state == GroupState.Empty;

    public override bool IsUnused =>
        IsEmpty && _members.Count == 0 && PendingMembers.Count == 0 && CommittedMetadata is null && PendingTombstones.Count == 0;

    public bool IsConsumerGroup => ProtocolType == ConsumerSubscription.ProtocolType;

    /// <summary>True if the group is stable, and has had no rebalance since it was loaded or downgraded.</summary>
    public bool IsAsRestored => State == GroupState.Stable && PreviousState == GroupState.Dead;

    public bool HasAllMembersJoined => _members.Count == WaitingJoins && PendingMembers.Count == 0;

    public bool CanRebalance => State is GroupState.Empty or GroupState.CompletingRebalance or GroupState.Stable;

    /// <summary>The longest timeout of all members, so that each has the time to join.</summary>
    public int RebalanceTimeoutMs
    {
        get
        {
            int longest = 0;
            foreach (GroupMember member in _members.Values) longest = Math.Max(longest, member.RebalanceTimeoutMs);
            return longest;
        }
    }

    public bool IsLeader(string memberId) => LeaderId == memberId;

    public bool TryGetMember(string memberId, [MaybeNullWhen(false)] out GroupMember member) => _members.TryGetValue(memberId, out member);

    public bool TryGetStatic(string instanceId, [MaybeNullWhen(false)] out string memberId) =>
        _staticMembers.TryGetValue(instanceId, out memberId);

    /// <summary>True if the last call had the same topics.</summary>
    public bool HasCompared(ITopicCatalogue topics)
    {
        if (_comparedTopics is not null && _comparedTopics.TryGetTarget(out ITopicCatalogue? last) && last == topics) return true;
        _comparedTopics = new(topics);
        return false;
    }

    public void TransitionTo(GroupState next, long nowMs)
    {
        Invariant.Require(IsValidTransition(State, next));
        PreviousState = _state;
        _state = next;
        StateSinceMs = nowMs;
    }

    /// <summary>Takes the state from a record of the log.</summary>
    public void Restore(GroupState state, long sinceMs)
    {
        PreviousState = GroupState.Dead;
        _state = state;
        StateSinceMs = sinceMs;
    }

    public void Add(GroupMember member)
    {
        if (member.InstanceId is not null)
        {
            bool added = _staticMembers.TryAdd(member.InstanceId, member.Id);
            Invariant.Require(added);
        }

        LeaderId ??= member.Id;
        _members.Add(member.Id, member);
        CountSupporter(member, 1);
        ChargeMemory(member.Bytes);
        if (member.WaitingJoin is not null) WaitingJoins++;
        RemovePending(member.Id);
    }

    /// <summary>The approximate memory of a pending member's id.</summary>
    public static long BytesOfPending(string memberId) => PendingOverheadBytes + (sizeof(char) * memberId.Length);

    public void AddPending(string memberId)
    {
        if (_pendingMembers.Add(memberId)) ChargeMemory(BytesOfPending(memberId));
    }

    public void Assign(GroupMember member, byte[] assignment)
    {
        ChargeMemory(assignment.Length - member.Assignment.Length);
        member.Assignment = assignment;
    }

    public override void Unload()
    {
        foreach (string memberId in _pendingMembers.Concat(_members.Keys)) Table.Timers.Cancel(GroupTimerKey.SessionOf(this, memberId));
        Table.Timers.Cancel(GroupTimerKey.JoinOf(this));
        Table.Timers.Cancel(GroupTimerKey.SyncOf(this));
        _pendingMembers.Clear();
        base.Unload();
    }

    /// <summary>Removes a member or pending member. If the member was the leader, another one becomes leader.</summary>
    public void Remove(string memberId)
    {
        if (_members.Remove(memberId, out GroupMember? member))
        {
            CountSupporter(member, -1);
            ChargeMemory(-member.Bytes);
            if (member.WaitingJoin is not null) WaitingJoins--;
            if (member.InstanceId is not null) _staticMembers.Remove(member.InstanceId);
        }

        if (IsLeader(memberId)) LeaderId = _members.Count == 0 ? null : _members.First().Key;
        RemovePending(memberId);
        PendingSync.Remove(memberId);
    }

    /// <summary>Gives a static member's place and assignment to a new member id (KIP-345).</summary>
    public GroupMember ReplaceStatic(string instanceId, string oldId, string newId, string clientId, string clientHost)
    {
        GroupMember old = _members[oldId];
        Invariant.Require(old.WaitingJoin is null && old.WaitingSync is null && old.InstanceId == instanceId);
        _members.Remove(oldId);
        bool waitsForSync = PendingSync.Remove(oldId);
        GroupMember successor = new(newId, instanceId, clientId, clientHost)
        {
            SessionTimeoutMs = old.SessionTimeoutMs,
            RebalanceTimeoutMs = old.RebalanceTimeoutMs,
            Protocols = old.Protocols,
            Assignment = old.Assignment,
        };
        _members.Add(newId, successor);
        ChargeMemory(successor.Bytes - old.Bytes);
        _staticMembers[instanceId] = newId;
        if (waitsForSync) PendingSync.Add(newId);
        if (IsLeader(oldId)) LeaderId = newId;
        return successor;
    }

    public void Update(GroupMember member, List<MemberProtocol> protocols, int sessionTimeoutMs, int rebalanceTimeoutMs)
    {
        CountSupporter(member, -1);
        ChargeMemory(-member.Bytes);
        member.Protocols = protocols;
        ChargeMemory(member.Bytes);
        CountSupporter(member, 1);
        member.SessionTimeoutMs = sessionTimeoutMs;
        member.RebalanceTimeoutMs = rebalanceTimeoutMs;
    }

    /// <summary>Sets or clears a member's waiting join, and returns the previous one.</summary>
    public GroupCall? SetWaitingJoin(GroupMember member, GroupCall? join)
    {
        GroupCall? before = member.WaitingJoin;
        WaitingJoins += (join is null ? 0 : 1) - (before is null ? 0 : 1);
        member.WaitingJoin = join;
        return before;
    }

    /// <summary>True when a client with these protocols can join: the group is empty, or all members support one of them.</summary>
    public bool SupportsProtocols(string protocolType, List<MemberProtocol> protocols)
    {
        if (State == GroupState.Empty) return protocolType.Length > 0 && protocols.Count > 0;
        return protocolType == ProtocolType && protocols.Exists(protocol => IsSupportedByAll(protocol.Name));
    }

    /// <summary>
    /// Each member votes for its first protocol that all members support. With equal votes, the first name in alphabetical order wins.
    /// </summary>
    public string SelectProtocol()
    {
        Invariant.Require(_members.Count > 0);
        SortedDictionary<string, int> votes = new(StringComparer.Ordinal);
        foreach (GroupMember member in _members.Values)
        {
            foreach (MemberProtocol protocol in member.Protocols)
            {
                if (!IsSupportedByAll(protocol.Name)) continue;
                votes[protocol.Name] = votes.GetValueOrDefault(protocol.Name) + 1;
                break;
            }
        }

        Invariant.Require(votes.Count > 0);
        return votes.MaxBy(vote => vote.Value).Key;
    }

    /// <summary>Sets <see cref="SubscribedTopics"/> from the members' metadata.</summary>
    public void LearnSubscriptions()
    {
        if (!IsConsumerGroup)
        {
            SubscribedTopics = null;
            return;
        }

        HashSet<string> topics = new();
        foreach (GroupMember member in _members.Values)
        {
            if (ConsumerSubscription.TryReadTopics(member.MetadataOf(ProtocolName), topics)) continue;
            SubscribedTopics = null;
            return;
        }

        SubscribedTopics = topics;
    }

    /// <summary>A consumer group with unknown subscriptions counts as reading every topic.</summary>
    public override bool IsSubscribedTo(string topic) => SubscribedTopics?.Contains(topic) ?? IsConsumerGroup;

    /// <summary>Checks that the sender is a member. A static member must also use its current member id.</summary>
    public KafkaError ValidateMember(string memberId, string? instanceId)
    {
        if (instanceId is not null)
        {
            if (!_staticMembers.TryGetValue(instanceId, out string? current)) return KafkaError.UnknownMemberId;
            if (current != memberId) return KafkaError.FencedInstanceId;
        }

        return _members.ContainsKey(memberId) ? KafkaError.None : KafkaError.UnknownMemberId;
    }

    /// <summary>Checks that the sender may commit offsets. A member's accepted commit also counts as its heartbeat.</summary>
    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version)
    {
        int generation = request.GenerationIdOrMemberEpoch;

        // A negative generation comes from a client outside the group, such as an admin tool. It may commit only to an empty group.
        if (generation < 0 && State == GroupState.Empty) return KafkaError.None;
        if (generation < 0 && request.MemberId.Length == 0 && request.GroupInstanceId is null) return KafkaError.UnknownMemberId;
        KafkaError error = ValidateMember(request.MemberId, request.GroupInstanceId);
        if (error != KafkaError.None) return error;
        if (generation != Generation) return KafkaError.IllegalGeneration;
        if (State == GroupState.CompletingRebalance) return KafkaError.RebalanceInProgress;
        RestartSession(_members[request.MemberId]);
        return KafkaError.None;
    }

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request)
    {
        // Old producers do not name a member, nor do producers whose consumer is in no group.
        bool namesNoMember = request.MemberId.Length == 0 && request.GroupInstanceId is null;
        if (request.GenerationId < 0 && (State == GroupState.Empty || namesNoMember)) return KafkaError.None;
        KafkaError error = ValidateMember(request.MemberId, request.GroupInstanceId);
        if (error != KafkaError.None) return error;
        if (request.GenerationId != Generation) return KafkaError.IllegalGeneration;
        RestartSession(_members[request.MemberId]);
        return KafkaError.None;
    }

    public override KafkaError AdmitOffsetDeletion() => IsEmpty || IsConsumerGroup ? KafkaError.None : KafkaError.NonEmptyGroup;

    /// <summary>
    /// Offsets are kept for some time after the group became empty. In a group that never had members, and for topics that a stable group
    /// no longer reads, they are kept for some time after their commit.
    /// </summary>
    public override long? UnusedSinceMs(in CommittedOffset offset)
    {
        if (ProtocolType is not null && IsEmpty) return Math.Max(StateSinceMs, offset.CommittedAtMs);
        bool isStable = _state == GroupState.Stable && IsConsumerGroup && SubscribedTopics is not null;
        return ProtocolType is null || isStable ? offset.CommittedAtMs : null;
    }

    public override IEnumerable<CoordinatorRecord> LiveRecords() =>
        CommittedMetadata is null ? [] : [GroupRecords.Metadata(Id, CommittedMetadata)];

    public override long EstimateLiveBytes() => CommittedMetadata?.Length ?? 0;

    public override IEnumerable<CoordinatorRecord> Tombstones() => [.. PendingTombstones, GroupRecords.MetadataTombstone(Id)];

    public void RestartSession(GroupMember member) =>
        Table.Timers.Set(GroupTimerKey.SessionOf(this, member.Id), Table.Now + member.SessionTimeoutMs);

    /// <summary>Appends the group's metadata as it is now, with these assignments.</summary>
    public void AppendMetadata(Dictionary<string, byte[]>? assignments, Action<KafkaError> settled)
    {
        CoordinatorRecord record = GroupRecords.Metadata(this, assignments);
        Table.Append(Group, [.. PendingTombstones, record], error =>
        {
            if (error == KafkaError.None)
            {
                CommittedMetadata = record.Value;
                PendingTombstones = [];
            }

            settled(error);
        });
    }

    private bool IsSupportedByAll(string protocol) => _supporters.GetValueOrDefault(protocol) == _members.Count;

    private void RemovePending(string memberId)
    {
        if (_pendingMembers.Remove(memberId)) ChargeMemory(-BytesOfPending(memberId));
    }

    private void CountSupporter(GroupMember member, int by)
    {
        foreach (MemberProtocol protocol in member.Protocols)
        {
            int supporters = _supporters.GetValueOrDefault(protocol.Name) + by;
            if (supporters == 0) _supporters.Remove(protocol.Name);
            else _supporters[protocol.Name] = supporters;
        }
    }

    private static bool IsValidTransition(GroupState from, GroupState to) => to switch
    {
        GroupState.Empty => from == GroupState.PreparingRebalance,
        GroupState.PreparingRebalance => from is GroupState.Empty or GroupState.CompletingRebalance or GroupState.Stable,
        GroupState.CompletingRebalance => from == GroupState.PreparingRebalance,
        GroupState.Stable => from == GroupState.CompletingRebalance,
        _ => false,
    };
}
