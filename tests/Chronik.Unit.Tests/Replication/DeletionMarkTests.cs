using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication.Tests;

/// <summary>How the leader judges deletion marks, and how the key index obeys them.</summary>
public sealed class DeletionMarkTests : RecordRig
{
    public DeletionMarkTests() =>
        Config = Config with { IsCompacted = false, KeyIndex = KeyIndexMode.Versions, VersionedPartitions = 1, EraseMs = 60_000 };

    /// <param name="records">v is a version, t a tombstone, m a mark, and - a record without a version. + joins a batch.</param>
    [Theory]
    [InlineData("v1 v2 v3 m2", "2", 3)]
    [InlineData("v1 v2 m2", "", 2)]
    [InlineData("- v1 - v2 m0 -", "1 3 5", 2)]
    [InlineData("v1 v2 t3 v1 v2 m1", "4", 2)]
    [InlineData("v1 v2 m2 t3 v1", "3 4", 1)]
    [InlineData("v1+v2+m1+-+m2+-+v3", "5 6", 3)]
    [InlineData("v1+v2+m2+t3+v1", "3 4", 1)]
    [InlineData("v1+t2+m7+v8", "3", 8)]
    [InlineData("v1 t2 m0", "", 0)]
    [InlineData("m10 v11 v12 m11 m11", "2", 12)]
    public void A_mark_leaves_the_later_versions_and_the_number_also_after_a_restart(string records, string offsets, long version)
    {
        LeadAlone();
        foreach (string record in records.Split(' ')) Assert.Equal(KafkaError.None, Write(record).Error);
        Assert.Equal((offsets, version), History());
        Restart();
        Settle();
        Assert.Equal((offsets, version), History());
        Assert.Equal(KafkaError.None, Write($"v{version + 1}").Error);
    }

    [Theory]
    [InlineData("m3", KafkaError.PolicyViolation)]
    [InlineData("m0", KafkaError.PolicyViolation)]
    [InlineData("m-1", KafkaError.InvalidRecord)]
    [InlineData("mall", KafkaError.InvalidRecord)]
    internal void A_mark_with_a_wrong_number_is_refused(string mark, KafkaError error)
    {
        LeadAlone();
        foreach (string record in (string[])["v1", "v2", "m1"]) Write(record);
        Assert.Equal(error, Write(mark).Error);
        Assert.Equal(("1", 2), History());
    }

    [Theory]
    [InlineData("chronik.delete-to=0")]
    [InlineData("chronik.deleteTo=0")]
    public void A_record_that_only_looks_like_a_mark_is_refused(string header)
    {
        LeadAlone();
        Assert.Contains("needs a null value", Send(Record("key", "", header).Build()).Message);
    }

    [Fact]
    public void A_record_with_a_version_and_a_value_may_have_the_header_and_erases_nothing()
    {
        LeadAlone();
        Write("v1");
        Assert.Equal(KafkaError.None, Send(Record("key", "event", $"{VersionHeader.Name}=2", $"{DeletionMark.Name}=1").Build()).Error);
        Assert.Equal(KafkaError.None, Write("v3").Error);
    }

    [Fact]
    public void Without_the_setting_a_mark_can_only_begin_a_key()
    {
        Config = Config with { EraseMs = null };
        LeadAlone();
        Assert.Equal(KafkaError.None, Write("m4").Error);
        Assert.Equal(KafkaError.None, Write("v5").Error);
        Assert.Contains("key.erase.ms", Write("m5").Message);
    }

    [Fact]
    public void A_mark_frees_memory_when_new_versions_are_refused()
    {
        LeadAlone();
        for (int version = 1; version <= 100; version++) Write($"v{version}");
        Node.KeyMemory.AddForVersions("other", Node.KeyMemory.Versions.Percent(96));
        long used = Node.KeyMemory.Used;
        Assert.Equal(KafkaError.PolicyViolation, Write("v101").Error);
        Assert.Equal(KafkaError.None, Write("m99").Error);
        Assert.InRange(used - Node.KeyMemory.Used, 600, 1_500);
    }

