using System.Text;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>A schedule stays within its node's memory, and its copies stay as small as the producer's batches.</summary>
public sealed class ScheduleLimitTests : DeliveryRig
{
    private static readonly PartitionLimits ForTenRecords = new() { ScheduleMemory = 10 * WaitingRecords.RecordBytes };

    private long Used => Node.ScheduleMemory.Account.Used;

    [Fact]
    public void At_the_limit_new_records_are_refused_and_cancellations_pass()
    {
        Limits = ForTenRecords;
        LeadAlone();
        for (int i = 0; i < 7; i++) Write($"{i}", In(10));
        Answer refused = Send(Record("key", "7", In(10)).Build());
        Assert.Equal(KafkaError.PolicyViolation, refused.Error);
        Assert.Contains($"672 of 960 bytes ({ScheduleMemory.Key})", refused.Message);
        Write("-", $"{ScheduleHeaders.CancelOffset}=0");
        Write("7", In(10));
        Reopen();
        Assert.Equal(0, Used);
        LeadAlone();
        Assert.Equal(7, DeliverAfter(10).Count);
        Assert.Equal(0, Used);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    public void A_leader_with_too_little_memory_delivers_all_records_in_order(int cancelled)
    {
        LeadAlone();
        foreach (int due in Enumerable.Range(0, 60).Select(i => i * 37 % 60)) Write($"{due}", In(due + 2), $"{ScheduleHeaders.Id}={due}");
        for (int due = 0; due < cancelled; due++) Write("-", $"{ScheduleHeaders.Cancel}={due}");
        Limits = ForTenRecords;
        Restart();
        ApplyRetention();
        for (int due = 0; due < 60; due++)
        {
            Assert.Equal(due < cancelled ? [] : [$"{due}"], DeliverAfter(1));
            Assert.InRange(Used, 0, Limits.ScheduleMemory);
            _replica.ApplyRetention();
            Settle();
            if (due % 17 == 0) Restart();
        }
    }

    [Fact]
    public void An_idle_schedule_shrinks_to_its_share_and_reads_the_rest_again_later()
    {
        Limits = ForTenRecords;
        LeadAlone();
        for (int i = 0; i < 6; i++) Write($"{i}", In(900));
        _outside.Tasks.Clear();
        ScheduleMemory.Holder other = new("other", () => { });
        Node.ScheduleMemory.Resize(other, 4 * WaitingRecords.RecordBytes);
        Settle();
        Assert.Equal((6, 3), (Status.Waiting, Status.Next.Count));
        Write("-", $"{ScheduleHeaders.CancelOffset}=5");
        Node.ScheduleMemory.Resize(other, 0);
        Assert.Equal(5, Status.Waiting);
        Pass(601);
        Assert.Equal(5, Status.Next.Count);
    }

    [Fact]
    public void A_transaction_that_is_larger_than_the_memory_arrives_whole()
    {
        LeadAlone();
        Write("before", In(5));
        RecordBatchBuilder batch = new();
        for (char value = 'a'; value <= 'z'; value++) batch.Add(NowMs, null, [(byte)value]);
        BeginTransaction(batch);
        Limits = ForTenRecords;
        Restart();
        Assert.Equal(["before"], DeliverAfter(5));
        EndTransaction(isCommit: true);
        Assert.Equal("abcdefghijklmnopqrstuvwxyz", string.Concat(DeliverAfter(1)));
    }

    [Theory]
    [InlineData(900, CompressionType.Gzip)]
    [InlineData(1, CompressionType.None)]
    internal void A_copy_keeps_the_producers_codec_if_that_makes_it_smaller(int length, CompressionType codec)
    {
        LeadAlone();
        RecordBatchBuilder batch = Record("key", new string('x', length));
        batch.Compression = CompressionType.Gzip;
        Produce(batch);
        Delivery move = TakeDelivery();
        Assert.Equal((codec, length), (new RecordBatchView(move.Batch).Compression, Assert.Single(ValuesOf(move)).Length));
    }

    [Fact]
    public void Mixed_times_fill_their_moves_although_only_a_part_of_the_copies_fits()
    {
        const int Records = 1_000;
        (Limits, ScanBytes) = (new() { ScheduleMemory = 600_000 }, 2_000);
        Config = Config with { Schedule = Config.Schedule! with { MaxRecords = Records } };
        LeadAlone();
        foreach (int[] times in Enumerable.Range(0, Records).Select(i => i * 371 % Records).Chunk(100))
        {
            RecordBatchBuilder batch = new() { Compression = CompressionType.Gzip };
            foreach (int due in times)
                batch.Add(NowMs, null, Text(due), KeyValuePair.Create(ScheduleHeaders.DeliverAt, (byte[]?)Text(NowMs + 60_000 + due)));
            Produce(batch);
        }

        Pass(61);
        List<List<string>> moves = [];
        while (_outside.Moves.Count > 0)
        {
            Assert.InRange(Node.ScheduleMemory.Cache.Used, 0, Limits.ScheduleMemory / 4);
            moves.Add(ValuesOf(AnswerDelivery(KafkaError.None)));
        }

        Assert.Equal(Enumerable.Range(0, Records).Select(due => $"{due}"), moves.SelectMany(values => values));
        Assert.InRange(moves.Count, 2, 20);
        Assert.Equal(0, Node.ScheduleMemory.Cache.Used);

        static byte[] Text(long number) => Encoding.ASCII.GetBytes($"{number}");
    }
}
