using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The members of a share group (KIP-932), and the partitions whose leaders deliver records to it.</summary>
/// <remarks>
/// Each partition's leader keeps the group's state for that partition. A partition is initializing until its leader confirms that state,
/// and initialized afterwards; <c>Image.Known</c> has both kinds. The Begin timer asks the leaders to create the state.
/// </remarks>
internal sealed class ShareMembership(Group group, GroupTable table)
    : ImageMembership<ShareGroup, ShareGroupMember>(group, table, ShareGroupRecords.Instance)
{
    private const long BytesPerPartition = 24;
    private const int LeaderAnswerTimeoutMs = 10 * RetryMs;

    private PartitionSet _unconfirmed = PartitionSet.Empty; // Partitions that their leaders confirmed only to an earlier coordinator.
    private PartitionSet _full = PartitionSet.Empty; // Partitions whose leaders have refused the group, because they have too many.
    private PartitionSet _withoutMemory = PartitionSet.Empty; // Likewise, because the group is new and their nodes lack memory.
    private bool _hasAdminRequest; // True while the leaders carry out an administrator's request.
    private bool _wasInitialized;

    /// <summary>False once a leader has taken the group, also while a first member makes its partitions initializing again.</summary>
    public bool IsNew => !_wasInitialized && Image.Initialized.Count == 0;

    /// <summary>Why the group can take no member and no admin request now; null when it can.</summary>
    public string? WhyBusy
    {
        get
        {
            if (Table.Topics is null) return GroupTable.TopicsAreUnknown;
            return _hasAdminRequest ? "An administrator is changing the group." : null;
        }
    }

    public override string TypeName => "share";

    public override bool IsUnused => base.IsUnused && Image.Known.Count == 0 && !_hasAdminRequest;

    /// <summary>The group expires only when all its topics are deleted, because until then their leaders have state for it.</summary>
    public override bool Expires =>
        !_hasAdminRequest && Table.Topics is { } topics && !Image.Known.Any(partition => topics.FindTopic(partition.Id.Topic) is not null);

    public override bool IsSubscribedTo(string topic) => Image.SubscribedNames.Contains(topic);

    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitOffsetDeletion() => KafkaError.GroupIdNotFound;

    public override long EstimateLiveBytes() => Bytes + (BytesPerPartition * Image.Known.Count);

    /// <summary>
    /// Deletes the leaders' state before the group is deleted. If a leader fails, the group stays, and the client may retry.
    /// </summary>
    public override void Leave(Action<KafkaError> left)
    {
        if (WhyBusy is not null) left(KafkaError.CoordinatorLoadInProgress);
        else DeleteShareState(Image.Known, errors => left(errors.FirstOrDefault(error => error != KafkaError.None)));
    }

    /// <summary>Sends an admin request to the leaders. No member may join meanwhile, because the leaders may drop its state.</summary>
    public void SendAdminRequest(ShareOrderKind kind, IReadOnlyList<SharePlace> places, Action<IReadOnlyList<ShareAnswer>> answered)
    {
        _hasAdminRequest = true;
        Table.ShareRequests.Send(Id, kind, places, answers =>
        {
            _hasAdminRequest = false;
            answered(answers);
            if (!Group.IsDead) AdoptAddedPartitions();
        });
    }

    /// <summary>Makes the leaders of partitions forget the group.</summary>
    /// <param name="ended">Gets an error for each partition, in the order of the set.</param>
    public void DeleteShareState(PartitionSet partitions, Action<IReadOnlyList<KafkaError>> ended)
    {
        SharePlace[] places = [.. partitions.Select(partition => new SharePlace(partition.Id))];
        SendAdminRequest(ShareOrderKind.Delete, places, answers => ended([.. answers.Select(ErrorOf)]));

        // A deleted partition has no state left, which counts as a success.
        static KafkaError ErrorOf(ShareAnswer answer) =>
            answer.Error == KafkaError.UnknownTopicOrPartition ? KafkaError.None : answer.Error;
    }

    public override void Unload()
    {
        Table.Timers.Cancel(GroupTimerKey.BeginOf(this));
        base.Unload();
    }

    /// <summary>
    /// After loading, asks the leaders to confirm the initialized partitions again, while members go on reading. Leaders have no state of
    /// the group after a restore from the object store, and may lack it after a standby has taken over.
    /// </summary>
    public override void Resume()
    {
        base.Resume();
        AdoptAddedPartitions();
        if (Image.Members.IsEmpty && !IsNew) return; // A new group without members must still learn whether all leaders refuse it.
        _unconfirmed = Image.Initialized;
        Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now);
    }

    /// <summary>Makes the leaders of added partitions keep the group's jobs, even if no member subscribes to their topic now.</summary>
    public void AdoptAddedPartitions()
    {
        if (WhyBusy is not null || ShareStep.AddedPartitions(Image, Table.Topics!).Count == 0) return;
        Take(new GroupInput(Call: null, Request: null, TimerKey: default, new PartitionsAdded()));
    }

    public override void Take(GroupInput input)
    {
        if (input.Call is { } call && WhyBusy is { } reason)
            Table.Reply(call.Token, GroupResponses.Error(input.Request!, call.Version, KafkaError.CoordinatorLoadInProgress, reason));
        else if (input.Call is { } refused && WhyFull(input) is { } full)
            Table.Reply(refused.Token, GroupResponses.Error(input.Request!, refused.Version, KafkaError.GroupMaxSizeReached, full), full);
        else if (input.TimerKey.Kind == GroupTimerKind.Begin) InitializePartitions();
        else base.Take(input);
    }

    /// <summary>Records that the leaders of some partitions have initialized or deleted their state of the group.</summary>
    public void RecordShareState(PartitionSet initialized, PartitionSet deleted) =>
        Take(new GroupInput(Call: null, Request: null, TimerKey: default, new SharesChanged(initialized, deleted)));

    /// <summary>Null unless the member wants a topic of which it cannot get all partitions. It would otherwise wait in silence.</summary>
    private string? WhyFull(GroupInput input)
    {
        if (input.Request is not ShareGroupHeartbeatRequest { MemberEpoch: >= 0 } heartbeat) return null;
        if (_full.Count == 0 && _withoutMemory.Count == 0) return null;
        List<string> wanted = heartbeat.SubscribedTopicNames ?? Image.Members.GetValueOrDefault(input.MemberId)?.Topics.ToList() ?? [];
        const string Advice = "Delete those that nobody uses; 'chronik group list' shows them as Empty.";
        if (FirstWanted(_full) is { } full) return $"{full} has {ShareLimits.GroupsOfPartition} share groups, its fixed limit. {Advice}";
        if (FirstWanted(_withoutMemory) is not { } refusing) return null;
        return $"Share groups use {MemoryAccount.NewPercent} % of {ShareLimits.MemoryKey} on the leader of {refusing}, "
            + $"whose log has the size. {Advice}";

        string? FirstWanted(PartitionSet refused)
        {
            foreach (GrantedPartition partition in refused.Intersect(Image.Initializing))
            {
                if (Table.Topics!.FindTopic(partition.Id.Topic) is { } topic && wanted.Contains(topic.Name))
                    return $"{topic.Name}-{partition.Id.Partition}";
            }

            return null;
        }
    }

    /// <summary>Asks the leaders of new partitions to deliver records. Repeated until all have answered.</summary>
    private void InitializePartitions()
    {
        PartitionSet requested = Image.Initializing.Union(_unconfirmed.Intersect(Image.Initialized));
        if (requested.Count == 0) return;
        Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + LeaderAnswerTimeoutMs); // The leaders may never answer.
        if (_hasAdminRequest) return;
        GroupConfig config = Table.ConfigOf(Id);
        long since = config.ShareOffsetReset switch
        {
            ShareOffsetReset.Earliest => SharePlace.Earliest,
            ShareOffsetReset.ByDuration => Table.Now - (long)config.ShareResetAge.TotalMilliseconds,
            _ => SharePlace.Latest,
        };
        SharePlace[] places = [.. requested.Select(StartOf)];
        Table.ShareRequests.Send(Id, ShareOrderKind.Begin, places, answers => OnLeadersAnswered(requested, answers));

        // In a share group, a partition's Epoch holds only the flag FromStart.
        SharePlace StartOf(GrantedPartition partition) =>
            new(partition.Id, SinceMs: partition.Epoch == ShareGroup.FromStart ? SharePlace.Earliest : since);
    }

    private void OnLeadersAnswered(PartitionSet requested, IReadOnlyList<ShareAnswer> answers)
    {
        if (Group.Membership != this || Group.IsDead || _hasAdminRequest) return;
        if (Table.Limits.PlantedFault == GroupFault.KeepRefusal && _withoutMemory.Count > 0) return;
        PartitionSet confirmed = AnsweredWith(KafkaError.None);
        _full = AnsweredWith(KafkaError.GroupMaxSizeReached);
        // Once a leader has taken the group, it is no longer new, so the others will take it, too.
        _withoutMemory = confirmed.Count == 0 ? AnsweredWith(KafkaError.PolicyViolation) : PartitionSet.Empty;
        if (confirmed.Count < requested.Count) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + RetryMs);
        _unconfirmed = _unconfirmed.Except(confirmed);
        PartitionSet initialized = confirmed.Intersect(Image.Initializing);
        if (initialized.Count > 0) RecordShareState(initialized, deleted: PartitionSet.Empty);

        // A share group never expires. One that all leaders have refused has no position, so it ends with its members.
        bool isRefused = IsNew && _full.Count + _withoutMemory.Count == requested.Count;
        if (isRefused && Image.Members.IsEmpty) RecordShareState(initialized: PartitionSet.Empty, deleted: requested);

        PartitionSet AnsweredWith(KafkaError error) =>
            PartitionSet.From(requested.Where((_, i) => answers[i].Error == error).Select(partition => partition.Id));
    }

    protected override int SessionTimeoutOf(ShareGroupMember member) => Config.Share.SessionTimeoutMs;

    protected override ShareStep NewStep() => new(Image, Table, Config.Share);

    protected override void OnImageChanged(ShareGroup before, IEnumerable<string> changedMembers)
    {
        base.OnImageChanged(before, changedMembers);
        _wasInitialized |= before.Initialized.Count > 0;
        if (!Image.Initializing.IsSubsetOf(before.Initializing)) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now);
    }
}
