using System.Text;
using Chronik.Model;
using Chronik.ObjectStore.Testing;

namespace Chronik.ObjectStore.Tests;

public sealed class StoredChecksumTests
{
    private static readonly PartitionId Partition = new(new TopicId(new Guid("0123456789abcdef0123456789abcdef")), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly RemoteRange Range = new(new KafkaOffset(10), new KafkaOffset(20), Epoch, KafkaOffset.Zero);

    private readonly MemoryStore _store = new();

    [Theory]
    [InlineData("owner/")]
    [InlineData("cluster/")]
    [InlineData("/list-")]
    [InlineData("/unused-")]
    [InlineData("positions/")]
    public void Each_flipped_bit_and_each_cut_is_a_fault_that_names_the_object(string kind)
    {
        WriteAllKinds();
        Assert.Empty(Faults());
        (string key, byte[] intact) = _store.Objects.Single(one => one.Key.Contains(kind, StringComparison.Ordinal));

        IEnumerable<byte[]> flipped = Enumerable.Range(0, intact.Length * 8).Select(bit => Flip(intact, bit));
        foreach (byte[] damaged in flipped.Concat(Enumerable.Range(0, intact.Length).Select(length => intact[..length])))
        {
            Replace(key, damaged);
            Assert.StartsWith($"{key} is damaged", Assert.Single(Faults()), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(1, """{"format":1,"clusterId":"c"}""")]
    [InlineData(2, """{"format":2,"clusterId":"c"}""")]
    [InlineData(3, """{"format":3,"clusterId":"c","checksum":"d8ec9a95"}""")]
    public void The_format_decides_the_bytes(int format, string expected)
    {
        StoredOwner owner = new() { Format = format, ClusterId = "c" };

        Assert.Equal(expected, Encoding.UTF8.GetString(StoredJson.ToBytes(owner)));
        Assert.Equal(owner, StoredJson.ReadOwner("key", Encoding.UTF8.GetBytes(expected)));
    }

    [Fact]
    public void A_newer_format_is_not_called_damaged()
    {
        byte[] newer = StoredJson.ToBytes(new StoredOwner { Format = 5, ClusterId = "c" });

        ObjectStoreException refusal = Assert.Throws<ObjectStoreException>(() => StoredJson.ReadOwner("key", newer));

        Assert.Equal("key has format 5, this version reads up to 4. Use a newer version.", refusal.Message);
    }

    [Fact]
    public void A_damaged_note_lists_no_ranges_and_is_replaced_by_the_next_write()
    {
        DeletionNote.WriteUnused(_store, Partition, Epoch, [Range], default);
        DeletionNote note = DeletionNote.Among(_store.List("", default), Partition).Single();

        Replace(note.Object.Key, StoreKeys.ToLines([Range with { Next = new KafkaOffset(30) }]));
        Assert.Empty(note.ReadUnused(_store, default));

        DeletionNote.WriteUnused(_store, Partition, Epoch, [Range], default);
        Assert.Equal([Range], note.ReadUnused(_store, default));
    }

    private static byte[] Flip(byte[] intact, int bit)
    {
        byte[] flipped = [.. intact];
        flipped[bit / 8] ^= (byte)(1 << (bit % 8));
        return flipped;
    }

    private List<string> Faults() =>
        new StoredObjectCheck(_store, owner: 1, default).FindFaults(_store.List(StoreKeys.Topics, default).Select(found => found.Key));

    private void Replace(string key, byte[] content)
    {
        _store.Delete([key], default);
        _store.TryCreate(key, content, default);
    }

    private void WriteAllKinds()
    {
        int format = StoredJson.FormatWithChecksum;
        StoredTopic topic = new()
        {
            Name = "orders",
            Id = Partition.Topic.Value,
            Partitions = 1,
            ReplicationFactor = 1,
            Configs = new() { ["retention.ms"] = "9504000000" },
        };
        StoredCluster cluster = new() { Format = format, ClusterId = "c", NextProducerId = 7, Topics = [topic] };
        new StoredOwner { Format = format, ClusterId = "c" }.TryWrite(_store, 1, default);
        _store.TryCreate(StoreKeys.Cluster(1, new KafkaOffset(5)), StoredJson.ToBytes(cluster), default);
        _store.TryCreate(StoreKeys.Range(Partition, Range), new byte[10], default);
        RangeList.Write(_store, Partition, Epoch, 1, [Range], default);
        DeletionNote.WriteStart(_store, Partition, Epoch, new KafkaOffset(10), default);
        DeletionNote.WriteUnused(_store, Partition, Epoch, [Range], default);
        new StoredPositions { End = 30 }.Write(_store, 1, Partition, Epoch, 1, default);
    }
}