    [Theory]
    [InlineData("m6 v7 v8 v4 v5", 4, "3 4", 5)]
    [InlineData("m6 v7 v8 v4 v5", 1, "3 4", 5)]
    [InlineData("m2 v3 v1", 1, "2", 1)]
    [InlineData("v1 v2 v7 v8", 5, "2 3", 8)]
    [InlineData("v1 v2 v5 - v8", 2, "1 2 3 4", 8)]
    [InlineData("v1 t2 v4", 2, "2", 4)]
    [InlineData("v1 v5 t6 v1 v2", 2, "4", 2)]
    public void A_restored_key_continues_from_its_last_surviving_version(string records, long fromVersion, string offsets, long version)
    {
        Restore(records, closesSegments: false);
        Assert.Equal((offsets, version), History(fromVersion));
        Assert.Equal(KafkaError.None, Write($"v{version + 1}").Error);
        Assert.Equal(KafkaError.None, Write($"m{version}").Error);
    }

    public static IEnumerable<object[]> RestoredMarks =>
        from row in ((string Records, string Offsets, long Version)[])
        [
            ("v7 v8 v4 v5 m5", "", 5),
            ("v7 v8 v4 v5 m3", "2 3", 5),
            ("v1 v2 v3 v1 m1", "", 1),
            ("v2 v3 - v3 m2", "3", 3),
            ("v1 v2 v7 v8 m1", "1 2 3", 8),
            ("v1 v2 v7 v8 m3", "2 3", 8),
            ("v5 v6 v7 m6 m2", "", 2),
            ("v1 v2 m1 v1", "1 3", 1),
        ]
        from closesSegments in (bool[])[false, true]
        select new object[] { row.Records, row.Offsets, row.Version, closesSegments };

    [Theory]
    [MemberData(nameof(RestoredMarks))]
    public void A_mark_erases_the_same_restored_records_in_index_and_log(string records, string offsets, long version, bool closesSegments)
    {
        Restore(records, closesSegments);
        Assert.Equal((offsets, version), History());
        Assert.Equal(offsets, EraseAndListValues());
        Restart();
        Settle();
        Assert.Equal((offsets, version), History());
    }

    /// <summary>Fills the log without a check of the versions, as a restore does.</summary>
    private void Restore(string records, bool closesSegments)
    {
        Config = Config with { KeyIndex = KeyIndexMode.On, SegmentBytes = 2_000 }; // A pass rewrites all segments far below this size.
        LeadAlone();
        foreach (string record in records.Split(' '))
        {
            Assert.Equal(KafkaError.None, Write(record).Error);
            if (closesSegments) _replica.CloseSegment();
            CompleteCheckpoints();
        }

        Config = Config with { KeyIndex = KeyIndexMode.Versions };
        Restart();
        Settle();
    }

    private string EraseAndListValues()
    {
        _replica.CloseSegment();
        CompleteCheckpoints();
        PartitionLog log = _replica.View.Log;
        using CleaningPass pass = log.Clean(_replica.FindCleaningTerms()!);
        foreach (RewrittenSegments rewritten in pass.Run()) _replica.ReplaceSegments(rewritten);
        _replica.CompactionEnded(pass.Result!);
        CompleteCheckpoints();
        List<long> offsets = [];
        log.Walk(log.LogStartOffset, log.NextOffset, 64 << 10, (in batch) =>
        {
            foreach (RecordView record in batch.Records())
                if (!record.IsValueNull) offsets.Add(record.Offset.Value);
        });
        return string.Join(' ', offsets);
    }

    private Answer Write(string records)
    {
        RecordBatchBuilder batch = new();
        foreach (string record in records.Split('+'))
        {
            string header = record[0] switch { 'm' => DeletionMark.Name, '-' => "other", _ => VersionHeader.Name };
            KeyValuePair<string, byte[]?> number = new(header, Encoding.ASCII.GetBytes(record[1..]));
            batch.Add(NowMs, "key"u8.ToArray(), record[0] is 'm' or 't' ? null : [1], number);
        }

        return Send(batch.Build());
    }

    private (string Offsets, long Version) History(long fromVersion = 0)
    {
        KeyLookup found = _replica.View.Keys!.Find(new KeyQuery("key"u8.ToArray(), 0, fromVersion, MaxRecords: 100), KafkaOffset.Zero);
        return (string.Join(' ', found.Records.Select(one => one.Offset)), found.Version);
    }
}
