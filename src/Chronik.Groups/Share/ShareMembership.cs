using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The members of a share group (KIP-932), and the partitions whose leaders deliver records to it.</summary>
internal sealed class ShareMembership(Group group, GroupTable table)
    : ImageMembership<ShareGroup, ShareGroupMember>(group, table, ShareGroupRecords.Instance)
{
    private PartitionSet _unconfirmed = PartitionSet.Empty; // Their leaders have answered only an earlier coordinator.
    private bool _hasAdminRequest; // Leaders carry out an administrator's request.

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

    /// <summary>The leaders of existing partitions remember the group until an administrator deletes it.</summary>
    public override bool Expires =>
        !_hasAdminRequest && Table.Topics is { } topics && !Image.Known.Any(one => topics.FindTopic(one.Id.Topic) is not null);

    public override bool IsSubscribedTo(string topic) => Image.Members.Values.Any(member => member.Topics.Contains(topic));

    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitOffsetDeletion() => KafkaError.GroupIdNotFound;

    public override long EstimateLiveBytes() => Bytes + (24L * Image.Known.Count);

    /// <summary>The leaders forget the group first. If one does not answer, the group stays, and can be deleted again.</summary>
    public override void Leave(Action<KafkaError> left)
    {
        if (WhyBusy is not null) left(KafkaError.CoordinatorLoadInProgress);
        else End(Image.Known, errors => left(errors.FirstOrDefault(error => error != KafkaError.None)));
    }

    /// <summary>Sends an admin request to the leaders. No member joins meanwhile: it would lose what the leaders forget.</summary>
    public void SendAdminRequest(ShareOrderKind kind, IReadOnlyList<SharePlace> places, Action<IReadOnlyList<ShareAnswer>> answered)
    {
        _hasAdminRequest = true;
        Table.Shares.Send(Id, kind, places, answers =>
        {
            _hasAdminRequest = false;
            answered(answers);
        });
    }

    /// <summary>Makes the leaders of partitions forget the group.</summary>
    /// <param name="ended">Gets an error for each partition, in the order of the set.</param>
    public void End(PartitionSet partitions, Action<IReadOnlyList<KafkaError>> ended) =>
        SendAdminRequest(ShareOrderKind.Delete, [.. partitions.Select(one => new SharePlace(one.Id))], answers =>
            ended([.. answers.Select(answer => answer.Error == KafkaError.UnknownTopicOrPartition ? KafkaError.None : answer.Error)]));

    public override void Unload()
    {
        Table.Timers.Cancel(GroupTimerKey.BeginOf(this));
        base.Unload();
    }

    /// <summary>
    /// Asks the leaders again while members go on reading. Partitions have no state of the group after a restore from the object store, and
    /// may lack it after a standby has taken over.
    /// </summary>
    public override void Resume()
    {
        base.Resume();
        if (Image.Members.IsEmpty) return;
        _unconfirmed = Image.Initialized;
        Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now);
    }

    public override void Take(GroupInput input)
    {
        if (input.Call is { } call && WhyBusy is { } reason)
            Table.Reply(call.Token, GroupResponses.Error(input.Request!, call.Version, KafkaError.CoordinatorLoadInProgress, reason));
        else if (input.TimerKey.Kind == GroupTimerKind.Begin) Begin();
        else base.Take(input);
    }

    /// <summary>The leaders of some partitions have begun or ended to deliver records.</summary>
    public void Note(PartitionSet begun, PartitionSet ended) => Take(new GroupInput(null, null, default, new SharesChanged(begun, ended)));

    /// <summary>Asks the leaders of new partitions to deliver records. Repeated until all have answered.</summary>
    private void Begin()
    {
        PartitionSet asked = Image.Initializing.Union(_unconfirmed.Intersect(Image.Initialized));
        if (asked.Count == 0) return;
        Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + (10 * RetryMs)); // The leaders may never answer.
        if (_hasAdminRequest) return;
        GroupConfig config = Table.ConfigOf(Id);
        long since = config.ShareOffsetReset switch
        {
            ShareOffsetReset.Earliest => SharePlace.Earliest,
            ShareOffsetReset.ByDuration => Table.Now - (long)config.ShareResetAge.TotalMilliseconds,
            _ => SharePlace.Latest,
        };
        SharePlace[] places =
            [.. asked.Select(one => new SharePlace(one.Id, SinceMs: one.Epoch == ShareGroup.FromStart ? SharePlace.Earliest : since))];
        Table.Shares.Send(Id, ShareOrderKind.Begin, places, answers =>
        {
            if (Group.Membership != this || Group.IsDead || _hasAdminRequest) return;
            PartitionSet begun = PartitionSet.From(asked.Where((_, i) => answers[i].Error == KafkaError.None).Select(one => one.Id));
            if (begun.Count < asked.Count) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + RetryMs);
            _unconfirmed = _unconfirmed.Except(begun);
            PartitionSet initialized = begun.Intersect(Image.Initializing);
            if (initialized.Count > 0) Note(initialized, PartitionSet.Empty);
        });
    }

    protected override int SessionTimeoutOf(ShareGroupMember member) => Config.Share.SessionTimeoutMs;

    protected override ShareStep NewStep() => new(Image, Table, Config.Share);

    protected override void OnImageChanged(ShareGroup before)
    {
        base.OnImageChanged(before);
        if (!Image.Initializing.IsSubsetOf(before.Initializing)) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now);
    }
}
