using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// The groups of all types, and their offsets, in one partition of <c>__consumer_offsets</c>. Each kind of request has its own class, and
/// each type of group its <see cref="Membership"/>. <see cref="GroupTable"/> holds the shared state. Pure: the same inputs give the same
/// outputs.
/// </summary>
/// <remarks>
/// The state is a view of the log. Clients learn of a change only after its record is committed: assignments, offsets, deletions and
/// departures that empty a group are answered once <see cref="Coordinator.Settle"/> covers their write. A restart restores each group's
/// last committed generation, members and offsets. Waiting joins are lost; their clients join again. Classic groups, with static members
/// (KIP-345) and required member ids (KIP-394), have these states:
/// <code>
///   Empty               -- a member joins ----------------> PreparingRebalance
///   PreparingRebalance  -- all joined, or time is up -----> CompletingRebalance   new generation; its leader gets the members
///   PreparingRebalance  -- no member is left -------------> Empty                 new generation, written
///   CompletingRebalance -- the assignment is committed ---> Stable                every SyncGroup is answered
///   CompletingRebalance -- a member joins, leaves, fails -> PreparingRebalance
///   Stable              -- a member joins, leaves, fails -> PreparingRebalance
///   Empty               -- deleted, or all has expired ---> Dead                  gone when the tombstones are committed
/// </code>
/// Unlike Kafka, the coordinator writes such a group at its first completed rebalance or first offset, not at its first join. When a member
/// repeats a request, the older one is answered with REBALANCE_IN_PROGRESS.
/// Invariants, checked at run time: writes are reported in the order of their ids; each request is answered exactly once; a classic group
/// changes its state only along the arrows above.
/// </remarks>
internal sealed class GroupCoordinator : Coordinator
{
    private readonly GroupTable _table;
    private readonly Rebalances _rebalances;
    private readonly GroupJoins _joins;
    private readonly GroupSessions _sessions;
    private readonly MixedGroups _mixed; // Serves the classic members of consumer groups.
    private readonly ConsumerHeartbeats _consumers;
    private readonly ConsumerDescriptions _consumerDescriptions;
    private readonly ShareHeartbeats _shares;
    private readonly ShareGroupOffsets _shareOffsets;
    private readonly StreamsHeartbeats _streams;
    private readonly StreamsDescriptions _streamsDescriptions;
    private readonly OffsetCommits _commits;
    private readonly TransactionalCommits _transactions;
    private readonly OffsetFetches _fetches;
    private readonly GroupDescriptions _descriptions;
    private readonly KeptOffsets _kept;
    private readonly GroupDeletions _deletions;
    private readonly GroupLog _log;

    /// <param name="newId">Makes the random part of member ids.</param>
    /// <param name="clock">Milliseconds since 1970 (UTC).</param>
    public GroupCoordinator(GroupLimits limits, Func<Guid> newId, Func<long> clock)
    {
        _table = new GroupTable(limits, clock);
        _rebalances = new Rebalances(_table);
        _mixed = new MixedGroups(_table, newId);
        _joins = new GroupJoins(_table, _rebalances, _mixed, newId);
        _sessions = new GroupSessions(_table, _rebalances);
        _consumers = new ConsumerHeartbeats(_table, new Upgrades(_table, _rebalances), newId);
        _consumerDescriptions = new ConsumerDescriptions(_table);
        _shares = new ShareHeartbeats(_table);
        _shareOffsets = new ShareGroupOffsets(_table);
        _streams = new StreamsHeartbeats(_table);
        _streamsDescriptions = new StreamsDescriptions(_table);
        _commits = new OffsetCommits(_table);
        _transactions = new TransactionalCommits(_table, _commits);
        _fetches = new OffsetFetches(_table);
        _descriptions = new GroupDescriptions(_table);
        _kept = new KeptOffsets(_table);
        _deletions = new GroupDeletions(_table, _kept);
        _log = new GroupLog(_table, _rebalances, _transactions);
    }

    /// <summary>Returns the current configs of a group by its id.</summary>
    public Func<string, GroupConfig> ConfigOf
    {
        get => _table.ConfigOf;
        init => _table.ConfigOf = value;
    }

    public override GroupEffects Effects => _table.Effects;

