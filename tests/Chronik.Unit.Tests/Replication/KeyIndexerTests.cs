using System.Text;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>The <see cref="KeyIndexer"/> keeps the index equal to the stable part of the log.</summary>
public sealed class KeyIndexerTests : RecordRig
{
    public KeyIndexerTests() => Config = Config with { IsCompacted = false, KeyIndex = KeyIndexMode.On };

    private KeyIndex Index => _replica.View.Keys!;

    [Fact]
    public void A_record_enters_the_index_with_its_commit()
    {
        LeadThree();
        Write("a", "b", "a");
        Assert.Empty(OffsetsOf("a"));
        Confirm();
        Assert.Equal([0, 2], OffsetsOf("a"));
        Assert.Equal([1], OffsetsOf("b"));
    }

    [Theory]
    [InlineData(true, new long[] { 0, 1 })]
    [InlineData(false, new long[] { 1 })]
    public void The_index_waits_for_a_transaction_and_skips_an_aborted_one(bool isCommit, long[] offsets)
    {
        LeadAlone();
        BeginTransaction(Record("a", "inside"));
        Write("a");
        Assert.Empty(OffsetsOf("a"));
        EndTransaction(isCommit);
        Assert.Equal(offsets, OffsetsOf("a"));
        Assert.Equal(3, Index.End.Value);
    }

    [Fact]
    public void A_restart_builds_the_index_again_from_the_logs_start()
    {
        LeadAlone();
        Write("a", "b", "a");
        DeleteBefore(1);
        Restart();
        Settle();
        Assert.Equal([2], OffsetsOf("a"));
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    internal void A_step_reads_a_limited_number_of_expanded_bytes(CompressionType compression)
    {
        ScanBytes = 1_500;
        Config = Config with { KeyIndex = KeyIndexMode.Off };
        LeadAlone();
        RecordBatchBuilder batch = Record("a", new string('x', 1_000));
        batch.Compression = compression;
        for (int i = 0; i < 5; i++) Produce(batch);
        Configure(Config with { KeyIndex = KeyIndexMode.On });
        Assert.Equal(2, Index.End.Value);
        RunTasks();
        Assert.Equal(4, Index.End.Value);
        RunTasks();
        Assert.Equal([0, 1, 2, 3, 4], OffsetsOf("a"));
        Assert.DoesNotContain(ReplicaTask.IndexKeys, _outside.Tasks);
    }

    [Fact]
    public void Deleted_records_leave_the_index()
    {
        LeadAlone();
        Write("a", "b", "a");
        DeleteBefore(2);
        Assert.Equal([2], OffsetsOf("a"));
        Assert.Empty(OffsetsOf("b"));
    }

    [Fact]
    public void Switching_the_index_off_frees_its_memory()
    {
        LeadAlone();
        Write("a", "b", "a");
        Assert.NotEqual(0, Node.KeyMemory.Used);
        Configure(Config with { KeyIndex = KeyIndexMode.Off });
        Assert.Null(_replica.View.Keys);
        Assert.Equal(0, Node.KeyMemory.Used);
    }

    [Fact]
    public void An_index_without_memory_says_so_and_catches_up_later()
    {
        LeadAlone();
        Node.KeyMemory.AddForVersions("other", Node.KeyMemory.Limit);
        Write("a");
        Assert.Contains(KeyMemory.Key, Index.Problem);
        Node.KeyMemory.AddForVersions("other", -Node.KeyMemory.Limit);
        _time.Advance(TimeSpan.FromSeconds(1));
        Settle();
        Assert.Null(Index.Problem);
        Assert.Equal([0], OffsetsOf("a"));
    }

    [Fact]
    public void An_idle_index_gives_its_memory_to_topics_with_versions()
    {
        LeadAlone();
        Write("a");
        Node.KeyMemory.AddForVersions("other", Node.KeyMemory.Limit);
        Settle();
        Assert.Equal((0, Node.KeyMemory.Limit, 1), (Index.Bytes, Node.KeyMemory.Used, Node.KeyMemory.Blocked));
        Assert.Null(KeyRead.From(_replica.View, Index, new KeyQuery("a"u8.ToArray(), -1, 0, 1)));
    }

    [Fact]
    public void The_largest_topic_loses_its_index_in_the_middle_of_a_batch()
    {
        Limits = new PartitionLimits { KeyIndexMemory = 100_000 };
        LeadAlone();
        Write("a");
        RecordBatchBuilder batch = new();
        for (int i = 0; i < 10_000; i++) batch.Add(0, BitConverter.GetBytes(i), []);
        KeyIndex large = new("large", hasVersions: false, Node.KeyMemory, hash: default, evicted: () => { });
        large.Add(new RecordBatchView(batch.Build()));
        Settle();
        Assert.True(large.IsEvicted);
        Assert.InRange(large.Bytes, 70_000, 90_000);
        Assert.Equal([0], OffsetsOf("a"));
    }

    [Fact]
    public void A_batch_that_cannot_be_read_stops_only_the_index()
    {
        LeadAlone();
        byte[] batch = Record("a", "value").Build();
        batch[RecordBatchView.HeaderSize] = 126; // The record's length.
        RecordBatchStamp.RenewCrc(batch);
        Send(batch);
        Restart();
        Assert.Equal(KafkaError.None, Produce(Record("b", "value")));
        Assert.StartsWith("the batch at offset 0 cannot be read", Index.Problem);
    }

    private void Write(params string[] keys)
    {
        foreach (string key in keys) Produce(Record(key, "value"));
    }

    /// <summary>All that the index holds, also before the log's start.</summary>
    private IEnumerable<long> OffsetsOf(string key) =>
        Index.Find(new KeyQuery(Encoding.ASCII.GetBytes(key), 0, 0, MaxRecords: 100), KafkaOffset.Zero).Records.Select(one => one.Offset);
}
