using Chronik.Model;
using Chronik.Protocol.Messages;
using static Chronik.Groups.Tests.Requests;

namespace Chronik.Groups.Tests;

/// <summary>The offsets of a deleted topic come back with an undo.</summary>
public sealed class KeptOffsetsTests
{
    private const long KeepMs = 3_600_000;

    private static readonly TopicId Deleted = new(new Guid("11111111-1111-1111-1111-111111111111"));
    private static readonly TopicId Undone = new(new Guid("22222222-2222-2222-2222-222222222222"));
    private static readonly TopicId Other = new(new Guid("33333333-3333-3333-3333-333333333333"));

    private readonly GroupRig _rig = new(new GroupLimits { InitialRebalanceDelayMs = 0, DeletedOffsetsRetentionMs = KeepMs });

    [Fact]
    public void Offsets_are_hidden_until_the_undo_and_survive_a_new_coordinator()
    {
        CommitAndDelete(10, 20, 500);
        _rig.Pass(10);
        _rig.Compact();
        _rig.Restart();
        _rig.Step(() => _rig.Core.DeleteOffsetsWithoutTopic((_, _) => false));
        Assert.Equal([-1, -1, -1], Offsets());
        OffsetFetchRequest all = new() { Groups = [new() { GroupId = GroupRig.GroupName, Topics = null }] };
        Assert.Empty(_rig.Get<OffsetFetchResponse>(all, 9).Groups[0].Topics);
        _rig.Commit(CommitOf(7, partition: 1, topicId: Undone.Value));

        Undo(Undone);

        _rig.Restart();
        Assert.Equal([10, 7, 100], Offsets());
    }

    [Fact]
    public void Another_name_or_another_source_gets_no_offsets()
    {
        CommitAndDelete(10);
        UndoneTopic[] topics = [new("returns", Undone, Deleted, _ => new(100)), new("orders", Undone, Other, _ => new(100))];
        _rig.Step(() => _rig.Core.GiveOffsetsBack(topics));
        Assert.Equal((-1, -1), (_rig.Fetch(), _rig.Fetch(topic: "returns")));
    }

    [Fact]
    public void A_topic_gets_the_offsets_once_and_a_second_undo_gets_them_again()
    {
        CommitAndDelete(10);
        Undo(Undone);
        _rig.Get<OffsetDeleteResponse>(
            new OffsetDeleteRequest { GroupId = GroupRig.GroupName, Topics = [new() { Name = "orders", Partitions = [new()] }] }, 0);
        _rig.Restart();
        Undo(Undone);
        Assert.Equal(-1, _rig.Fetch());

        Undo(Other);

        Assert.Equal(10, _rig.Fetch());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_coordinator_that_has_missed_the_deletion_gives_the_offsets_back(bool commitsWithId)
    {
        _rig.Commit(CommitOf(10, topicId: commitsWithId ? Deleted.Value : default));
        _rig.Pass(10);
        _rig.Restart();
        _rig.HoldWrites = true;
        _rig.Step(() => _rig.Core.DeleteOffsetsWithoutTopic((_, _) => false));
        Undo(Undone);
        _rig.Commit();
        _rig.Commit();
        Assert.Equal(10, _rig.Fetch());
    }

    [Fact]
    public void Kept_offsets_expire_and_their_empty_group_with_them()
    {
        CommitAndDelete(10);
        _rig.Pass(KeepMs - _rig.Limits.OffsetsRetentionCheckMs);
        Assert.Equal(1, _rig.Core.OffsetCount);
        _rig.Pass(2 * _rig.Limits.OffsetsRetentionCheckMs);
        Assert.Equal((0, 0), (_rig.Core.OffsetCount, _rig.Core.GroupCount));
    }

    private void CommitAndDelete(params long[] offsets)
    {
        foreach ((int partition, long offset) in offsets.Index()) _rig.Commit(CommitOf(offset, partition: partition));
        _rig.Step(() => _rig.Core.DeleteTopicOffsets("orders", Deleted));
    }

    private void Undo(TopicId id) => _rig.Step(() => _rig.Core.GiveOffsetsBack([new("orders", id, Deleted, _ => new(100))]));

    private long[] Offsets() => [.. Enumerable.Range(0, 3).Select(partition => _rig.Fetch(partition: partition))];
}
