using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using static Chronik.Cli.Tests.ImportFixture;

namespace Chronik.Cli.Tests;

public sealed class CopyAppendTests
{
    private readonly PartitionCopy _copy = new(new ImportRoute(new("t", 0), "source", IsCompacted: false, default, default));

    [Theory]
    [InlineData(RecordBatchView.MagicAt, "the record at offset 1 has message format 1")]
    [InlineData(RecordBatchView.HeaderSize, "the batch at offset 1 is damaged")]
    public void The_copy_goes_up_to_a_batch_that_it_cannot_read_and_names_it(int changedByte, string reason)
    {
        byte[] bad = Batch("1 b 2");
        bad[changedByte] = 1;
        CopyAppend append = CopyAppend.Of(_copy, Fetched([.. Batch("0 a 1"), .. bad, .. Batch("2 c 3")]));
        Assert.Equal(Batch("0 a 1"), append.Batches.ToArray());

        (_copy.End, _copy.Position) = (append.End, append.Position);
        Assert.Matches(reason, Assert.Throws<ClientException>(() => CopyAppend.Of(_copy, Fetched(bad))).Message);
    }

    [Fact]
    public void An_aborted_batch_is_passed_but_does_not_end_the_copy_with_a_hole()
    {
        byte[] aborted = new RecordBatchBuilder { BaseOffset = new(1), ProducerId = 7, IsTransactional = true }.Add(1, null, [1]).Build();
        FetchResponse.PartitionData fetched = Fetched([.. Batch("0 a 1"), .. aborted, .. Batch("2 c 3")[..^1]]);
        fetched.AbortedTransactions = [new() { ProducerId = 7, FirstOffset = 1 }];
        CopyAppend append = CopyAppend.Of(_copy, fetched);
        Assert.Equal((1, 2, Batch("0 a 1").Length), (append.End, append.Position, append.Batches.Length));
    }

    [Fact]
    public void A_full_answer_does_not_extend_the_copy_into_the_sources_first_batch()
    {
        (_copy.Position, _copy.DeletableTo) = (5, 5);
        Assert.False(CopyAppend.Of(_copy, Fetched([], start: 5)).Changes(_copy));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 3)]
    [InlineData(7, 5)]
    public void The_copy_follows_a_deletion_only_as_far_as_the_importer_allows(long deletableTo, long start)
    {
        (_copy.End, _copy.Position, _copy.DeletableTo) = (9, 9, deletableTo);
        Assert.Equal(start, CopyAppend.Of(_copy, Fetched([], start: 5)).Start);
    }

    [Fact]
    public void The_pause_after_failures_grows_to_a_limit_and_a_success_ends_that()
    {
        double[] pauses = [.. "xxxxxx.x".Select(outcome =>
        {
            _copy.BeginAttempt();
            if (outcome == 'x') _copy.Fail("the disk is full");
            return _copy.IsHealthy ? 0 : _copy.Backoff.TotalMilliseconds;
        })];
        Assert.Equal([200, 400, 800, 1600, 3200, 3200, 0, 200], pauses);
    }

    [Fact]
    public void Lanes_share_one_rate()
    {
        CopyRate rate = new(limit: 1);
        rate.Count(1_000);
        Assert.InRange(rate.Count(1_000).TotalSeconds, 1_500, 2_000);
    }

    private static FetchResponse.PartitionData Fetched(byte[] batches, long start = 0) =>
        new() { Records = new MemoryRecords(batches), LogStartOffset = start, HighWatermark = 9, LastStableOffset = 9 };
}
