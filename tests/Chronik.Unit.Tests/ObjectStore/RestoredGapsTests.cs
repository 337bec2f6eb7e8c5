using Chronik.Model;
using Chronik.ObjectStore.Testing;

namespace Chronik.ObjectStore.Tests;

/// <summary>A cluster was restored without the offsets 10 to 19, and then rewrites its copy into an object that spans them.</summary>
public sealed class RestoredGapsTests
{
    private const long PointEnd = RecoveryGaps.Offsets + 40;
    private const long End = PointEnd + 10;

    private readonly MemoryStore _store = new();
    private readonly StoredTopic _topic =
        new() { Name = "orders", Id = Guid.NewGuid(), Partitions = 1, ReplicationFactor = 3, Configs = [] };

    private readonly List<RemoteRange> _uploads = [];
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;
    private LeaderEpoch _epoch = new(1);
    private int _owner = 1;

    public RestoredGapsTests()
    {
        _store.Clock = () => _now;
        StoredCluster cluster = new() { ClusterId = "first", NextProducerId = 7, Topics = [_topic] };
        Assert.True(_store.TryCreate(StoreKeys.Cluster(_owner, KafkaOffset.Zero), StoredJson.ToBytes(cluster), default));
        Upload(Range(0, 10));
        Upload(Range(20, 30));
    }

    private PartitionId Id => new(new TopicId(_topic.Id), 0);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_transaction_after_the_point_is_cut_off(int takeOvers)
    {
        Restore();
        for (int i = 0; i < takeOvers; i++) TakeOver();
        UploadPastPoint();
        Rewrite(first: 0);

        RestoredPartition plan = NewPlanner().PlanRestore().Find(Id);

        Assert.Null(plan.MissedEnd);
        Assert.Equal(_uploads[..^1], plan.Chosen());
    }

    [Theory]
    [InlineData(30, false)]
    [InlineData(30, true)]
    [InlineData(35, false)]
    [InlineData(35, true)]
    public void An_outline_fills_no_gap_with_an_object_that_the_restore_has_left_behind(long gapStart, bool isGapPlanned)
    {
        RemoteRange leftBehind = Range(30, 40);
        Restore();
        Create(leftBehind);
        if (gapStart > 30) Upload(Range(30, gapStart));
        RemoteRange lost = Range(gapStart, PointEnd);
        if (!isGapPlanned) Upload(lost);
        Upload(Range(PointEnd, End));
        string outline = PlanOutline();
        Delete(lost);

        Assert.Equal(_uploads, Complete(outline));
    }

    [Theory]
    [InlineData(30)]
    [InlineData(PointEnd)]
    public void An_outline_keeps_the_restored_part_of_an_object_that_the_former_cluster_has_joined_later(long lastFrom)
    {
        RemoteRange joined = Range(20, 40) with { Number = 1, JoinedIn = _epoch.Value };
        Restore();
        Create(joined);
        Delete(_uploads[1]);
        Upload(Range(lastFrom, End));

        Assert.Equal([_uploads[0], joined with { Next = new KafkaOffset(30) }, _uploads[1]], Complete(PlanOutline()));
    }

    [Fact]
    public void Records_that_only_the_rewrite_has_are_restored()
    {
        Restore();
        UploadPastPoint();
        Delete(_uploads[1]);
        AssertRestoreTakes(Rewrite(first: 0));
    }

