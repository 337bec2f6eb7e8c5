using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The members of a share group (KIP-932), and the partitions whose leaders deliver records to it.</summary>
internal sealed class ShareMembership(Group group, GroupTable table)
    : ImageMembership<ShareGroup, ShareGroupMember>(group, table, ShareGroupRecords.Instance)
{
    public override string TypeName => "share";

    public override bool IsVestigial => base.IsVestigial && Image.Known.Count == 0;

    /// <summary>The leaders of existing partitions remember the group until an administrator deletes it.</summary>
    public override bool Expires => Table.Topics is { } topics && !Image.Known.Any(one => topics.FindTopic(one.Id.Topic) is not null);

    public override bool IsSubscribedTo(string topic) => Image.Members.Values.Any(member => member.Topics.Contains(topic));

    public override KafkaError AdmitCommit(OffsetCommitRequest request, short version) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitCommit(TxnOffsetCommitRequest request) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitFetch(string? memberId, int memberEpoch) => KafkaError.GroupIdNotFound;

    public override KafkaError AdmitOffsetDeletion() => KafkaError.GroupIdNotFound;

    public override long EstimateLiveBytes() => Bytes + (24L * Image.Known.Count);

    /// <summary>The leaders forget the group first. If one does not answer, the group stays, and can be deleted again.</summary>
    public override void Leave(Action<KafkaError> left) =>
        End(Image.Known, errors => left(errors.FirstOrDefault(error => error != KafkaError.None)));

    /// <summary>Makes the leaders of partitions forget the group.</summary>
    /// <param name="ended">Gets an error for each partition, in the order of the set.</param>
    public void End(PartitionSet partitions, Action<IReadOnlyList<KafkaError>> ended) =>
        Table.Shares.Send(Id, ShareOrderKind.Delete, [.. partitions.Select(one => new SharePlace(one.Id))], answers =>
            ended([.. answers.Select(answer => answer.Error == KafkaError.UnknownTopicOrPartition ? KafkaError.None : answer.Error)]));

    public override void Unload()
    {
        Table.Timers.Cancel(GroupTimerKey.BeginOf(this));
        base.Unload();
    }

    public override void Take(GroupInput input)
    {
        if (input is { Call: null, Shares: null, Timer.Kind: GroupTimerKind.Begin }) Begin();
        else base.Take(input);
    }

    /// <summary>The leaders of some partitions have begun or ended to deliver records.</summary>
    public void Note(PartitionSet begun, PartitionSet ended) =>
        Take(new GroupInput(GroupTimerKey.BeginOf(this)) { Shares = new SharesChanged(begun, ended) });

    /// <summary>Asks the leaders of new partitions to deliver records. Repeated until all have answered.</summary>
    private void Begin()
    {
        if (Image.Beginning.Count == 0) return;
        Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + (10 * RetryMs)); // The leaders may never answer.
        GroupConfig config = Table.ConfigOf(Id);
        long since = config.ShareOffsetReset switch
        {
            ShareOffsetReset.Earliest => SharePlace.Earliest,
            ShareOffsetReset.ByDuration => Table.Now - (long)config.ShareResetAge.TotalMilliseconds,
            _ => SharePlace.Latest,
        };
        PartitionSet asked = Image.Beginning;
        SharePlace[] places =
            [.. asked.Select(one => new SharePlace(one.Id, SinceMs: one.Epoch == ShareGroup.FromStart ? SharePlace.Earliest : since))];
        Table.Shares.Send(Id, ShareOrderKind.Begin, places, answers =>
        {
            if (Group.Membership != this || Group.IsDead) return;
            PartitionSet begun = PartitionSet.From(asked.Where((_, i) => answers[i].Error == KafkaError.None).Select(one => one.Id));
            if (begun.Count < asked.Count) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now + RetryMs);
            if (begun.Count > 0) Note(begun, PartitionSet.Empty);
        });
    }

    protected override int SessionTimeoutOf(ShareGroupMember member) => Config.Share.SessionTimeoutMs;

    protected override ShareStep NewStep() => new(Image, Table, Config.Share);

    protected override void Follow(ShareGroup before)
    {
        base.Follow(before);
        if (Image.Beginning.Count == 0) Table.Timers.Cancel(GroupTimerKey.BeginOf(this));
        else if (!Image.Beginning.IsSubsetOf(before.Beginning)) Table.Timers.Set(GroupTimerKey.BeginOf(this), Table.Now);
    }
}
