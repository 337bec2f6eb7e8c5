using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.ObjectStore.Tests;

public sealed class RemoteRangesTests
{
    [Fact]
    public void A_replaced_leaders_range_yields_to_its_successors()
    {
        RemoteRange[] committed = [Range(0, 10, 1), Range(10, 25, 3), Range(25, 30, 3)];
        RemoteRange[] leftBehind = [Range(10, 20, 2), Range(20, 40, 2)];
        Assert.Equal(committed, RemoteRanges.Choose(leftBehind.Concat(committed)));
    }

    [Fact]
    public void An_uncommitted_range_is_used_when_no_other_has_its_records() =>
        Assert.Equal([Range(0, 10, 1), Range(10, 20, 2)], RemoteRanges.Choose([Range(10, 20, 2), Range(0, 10, 1)]));

    [Fact]
    public void Ranges_below_the_start_of_the_log_are_skipped()
    {
        List<RemoteRange> chosen = RemoteRanges.Choose([Range(0, 10, 1), Range(20, 30, 1), Range(30, 40, 1, logStart: 25)]);
        Assert.Equal([Range(20, 30, 1), Range(30, 40, 1, logStart: 25)], chosen);
        Assert.Equal(0, RemoteRanges.CountMissing(chosen));
    }

    [Fact]
    public void A_range_that_was_uploaded_twice_because_an_answer_was_lost_hides_no_other()
    {
        RemoteRange[] committed = [Range(5, 12, 1, logStart: 5), Range(12, 20, 1, logStart: 5)];
        Assert.Equal(committed, RemoteRanges.Choose([Range(0, 10, 1), .. committed]));
    }

    [Fact]
    public void Without_a_list_the_objects_of_an_erasure_fill_the_gaps_and_the_end()
    {
        RemoteRange[] log = [Rewritten(0, 5), Range(5, 10, 1), Rewritten(10, 15), Range(15, 20, 1), Rewritten(20, 25)];
        Assert.Equal(log, RemoteRanges.Choose(log));
    }

    [Fact]
    public void Without_a_list_a_whole_rewrite_does_not_continue_the_objects_that_it_replaces() =>
        Assert.Equal([Range(0, 10, 1)], RemoteRanges.Choose([Range(0, 10, 1), Rewritten(0, 10), Rewritten(10, 20)]));

    [Fact]
    public void A_joined_range_is_preferred_to_its_parts_and_to_older_joins()
    {
        RemoteRange[] log = [Joined(0, 30, joinedIn: 3), Range(30, 40, 1)];
        RemoteRange[] unlisted = [Range(0, 10, 1), Range(20, 30, 1), Joined(0, 20, joinedIn: 1), Joined(20, 40, joinedIn: 2)];
        Assert.Equal(log, RemoteRanges.Choose(unlisted.Concat(log)));
    }

    [Fact]
    public void After_a_take_over_the_beginning_of_a_joined_range_fills_the_gap_before_the_survivors_ranges()
    {
        RemoteRange joined = Joined(0, 30, joinedIn: 1);
        RemoteRange shortened = joined with { Next = new KafkaOffset(20) };
        RemoteRange[] parts = [Range(0, 10, 1), Range(10, 20, 1)];
        RemoteRange own = Range(20, 25, 1_001);

        Assert.Equal([.. parts, own], RemoteRanges.Choose([joined, own, .. parts]));
        Assert.Equal([shortened, own], RemoteRanges.Choose([joined, own, parts[0]]));
        Assert.Equal([joined], StandIns.Covering(shortened, [joined, own]));
    }

    [Fact]
    public void Parts_stand_in_for_their_joined_range_but_not_those_of_an_earlier_cluster()
    {
        RemoteRange joined = Joined(0, 20, joinedIn: 1_003) with { Epoch = new LeaderEpoch(1_002) };
        Assert.Equal([Range(0, 10, 1_001), Range(10, 20, 1_002)], StandIns.Covering(joined, [Range(10, 20, 1_002), Range(0, 10, 1_001)]));
        Assert.Null(StandIns.Covering(joined, [Range(0, 10, 1), Range(10, 20, 1_002)]));
    }

    [Fact]
    public void Missing_objects_are_counted() =>
        Assert.Equal(5, RemoteRanges.CountMissing(RemoteRanges.Choose([Range(10, 20, 1), Range(25, 30, 1)])));

    [Fact]
    public void Object_names_describe_their_content()
    {
        PartitionId partition = new(new TopicId(Guid.NewGuid()), 7);
        RemoteRange range = Range(5, 1L << 40, 12, logStart: 3);
        Assert.Equal(range, StoreKeys.RangeOf(partition, StoreKeys.Range(partition, range)));
        RemoteRange described = range with { Bytes = 17, MaxTimestamp = 1_000 };
        Assert.Equal(described, StoreKeys.RangeOf(partition, StoreKeys.Range(partition, described)));
        Assert.Null(StoreKeys.RangeOf(partition with { Partition = 8 }, StoreKeys.Range(partition, range)));
        Assert.Null(StoreKeys.Parse("5-5-1-0"));
        Assert.Null(StoreKeys.Parse("5-+6-1-0"));
        Assert.Null(StoreKeys.Parse("a"));
    }

    [Fact]
    public void An_object_with_any_flipped_bit_is_refused()
    {
        PartitionId partition = new(new TopicId(Guid.NewGuid()), 7);
        RemoteRange range = Range(5, 9, 1);
        StoredAbort[] aborts = [new(17, new KafkaOffset(5), new KafkaOffset(8))];
        byte[] batches = new RecordBatchBuilder().Add(1, null, [1]).Build();
        byte[] content = [.. batches, .. new byte[RangeObject.FooterBytes(aborts.Length)]];
        RangeObject.Seal(content, partition, range, aborts);
        Assert.Equal(batches, RangeObject.Open(content, partition, range).Batches.ToArray());
        Assert.Equal(aborts, RangeObject.Open(content, partition, range).Aborts);
        Assert.Throws<InvalidDataException>(() => RangeObject.Open(content, partition, Range(5, 10, 1)));
        Assert.Throws<InvalidDataException>(() => RangeObject.Open(content.AsMemory(0, 20), partition, range));
        for (int i = 0; i < content.Length; i++)
        {
            content[i] ^= 0x10;
            Assert.Throws<InvalidDataException>(() => RangeObject.Open(content, partition, range));
            content[i] ^= 0x10;
        }
    }

    private static RemoteRange Joined(long first, long next, int joinedIn) =>
        StoreKeys.Parse($"{first}-{next}-1-0-1-1-1-0-{joinedIn}")!.Value;

    private static RemoteRange Rewritten(long first, long next) => StoreKeys.Parse($"{first}-{next}-2-0-1-1-{next}")!.Value;

    private static RemoteRange Range(long first, long next, int epoch, long logStart = 0) =>
        new(new KafkaOffset(first), new KafkaOffset(next), new LeaderEpoch(epoch), new KafkaOffset(logStart));
}
