using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The members of a consumer group (KIP-848).</summary>
internal sealed class ConsumerMembership(Group group, GroupTable table)
    : ImageMembership<ConsumerGroup, ConsumerMember>(group, table, ConsumerRecords.Instance)
{
    /// <summary>Since this version, clients know the errors of this protocol.</summary>
    private const short CommitWithEpochSince = 9;

    private const long SearchAgainAfterMs = 600_000;
    private const long SearchPauseMs = 10_000;

    private HashSet<string>? _subscribedTopics; // The topics that members read; null until they are asked for.
    private NameList _expressions = NameList.Empty; // The regular expressions of all members.
    private TopicSearch? _lastSearch;
    private bool _hasNewExpression; // True if the last search lacks one of the expressions.
    private long _searchedAtMs;
    private bool _isDowngradeDue;

    public override string TypeName => "consumer";

    /// <summary>Each step drops the results of expressions that no member has, so the counts tell.</summary>
    protected override bool KnowsSubscriptions => Image.Expressions.Count >= _expressions.Count;

    public override bool IsSubscribedTo(string topic)
    {
        _subscribedTopics ??= [.. Image.SubscribedTopics];
        return _subscribedTopics.Contains(topic);
    }

    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version)
    {
        // A negative epoch comes from a client that is no member, such as an administrator.
        if (request.GenerationIdOrMemberEpoch < 0 && Image.Members.IsEmpty) return KafkaError.None;
        if (!Image.Members.TryGetValue(request.MemberId, out ConsumerMember? member)) return KafkaError.UnknownMemberId;
        bool isClassic = member.Classic is not null;
        if (version < CommitWithEpochSince && !isClassic) return KafkaError.UnsupportedVersion;
        KafkaError error = AdmitCommit(request.MemberId, request.GenerationIdOrMemberEpoch, PartitionsOf(request));
        if (!isClassic) return error;
        if (error == KafkaError.None) RestartSession(request.MemberId);
        return error == KafkaError.StaleMemberEpoch ? KafkaError.IllegalGeneration : error; // Classic clients do not know the newer error.
    }

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request)
    {
        // Old producers do not name a member, nor do producers whose consumer is in no group.
        if (request.GenerationId < 0 && (Image.Members.IsEmpty || request.MemberId.Length == 0)) return KafkaError.None;
        KafkaError error = AdmitCommit(request.MemberId, request.GenerationId, PartitionsOf(request));
        return error == KafkaError.StaleMemberEpoch ? KafkaError.IllegalGeneration : error; // Producers do not know the newer error.
    }

    /// <summary>
    /// Asks for the topics of the members' expressions: at once for a new expression; after a pause when the topics have changed or a
    /// result was lost; and from time to time, because ACLs may have changed.
    /// </summary>
    /// <param name="origin">The member that sent a heartbeat. The group gets the topics that this member may see.</param>
    private void SearchTopicsIfDue(in RequestOrigin origin)
    {
        if (_expressions.Count == 0) return;
        bool isOutdated = _lastSearch is null || !_lastSearch.Covers(Table.Topics)
            || Table.Now >= _searchedAtMs + SearchAgainAfterMs || !KnowsSubscriptions;
        bool isDue = _hasNewExpression || (isOutdated && Table.Now >= _searchedAtMs + SearchPauseMs);
        if (!isDue) return;
        _hasNewExpression = false;
        _lastSearch = new TopicSearch(Id, _expressions, Table.Topics!, origin.MaySee);
        _searchedAtMs = Table.Now;
        Table.Effects.Searches.Add(_lastSearch);
    }

    protected override int SessionTimeoutOf(ConsumerMember member) => member.Classic?.SessionTimeoutMs ?? Config.Consumer.SessionTimeoutMs;

    protected override ConsumerStep NewStep() => new(Image, Table, Config.Consumer);

    /// <summary>The group must keep <see cref="ConsumerMember.IsAcknowledged"/>, because a client acknowledges only once.</summary>
    protected override bool HasUnloggedChanges(ConsumerGroup before, ConsumerGroup after) =>
        !ReferenceEquals(before.Members, after.Members);

    protected override void OnImageChanged(ConsumerGroup before, IEnumerable<string> changedMembers)
    {
        _subscribedTopics = null;
        _isDowngradeDue = Downgrade.IsDue(Image);
        if (!ReferenceEquals(before.SubscribedExpressions, Image.SubscribedExpressions))
        {
            _expressions = NameList.From(Image.SubscribedExpressions.Keys);
            _hasNewExpression = _expressions.Any(expression => _lastSearch?.Expressions.Contains(expression) != true);
        }

        base.OnImageChanged(before, changedMembers);
    }

    protected override void OnAnswering(GroupInput input)
    {
        base.OnAnswering(input);
        if (Image.Members.GetValueOrDefault(input.MemberId) is { Classic: null }) SearchTopicsIfDue(input.Call!.Origin);
    }

    /// <summary>
    /// Makes the group classic again when only classic members are left. An earlier change of the group's type must be in the log first:
    /// until then, <c>PendingTombstones</c> holds the tombstones of the old type.
    /// </summary>
    protected override void OnSettled()
    {
        if (_isDowngradeDue && PendingTombstones.Count == 0 && Config.Migration.HasFlag(GroupMigration.Downgrade))
            Downgrade.Run(this, Table);
    }

    /// <summary>
    /// Accepts a commit with the member's epoch. Also accepts an older epoch if the member has owned each partition since that epoch, so
    /// that a rebalance does not fail the commits for partitions that the member keeps.
    /// </summary>
    private KafkaError AdmitCommit(string memberId, int epoch, IEnumerable<TopicPartition> partitions)
    {
        if (!Image.Members.TryGetValue(memberId, out ConsumerMember? member)) return KafkaError.UnknownMemberId;
        if (epoch == member.Epoch) return KafkaError.None;
        if (epoch > member.Epoch) return KafkaError.StaleMemberEpoch;
        if (Table.Limits.PlantedFault == GroupFault.CommitWithOldEpochs) return KafkaError.None;
        if (Table.Topics is not { } topics) return KafkaError.CoordinatorLoadInProgress;
        foreach ((string topic, int partition) in partitions)
        {
            if (topics.FindTopic(topic) is not { } known) return KafkaError.StaleMemberEpoch;
            PartitionId id = new(known.Id, partition);
            int? assignedAtEpoch = member.Assigned.EpochOf(id) ?? member.Revoked.EpochOf(id);
            if (assignedAtEpoch is null || epoch < assignedAtEpoch) return KafkaError.StaleMemberEpoch;
        }

        return KafkaError.None;
    }
}