    /// <summary>Includes empty groups.</summary>
    public int GroupCount => _table.Groups.Count;

    /// <summary>The committed offsets of all groups.</summary>
    public int OffsetCount => _table.OffsetCount;

    /// <inheritdoc cref="GroupTable.AssignmentCount"/>
    internal long AssignmentCount => _table.AssignmentCount;

    protected override CoordinatorState State => _table;

    /// <summary>Takes one record of the log.</summary>
    /// <param name="key">The record's key.</param>
    /// <param name="value">
    /// The record's value. Null or empty is a tombstone: a real value is never empty, and C# converts a null array to an empty
    /// slice.
    /// </param>
    /// <param name="transaction">The transaction of the record's batch.</param>
    /// <exception cref="ProtocolException">The record cannot be read.</exception>
    public void Load(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, CoordinatorTransaction? transaction = null) =>
        _log.LoadRecord(key, value is { Length: > 0 } ? value : null, transaction);

    /// <summary>
    /// Takes a request, and answers it exactly once, now or later. Keeps nothing of <paramref name="message"/> after this call.
    /// </summary>
    /// <param name="token">Comes back with the answer.</param>
    /// <param name="message">
    /// The request. Where it names a topic only by id (OffsetCommit and OffsetFetch v10), the caller has filled in the name.
    /// </param>
    /// <param name="version">The version the client used.</param>
    /// <param name="origin">The client.</param>
    /// <param name="confirmedAt">Of TxnOffsetCommit: see <see cref="CoordinatorTransaction.ConfirmedAt"/>.</param>
    public void Ask(object token, IRequestMessage message, short version, RequestOrigin origin, KafkaOffset? confirmedAt = null) =>
        Step(() => Serve(new GroupCall(token, version, origin, confirmedAt), message));

    /// <summary>Call when the log has a transaction's marker. The transaction's offsets take effect, or are dropped.</summary>
    public void EndTransaction(long producerId, bool isCommit) => Step(() => _transactions.EndTransaction(producerId, isCommit));

    /// <summary>
    /// The topics of the cluster have changed. Until the first call, members of consumer, share and streams groups are told to try again.
    /// </summary>
    /// <param name="topics">Not older than what earlier coordinators knew, or members would lose the partitions of new topics.</param>
    public void SetTopics(ITopicCatalogue topics) => Step(() =>
    {
        bool isFirst = _table.Topics is null;
        _table.Topics = topics;
        if (isFirst)
        {
            _log.ResumeImages();
            return;
        }

        _table.TopicsChangedAtMs = _table.Now;
        foreach (Group group in _table.Groups.Values)
            if (group is { IsDead: false, Membership: ShareMembership share }) share.AdoptAddedPartitions();
    });

    /// <summary>The leaders of partitions have answered a <see cref="ShareOrder"/>.</summary>
    /// <param name="id">The request's id.</param>
    /// <param name="answers">One for each partition.</param>
    public void SharesOrdered(long id, IReadOnlyList<ShareAnswer> answers) => Step(() => _table.ShareRequests.OnAnswered(id, answers));

    /// <summary>Takes the topics that match a group's regular expressions. The coordinator has asked for this search.</summary>
    public void Found(TopicSearch search) => Step(() =>
    {
        if (_table.TryFind(search.GroupId, out ConsumerMembership? membership) && !membership.Group.IsDead)
            membership.Take(new GroupInput(Call: null, Request: null, TimerKey: default, Result: search));
    });

    /// <summary>Takes the result of validating a regular expression. The coordinator has asked for this check.</summary>
    public void Checked(ExpressionCheck check) => Step(() => _consumers.OnExpressionChecked(check));

    /// <summary>Deletes the offsets of a deleted topic. Offsets that belong to another topic of that name stay.</summary>
    public void DeleteTopicOffsets(string topic, TopicId topicId) => Step(() => _deletions.DeleteTopicOffsets(topic, topicId));

    /// <summary>
    /// Deletes the loaded offsets of topics that do not exist: the previous coordinator may have missed the deletion. The caller must read
    /// the metadata after loading the log, so that a new topic does not look deleted.
    /// </summary>
    /// <param name="exists">Whether there is a topic with a name and an id; the id may be unknown.</param>
    public void DeleteOffsetsWithoutTopic(Func<string, TopicId, bool> exists) => Step(() => _deletions.DeleteOffsetsWithoutTopic(exists));

