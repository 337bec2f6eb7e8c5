using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>Reads through the indexes take only their own records from the log.</summary>
public sealed class KeyReadTests : RecordRig
{
    private const int Keys = 100;
    private const int RecordBytesMax = 300;

    private static readonly KeyQuery Rare = new("rare"u8.ToArray(), 0, 0, 10, KeyQueryKind.Header);

    public KeyReadTests() =>
        Config = Config with { IsCompacted = false, KeyIndex = KeyIndexMode.Versions, VersionedPartitions = 1, IndexedHeader = "tag" };

    [Fact]
    public void A_history_and_a_header_read_single_records_of_shared_batches_also_after_a_restart()
    {
        Fill();
        Restart();
        Settle();
        foreach (KeyQuery query in (KeyQuery[])[new("k7"u8.ToArray(), 0, 0, 10), Rare])
        {
            KeyRead read = Read(query)!;
            Assert.Equal([("k7", 7, 1_007), ("k7", 107, 1_007), ("k7", 207, 1_007)], RecordsOf(read));
            Assert.InRange(read.ReadBytes, 1, 3 * RecordBytesMax);
        }
    }

    [Fact]
    public void An_outdated_position_costs_one_read_of_the_whole_batch()
    {
        Fill();
        _replica.View.Keys!.Positions!.Add(_replica.View.Log, new RecordBatchView(SharedBatch(valueBytes: 150).Build()));
        KeyQuery first = new("k7"u8.ToArray(), 0, 0, 1);
        Assert.Equal([("k7", 7, 1_007)], RecordsOf(Read(first)!));
        Assert.InRange(Read(first)!.ReadBytes, 200, RecordBytesMax);
    }

    [Fact]
    public void The_pages_of_all_keys_name_each_key_once()
    {
        Fill();
        List<string> keys = [];
        for (long next = 0; next >= 0;)
        {
            KeyRead page = Read(new KeyQuery(default, next, 0, MaxRecords: 7, KeyQueryKind.AllKeys))!;
            keys.AddRange(RecordsOf(page).Select(one => one.Key));
            next = page.Next.Value;
        }

        Assert.Equal(Enumerable.Range(0, Keys).Select(n => $"k{n}"), keys);
    }

    [Fact]
    public void A_header_index_without_memory_stops_no_write_and_comes_back()
    {
        Fill();
        long taken = Node.KeyMemory.Versions.Percent(96);
        Node.KeyMemory.AddForVersions("other", taken);
        Settle();
        Node.KeyMemory.AddForVersions("other", -taken);
        Assert.Equal(KafkaError.None, Produce(SharedBatch()));
        Assert.Null(Read(Rare));
        _time.Advance(TimeSpan.FromSeconds(1));
        Settle();
        Assert.Equal(4, RecordsOf(Read(Rare)!).Count);
    }

    private static RecordBatchBuilder SharedBatch(int valueBytes = 200)
    {
        RecordBatchBuilder batch = new();
        for (int n = 0; n < Keys; n++)
        {
            KeyValuePair<string, byte[]?> tag = new("tag", Encoding.ASCII.GetBytes(n == 7 ? "rare" : "usual"));
            batch.Add(1_000 + n, Encoding.ASCII.GetBytes($"k{n}"), new byte[valueBytes], tag, tag);
        }

        return batch;
    }

    private static List<(string Key, long Offset, long Time)> RecordsOf(KeyRead read)
    {
        List<(string, long, long)> records = [];
        for (ReadOnlySpan<byte> rest = read.Batches.Span; !rest.IsEmpty;)
        {
            RecordBatchView batch = new(rest);
            rest = rest[(int)batch.Size..];
            Assert.True(batch.IsIntact);
            foreach (RecordView record in batch.Records())
                records.Add((Encoding.ASCII.GetString(record.Key), record.Offset.Value, record.Timestamp));
        }

        return records;
    }

    private void Fill()
    {
        LeadAlone();
        for (int i = 0; i < 3; i++) Assert.Equal(KafkaError.None, Produce(SharedBatch()));
    }

    private KeyRead? Read(KeyQuery query) =>
        KeyRead.From(_replica.View, query.Kind == KeyQueryKind.Header ? _replica.View.HeaderValues! : _replica.View.Keys!, query);
}