    [Fact]
    public void A_surviving_node_may_have_records_in_a_gap_of_the_store()
    {
        TakeOver();
        UploadPastPoint();
        AssertRestoreTakes(Rewrite(first: 0));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void An_object_that_the_survivor_names_is_restored_although_the_take_over_has_not_seen_it(bool hasUploaded, int laterTakeOvers)
    {
        TakeOverWithoutSeeing(Range(30, 40));
        if (hasUploaded) Upload(Range(40, End));
        for (int i = 0; i < laterTakeOvers; i++) TakeOver();
        Assert.Equal(_uploads, PlanLatest());
    }

    [Fact]
    public void An_object_that_the_take_over_has_not_seen_outlasts_an_erasure_in_the_first_upload_of_the_survivor()
    {
        TakeOverWithoutSeeing(Range(30, 40));
        Upload(Range(40, End) with { Number = 1 }); // The ordinary object is deleted by now.
        RangeList.Write(_store, Id, _epoch, count: 1, _uploads, default);
        Assert.Equal(_uploads, PlanLatest());
    }

    [Theory]
    [InlineData(40)]
    [InlineData(45)]
    public void An_object_that_neither_the_take_over_nor_the_survivor_knows_does_not_replace_a_lost_one(long lostTo)
    {
        RemoteRange diverging = Range(30, 40);
        TakeOver();
        Create(diverging);
        Upload(Range(lostTo, End));
        Assert.Equal(_uploads, PlanLatest());
    }

    [Fact]
    public void A_rewrite_that_the_survivor_names_is_restored_although_the_old_cluster_has_not_written_its_list()
    {
        RemoteRange[] rewritten = [Range(0, 30) with { Number = 1 }, Range(0, 40) with { Number = 2 }];
        Array.ForEach(rewritten, Create);
        RangeList.Write(_store, Id, _epoch, count: 1, [rewritten[0]], default);
        ReplaceOwner(NewPlanner().PlanTakeOver(_ => [rewritten[1]])!);
        RangeList.Write(_store, Id, _epoch, count: 1, [rewritten[1]], default);
        Assert.Equal([rewritten[1]], PlanLatest());
    }

    [Theory]
    [InlineData(40, true)]
    [InlineData(40, false)]
    [InlineData(60, false)]
    public void A_take_over_keeps_what_a_restored_cluster_has_uploaded_again_after_its_cut(long uploadedTo, bool isSeen)
    {
        Create(Range(30, 50) with { TransactionsTo = new KafkaOffset(50) });
        PartitionPoint ends = new(Start: 0, StableEnd: 35, End: 45);
        new RestorePoint { Topics = new() { [_topic.Id] = [ends] }, Uncopied = [], Deleted = [] }.Write(_store, _owner, default);
        Restore();
        RemoteRange again = Range(30, uploadedTo);
        if (isSeen) Create(again);
        TakeOverWithoutSeeing(again);
        Assert.Equal(Math.Max(ends.End, uploadedTo), NewPlanner().PlanRestore(RestoreTarget.Latest).Find(Id).End.Value);

        Upload(Range(uploadedTo, End));

        Assert.Equal(_uploads, PlanLatest());
    }

    [Fact]
    public void Ranges_that_the_survivor_has_written_to_another_store_do_not_extend_the_plan()
    {
        RemoteRange own = Range(30, End) with { Epoch = new LeaderEpoch(_epoch.Value + RecoveryGaps.Epochs) };
        Assert.Equal(_uploads, NewPlanner().PlanTakeOver(_ => [.. _uploads, own])!.Find(Id).Chosen());
    }

    [Fact]
    public void Records_that_the_survivor_lacks_stay_in_the_plan()
    {
        ReplaceOwner(NewPlanner().PlanTakeOver(_ => _uploads[..1])!);
        Assert.Equal(_uploads, PlanLatest());
    }

    [Fact]
    public void A_damaged_plan_of_an_earlier_owner_stops_no_restore()
    {
        Restore();
        string key = StoreKeys.Owner(_owner);
        TakeOver();
        UploadPastPoint();
        _store.Delete([key], default);
        Assert.True(_store.TryCreate(key, "damaged"u8.ToArray(), default));
        AssertRestoreTakes(Rewrite(first: 0));
    }

    [Fact]
    public void Records_whose_deletion_does_not_count_yet_are_restored()
    {
        Restore();
        UploadPastPoint();
        Rewrite(first: 5);
        Assert.Equal(_uploads, NewPlanner().PlanRestore(RestoreTarget.Latest).Find(Id).Chosen());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(15)]
    public void A_topic_is_restored_as_it_was_before_the_rewrite(long logStart)
    {
        Restore();
        UploadPastPoint();
        if (logStart > 0) Delete(_uploads[0]);
        DateTimeOffset asOf = _now;
        Rewrite(logStart);
        RestorePlanner planner = NewPlanner();

        RestoredTopic plan = planner.PlanKept(_topic, planner.List(_topic), asOf, expiredUntil: DateTimeOffset.MinValue);

        Assert.Equal(_uploads, plan.Partitions[0].Chosen());
    }

    [Fact]
    public void Deleted_records_come_back_without_those_that_a_recovery_before_the_last_has_left_behind()
    {
        RemoteRange leftBehind = Range(30, 35);
        Restore();
        Create(leftBehind);
        Upload(Range(PointEnd, End) with { LogStart = new KafkaOffset(PointEnd) });
        Restore();
        RestorePlanner planner = NewPlanner();

        RestoredTopic plan = planner.PlanKept(_topic, planner.List(_topic), DateTimeOffset.MaxValue, expiredUntil: DateTimeOffset.MinValue);

        Assert.Equal(_uploads, plan.Partitions[0].Chosen());
    }

    [Fact]
    public void What_a_recovery_before_the_last_has_left_behind_fills_no_gap()
    {
        RemoteRange leftBehind = Range(30, 35);
        Restore();
        Create(leftBehind);
        Upload(Range(PointEnd, End));
        Restore();

        Assert.Equal(_uploads, NewPlanner().PlanRestore(RestoreTarget.Latest).Find(Id).Chosen());
    }

    [Fact]
    public void The_rewrite_of_the_last_restore_counts_although_its_list_is_gone()
    {
        RemoteRange listed = Rewrite(first: 0);
        Create(Range(25, End) with { Number = 2 }); // Of a later rewrite, which did not end.
        Restore();
        _store.Delete([NewPlanner().PreviousPlan!.Find(Id).List!], default);
        Upload(Range(End, End + RecoveryGaps.Offsets));
        Assert.Equal([listed, _uploads[^1]], NewPlanner().PlanRestore().Find(Id).Chosen());
        Restore();
        Assert.Equal([listed, _uploads[^1]], NewPlanner().PlanRestore().Find(Id).Chosen());
        Assert.Equal([listed, _uploads[^1]], Complete(NewPlanner().PlanRestore().Find(Id).ToOutline()));
    }

    [Fact]
    public void A_later_rewrite_counts_if_both_lists_and_the_restored_objects_are_gone()
    {
        RemoteRange replaced = Rewrite(first: 0);
        Restore();
        RemoteRange later = Range(0, End) with { Number = 2 };
        Create(later);
        _store.Delete([NewPlanner().PreviousPlan!.Find(Id).List!, StoreKeys.Range(Id, replaced)], default);
        foreach (RemoteRange range in _uploads.ToList()) Delete(range);
        Upload(Range(End, End + RecoveryGaps.Offsets));
        Assert.Equal([later, _uploads[^1]], NewPlanner().PlanRestore().Find(Id).Chosen());
    }

    private void AssertRestoreTakes(RemoteRange rewritten)
    {
        RestoredPartition plan = NewPlanner().PlanRestore().Find(Id);
        Assert.Equal([rewritten], plan.Chosen());
        Assert.Equal(PointEnd, plan.MissedEnd);
    }

    private IReadOnlyList<RemoteRange> PlanLatest() => NewPlanner().PlanRestore(RestoreTarget.Latest).Find(Id).Chosen();

    private string PlanOutline() => NewPlanner().PlanRestore(RestoreTarget.Latest).Find(Id).ToOutline();

    private IReadOnlyList<RemoteRange> Complete(string outline) =>
        RestoredPartition.ReadOutline(outline).CompleteOutline(_store, Id, default).Chosen();

    private RestorePlanner NewPlanner() => new(_store, _owner, requests: 1, default);

    private void Restore() => ReplaceOwner(NewPlanner().PlanRestore());

    private void TakeOver() => ReplaceOwner(NewPlanner().PlanTakeOver(_ => _uploads)!);

    /// <summary>The survivor's log names an object that the store lists only after the plan is made.</summary>
    private void TakeOverWithoutSeeing(RemoteRange last)
    {
        _uploads.Add(last);
        TakeOver();
        Create(last);
    }

    private void ReplaceOwner(RestorePlan plan)
    {
        _owner++;
        _epoch = new LeaderEpoch(plan.Epoch + 1);
        Assert.True(new StoredOwner { ClusterId = $"cluster {_owner}", Restores = plan }.TryWrite(_store, _owner, default));
    }

    private void UploadPastPoint()
    {
        Upload(Range(30, PointEnd));
        PartitionPoint ends = new(Start: 0, PointEnd, PointEnd);
        new RestorePoint { Topics = new() { [_topic.Id] = [ends] }, Uncopied = [], Deleted = [] }.Write(_store, _owner, default);
        Upload(Range(PointEnd, End) with { TransactionsTo = new KafkaOffset(End) });
    }

    private RemoteRange Rewrite(long first)
    {
        _now += TimeSpan.FromMinutes(1);
        RemoteRange range = Range(first, End) with { Number = 1 };
        Create(range);
        RangeList.Write(_store, Id, _epoch, count: 1, [range], default);
        return range;
    }

    private RemoteRange Range(long first, long next) =>
        new(new KafkaOffset(first), new KafkaOffset(next), _epoch, KafkaOffset.Zero, Bytes: 100, MaxTimestamp: 1);

    private void Upload(RemoteRange range)
    {
        Create(range);
        _uploads.Add(range);
    }

    private void Delete(RemoteRange range)
    {
        _store.Delete([StoreKeys.Range(Id, range)], default);
        _uploads.Remove(range);
    }

    private void Create(RemoteRange range) => Assert.True(_store.TryCreate(StoreKeys.Range(Id, range), Array.Empty<byte>(), default));
}