    /// <summary>Gives topics that were restored under their own names the offsets that they had at their deletion.</summary>
    public void GiveOffsetsBack(IReadOnlyList<UndoneTopic> topics) => Step(() => _kept.GiveBack(topics));

    public override long EstimateLiveBytes() => _log.EstimateLiveBytes();

    /// <summary>Gives back this coordinator's part of the node's memory accounts. The last call.</summary>
    public void Abandon()
    {
        foreach (Group group in _table.Groups.Values) group.Membership.Unload();
        _table.Histories.Clear();
        _table.Memory.EndCounting();
    }

    protected override void FinishLoading() => _log.FinishLoading();

    protected override void CopyState() => _log.CopyState();

    private void Serve(GroupCall call, IRequestMessage message)
    {
        switch (message)
        {
            case JoinGroupRequest join: _joins.Join(call, join); break;
            case SyncGroupRequest sync when _mixed.TryFind(sync.GroupId, out ConsumerMembership? group):
                _mixed.Sync(call, sync, group);
                break;
            case HeartbeatRequest beat when _mixed.TryFind(beat.GroupId, out ConsumerMembership? group):
                _mixed.HeartbeatOrLeave(call, beat, group);
                break;
            case LeaveGroupRequest leave when _mixed.TryFind(leave.GroupId, out ConsumerMembership? group):
                _mixed.HeartbeatOrLeave(call, leave, group);
                break;
            case SyncGroupRequest sync: _sessions.Sync(call, sync); break;
            case HeartbeatRequest heartbeat: _sessions.Heartbeat(call, heartbeat); break;
            case LeaveGroupRequest leave: _sessions.Leave(call, leave); break;
            case ConsumerGroupHeartbeatRequest heartbeat: _consumers.Heartbeat(call, heartbeat); break;
            case ConsumerGroupDescribeRequest describe: _consumerDescriptions.Describe(call, describe); break;
            case ShareGroupHeartbeatRequest heartbeat: _shares.Heartbeat(call, heartbeat); break;
            case ShareGroupDescribeRequest describe: _shares.Describe(call, describe); break;
            case DescribeShareGroupOffsetsRequest describe: _shareOffsets.Describe(call, describe); break;
            case AlterShareGroupOffsetsRequest alter: _shareOffsets.Alter(call, alter); break;
            case DeleteShareGroupOffsetsRequest delete: _shareOffsets.Delete(call, delete); break;
            case StreamsGroupHeartbeatRequest heartbeat: _streams.Heartbeat(call, heartbeat); break;
            case StreamsGroupDescribeRequest describe: _streamsDescriptions.Describe(call, describe); break;
            case OffsetCommitRequest commit: _commits.CommitOffsets(call, commit); break;
            case TxnOffsetCommitRequest commit: _transactions.CommitOffsets(call, commit); break;
            case OffsetFetchRequest fetch: _fetches.FetchOffsets(call, fetch); break;
            case OffsetDeleteRequest delete: _deletions.DeleteOffsets(call, delete); break;
            case ListGroupsRequest list: _descriptions.ListGroups(call, list); break;
            case DescribeGroupsRequest describe: _descriptions.DescribeGroups(call, describe); break;
            case DeleteGroupsRequest delete: _deletions.DeleteGroups(call, delete); break;
            default: throw new ArgumentException($"{message.ApiKey} is not served by a group coordinator", nameof(message));
        }
    }

    protected override void FireTimers()
    {
        while (_table.Timers.TryTakeDue(_table.Now, out GroupTimerKey key))
        {
            if (key.Kind == GroupTimerKind.Sweep)
            {
                _deletions.Sweep();
                continue;
            }

            if (!_table.Groups.TryGetValue(key.GroupId, out Group? group) || group.IsDead) continue;
            if (group.Membership is ClassicMembership classic) _rebalances.OnTimerExpired(classic, key);
            else ((IImageMembership)group.Membership).Take(new GroupInput(key));
            _table.DropIfUnused(group);
        }
    }
}
