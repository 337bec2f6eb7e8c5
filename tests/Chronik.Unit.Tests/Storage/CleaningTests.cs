using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage.Tests;

public class CleaningTests
{
    public static TheoryData<int> Seeds => new(Enumerable.Range(1, 20));

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void Every_key_keeps_its_last_value_in_random_histories(int seed)
    {
        using CompactedLog log = new(seed);
        for (int step = 0; step < 250; step++) log.DoSomething();
        log.CleanAll();
        Assert.True(log.RecordsRemoved > 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void A_power_failure_at_any_write_neither_loses_nor_duplicates_records(int seed)
    {
        long operations = Run(seed, long.MaxValue);
        for (long failAt = 1; failAt <= operations; failAt += 1 + (operations / 50))
        {
            try
            {
                Run(seed, failAt);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"seed {seed}, power lost at operation {failAt} of {operations}: {e.Message}", e);
            }
        }

        static long Run(int seed, long failAt)
        {
            using CompactedLog log = new(seed) { PowerFailsAt = failAt };
            for (int step = 0; step < 60; step++) log.DoSomething();
            log.CleanAll();
            return log.Operations;
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_walk_gets_each_offset_once_when_a_compaction_overtakes_it(int seed)
    {
        using CompactedLog log = new(seed) { Actions = [] };
        for (int i = 0; i < 3; i++)
        {
            log.Append($"kept {i}", "value");
            log.FillSegment();
        }

        List<string> keys = [];
        KafkaOffset next = KafkaOffset.Zero;
        log.Log.Walk(next, log.Log.NextOffset, maxBytes: seed * 30, (in batch) =>
        {
            Assert.Equal(next, batch.BaseOffset);
            Assert.True(batch.IsIntact);
            next = batch.NextOffset;
            foreach (RecordView record in batch.Records()) keys.Add(Encoding.UTF8.GetString(record.Key));
            if (next.Value == seed * 5) log.CleanAll();
        });

        Assert.True(log.RecordsRemoved > 0);
        Assert.Equal(log.Log.NextOffset, next);
        Assert.Equal(["kept 0", "kept 1", "kept 2"], keys.Where(key => key.StartsWith("kept", StringComparison.Ordinal)));
    }

    [Fact]
    public void When_the_keys_do_not_fit_the_next_pass_continues()
    {
        using CompactedLog log = new(7) { MemoryBytes = 3 * KeyMap.BytesPerKey, Actions = [CompactedLog.Appending] };
        for (int step = 0; step < 200; step++) log.DoSomething();
        log.Checkpoint();
        KafkaOffset before = KafkaOffset.Unknown;
        int passes = 0;
        while (log.Log.Cleaning.CleanedTo > before)
        {
            before = log.Log.Cleaning.CleanedTo;
            log.Checkpoint();
            log.Clean();
            passes++;
        }

        Assert.True(passes > 20, $"{passes} passes");
        Assert.Equal(0, log.Log.NeedForCleaning(log.Terms()).DirtyBytes);
    }

    [Fact]
    public void Tombstones_stay_until_their_time_is_over_and_every_replica_has_compacted()
    {
        using CompactedLog log = new(3) { TombstonesMayGo = false, Actions = [] };
        log.Append("k", "v");
        log.Append("k", null);
        log.FillSegment();
        log.CleanAll();
        Assert.Equal([("k", (string?)null)], log.Read().Where(record => record.Key == "k"));
        log.Pass(TimeSpan.FromDays(2));
        log.FillSegment();
        log.CleanAll();
        Assert.Contains(("k", (string?)null), log.Read());
        log.TombstonesMayGo = true;
        log.FillSegment();
        log.CleanAll();
        Assert.DoesNotContain("k", log.Read().Select(record => record.Key));
        Assert.True(log.Log.Cleaning.TombstonesTo > KafkaOffset.Zero);

        log.Append("k", "again");
        log.Append("k", null);
        log.FillSegment();
        log.CleanAll();
        log.Pass(TimeSpan.FromHours(20));
        log.FillSegment();
        log.CleanAll();
        Assert.Contains(("k", (string?)null), log.Read());
        log.Pass(TimeSpan.FromHours(5));
        log.FillSegment();
        log.CleanAll();
        Assert.DoesNotContain("k", log.Read().Select(record => record.Key));
    }

    [Fact]
    public void Compaction_removes_aborted_records_and_keeps_markers_as_long_as_tombstones()
    {
        using CompactedLog log = new(3) { Actions = [] };
        foreach (string value in (string[])["first", "aborted", "last", "aborted again"])
        {
            log.AppendToTransaction("k", value);
            log.EndTransaction(isCommit: !value.StartsWith("aborted", StringComparison.Ordinal));
            log.FillSegment();
        }

        log.CleanAll();
        Assert.Equal([("k", "last")], log.Read().Where(record => record.Key == "k"));
        Assert.True(log.RecordsRemoved > 150);
        Assert.Equal(4, log.CountMarkers());
        log.Pass(TimeSpan.FromDays(2));
        log.CleanAll();
        Assert.Equal(0, log.CountMarkers());
        Assert.Equal([("k", "last")], log.Read().Where(record => record.Key == "k"));
    }

    [Fact]
    public void New_segments_are_not_compacted_yet()
    {
        using CompactedLog log = new(3) { Actions = [], MinLag = TimeSpan.FromHours(1) };
        for (int i = 0; i < 3; i++) log.FillSegment();
        log.Checkpoint();
        Assert.Equal(0, log.Log.NeedForCleaning(log.Terms()).DirtyBytes);
        log.Pass(TimeSpan.FromHours(2));
        Assert.Equal(1, log.Log.NeedForCleaning(log.Terms()).Ratio);
        log.Clean();
        Assert.Equal(0, log.Log.NeedForCleaning(log.Terms()).Ratio);
    }

    [Fact]
    public void Small_segments_are_merged()
    {
        using CompactedLog log = new(3) { Actions = [] };
        for (int i = 0; i < 20; i++) log.FillSegment();
        int before = log.CountSegments();
        log.CleanAll();
        log.CleanAll();
        log.CleanAll();
        Assert.InRange(log.CountSegments(), 2, before / 3);
    }

    [Fact]
    public void Readers_keep_their_segment_during_compaction()
    {
        using CompactedLog log = new(3) { Actions = [] };
        for (int i = 0; i < 3; i++) log.FillSegment();
        log.Checkpoint();
        using FileRecords held = log.Log.Read(KafkaOffset.Zero, log.Log.NextOffset, 1 << 20, true)!;
        byte[] before = new byte[held.Length];
        held.CopyTo(before);
        log.CleanAll();
        byte[] after = new byte[held.Length];
        held.CopyTo(after);
        Assert.Equal(before, after);
    }

    [Fact]
    public void A_log_that_is_deleted_while_it_is_cleaned_leaves_nothing()
    {
        using CompactedLog log = new(3) { Actions = [] };
        for (int i = 0; i < 200; i++) log.Append(i % 9 == 0 ? "again and again" : $"key {i}", new string('x', 50));
        log.Checkpoint();
        using CleaningPass pass = log.Log.Clean(log.Terms());
        using IEnumerator<RewrittenSegments> run = pass.Run().GetEnumerator();
        Assert.True(run.MoveNext());
        log.Delete();
        run.Current.Dispose();
        Assert.Throws<ObjectDisposedException>(() => { while (run.MoveNext()) run.Current.Dispose(); });
        Assert.False(log.HasDirectory);
    }

    [Fact]
    public void The_key_hash_matches_the_published_values()
    {
        KeyHash hash = new(0x0706050403020100, 0x0f0e0d0c0b0a0908);
        Assert.Equal((0xe6a825ba047f81a3UL, 0x930255c71472f66dUL), hash.Compute([]));
        Assert.Equal((0x44af996bd8c187daUL, 0x45fc229b11597634UL), hash.Compute([0]));
    }

    [Fact]
    public void A_key_map_keeps_the_last_offset_of_a_limited_number_of_keys()
    {
        using KeyMap map = new(1000);
        for (int round = 0; round < 3; round++)
            for (int i = 0; i < 1000; i++) Assert.True(map.TryPut(Encoding.UTF8.GetBytes($"key {i}"), (round * 1000) + i));
        Assert.False(map.TryPut("another"u8, 5000));
        Assert.True(map.TryPut("key 7"u8, 5000));
        Assert.Equal(5000, map.LastOffsetOf("key 7"u8));
        Assert.Equal(2999, map.LastOffsetOf("key 999"u8));
        Assert.Equal(-1, map.LastOffsetOf("another"u8));
    }
}
