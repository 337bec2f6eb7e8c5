using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.ObjectStore.Tests;

/// <summary>Objects are read in parts. Little is downloaded twice, and no damage is passed on.</summary>
public sealed class RangePartTests : IDisposable
{
    private const int PartBytes = 100_000;
    private const int Epoch = 3;

    private static readonly PartitionId Partition = new(new TopicId(Guid.NewGuid()), 1);
    private static readonly StoredAbort[] Aborts = [new(7, new KafkaOffset(1), new KafkaOffset(4))];

    private readonly RangeStore _store = new();
    private Func<KafkaOffset, LeaderEpoch> _epochAt = _ => new LeaderEpoch(Epoch);
    private RangeIndex? _index;
    private long _mostReserved;

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData(100)]
    [InlineData(30_000)]
    [InlineData(55_000)]
    [InlineData(700_000)]
    public void Each_byte_is_downloaded_about_once_and_with_little_memory(int valueBytes)
    {
        byte[][] batches = Batches(5_000_000 / (valueBytes + 70), valueBytes);
        RemoteRange range = _store.Add(Partition, batches);
        Assert.Equal(Join(batches), ReadAll(range));
        Assert.InRange(_store.Downloaded, range.Bytes, range.Bytes * 1.07);
        Assert.InRange(_mostReserved, PartBytes, RangePartReader.MemoryFor(range, PartBytes));
    }

    [Fact]
    public void A_small_object_takes_one_request()
    {
        RemoteRange range = _store.Add(Partition, Batches(10, 1_000), Aborts);
        Assert.Equal(Aborts, Read(range, range.First)!.Content.Aborts);
        Assert.Equal(1, _store.Requests);
    }

    [Fact]
    public void Only_the_first_jump_into_an_object_reads_from_its_start()
    {
        byte[][] batches = Batches(100, 50_000);
        RemoteRange range = _store.Add(Partition, batches);
        Assert.Equal(batches[60], BatchAt(range, 60));
        foreach (int offset in (int[])[0, 59, 17, 60])
        {
            long before = _store.Downloaded;
            Assert.Equal(batches[offset], BatchAt(range, offset));
            Assert.InRange(_store.Downloaded - before, 1, 4 * PartBytes);
        }
    }

    [Theory]
    [InlineData(10)]
    [InlineData(1_000)]
    public void Every_part_knows_the_aborted_transactions(int count)
    {
        StoredAbort[] aborts = [.. Enumerable.Range(0, count).Select(producer => Aborts[0] with { ProducerId = producer })];
        RemoteRange range = _store.Add(Partition, Batches(100, 50_000), aborts);
        for (KafkaOffset from = range.First; from < range.Next;)
        {
            RangePart part = Read(range, from)!;
            Assert.Equal(aborts, part.Content.Aborts);
            from = part.Next;
        }

        Assert.InRange(_store.Downloaded, range.Bytes, range.Bytes * 2.1);
        Assert.InRange(_mostReserved, PartBytes, range.Bytes / 3);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void No_damaged_byte_of_a_header_or_the_footer_is_passed_on(bool hasAborts, bool knowsEpochs)
    {
        if (!knowsEpochs) _epochAt = _ => LeaderEpoch.Unknown;
        byte[][] batches = Batches(5, 300_000);
        StoredAbort[] aborts = hasAborts ? Aborts : [];
        RemoteRange range = _store.Add(Partition, batches, aborts);
        byte[] content = _store.Objects.Values.Single();
        IEnumerable<int> positions = Enumerable.Range(0, RecordBatchView.HeaderSize + 1)
            .SelectMany(at => (int[])[at, batches[0].Length + at])
            .Concat(Enumerable.Range((int)range.Bytes, content.Length - (int)range.Bytes));
        foreach (int position in positions)
        {
            _index = null;
            content[position] ^= 0x40;
            Assert.Throws<InvalidDataException>(() => ReadAll(range, part =>
            {
                Assert.True(part.Content.Batches.Span.SequenceEqual(Join(batches[(int)part.First.Value..(int)part.Next.Value])));
                Assert.Equal(aborts, part.Content.Aborts);
            }));
            content[position] ^= 0x40;
        }

        Assert.InRange(_mostReserved, 1, 2 * content.Length); // A wrong length may claim a gigabyte.
    }

    [Fact]
    public void Damage_after_the_first_read_is_noticed()
    {
        RemoteRange range = _store.Add(Partition, Batches(100, 50_000));
        ReadAll(range);
        _store.Objects.Values.Single()[15] ^= 1; // The first batch's leader epoch.
        Assert.Throws<InvalidDataException>(() => Read(range, range.First));
    }

    [Fact]
    public void An_object_that_is_cut_off_misplaced_or_missing_is_noticed()
    {
        byte[][] batches = Batches(100, 50_000);
        RemoteRange range = _store.Add(Partition, batches);
        string key = StoreKeys.Range(Partition, range);
        _store.Objects[key] = _store.Objects[key][..1_000_000];
        Assert.Throws<InvalidDataException>(() => Read(range, range.First));

        PartitionId other = Partition with { Partition = 2 };
        _store.Objects[key] = _store.Objects[StoreKeys.Range(other, _store.Add(other, batches))];
        Assert.Contains($"of {other}", Assert.Throws<InvalidDataException>(() => Read(range, range.First)).Message);

        _store.Objects.Clear();
        Assert.Null(Read(range, range.First));
    }

    [Fact]
    public void An_object_is_read_although_its_name_has_no_size_and_its_epochs_are_unknown()
    {
        _epochAt = _ => LeaderEpoch.Unknown;
        byte[][] batches = Batches(100, 50_000);
        RemoteRange name = new(KafkaOffset.Zero, new KafkaOffset(100), new LeaderEpoch(Epoch + 1), KafkaOffset.Zero);
        Assert.Equal(Join(batches), ReadAll(_store.Add(Partition, batches, name: name)));
        Assert.InRange(_mostReserved, PartBytes, 4 * PartBytes);
    }

    [Fact]
    public void An_object_that_was_copied_again_with_a_hole_is_read()
    {
        byte[][] batches = Batches(100, 50_000);
        RemoteRange range = _store.Add(Partition, batches);
        Assert.Equal(batches[20], BatchAt(range, 20));
        _store.Add(Partition, [Hole(0, 9), .. batches[10..]], name: range);
        foreach (int offset in (int[])[15, 40, 99]) Assert.Equal(batches[offset], BatchAt(range, offset));
    }

    [Fact]
    public void A_part_does_not_end_with_empty_batches()
    {
        byte[][] holes = [.. Enumerable.Range(1, 5_000).Select(offset => Hole(offset, offset))];
        byte[][] last = [.. Enumerable.Range(5_001, 40).Select(offset => RangeStore.Batch(offset, 50_000, Epoch))];
        RemoteRange range = _store.Add(Partition, [RangeStore.Batch(0, PartBytes - 1_000, Epoch), .. holes, .. last]);
        Assert.Equal(new KafkaOffset(1), Read(range, range.First)!.Next);
        Assert.Equal(last[0], BatchAt(range, 1));
    }

    private static byte[][] Batches(int count, int valueBytes) =>
        [.. Enumerable.Range(0, count).Select(offset => RangeStore.Batch(offset, valueBytes, Epoch))];

    private static byte[] Hole(long first, long last)
    {
        byte[] hole = new byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHole(hole, new KafkaOffset(first), new KafkaOffset(last), new LeaderEpoch(Epoch));
        return hole;
    }

    private static byte[] Join(byte[][] batches)
    {
        using MemoryStream joined = new();
        foreach (byte[] batch in batches) joined.Write(batch);
        return joined.ToArray();
    }

    private byte[] BatchAt(RemoteRange range, long offset) =>
        Read(range, new KafkaOffset(offset))!.Content.Read(new KafkaOffset(offset), 1, atLeastOneBatch: true, out _).ToArray();

    private byte[] ReadAll(RemoteRange range, Action<RangePart>? check = null)
    {
        using MemoryStream read = new();
        for (KafkaOffset from = range.First; from < range.Next;)
        {
            RangePart part = Read(range, from)!;
            check?.Invoke(part);
            read.Write(part.Content.Batches.Span[part.Content.PositionOf(from)..]);
            from = part.Next;
        }

        return read.ToArray();
    }

    private RangePart? Read(RemoteRange range, KafkaOffset from)
    {
        _index ??= RangeIndex.Unread(range);
        RangePartReader reader = new(_store, Partition, range, _index, _epochAt, bytes => _mostReserved = Math.Max(_mostReserved, bytes));
        RangePart? part = reader.Read(from, PartBytes, default);
        _index = reader.Index;
        return part;
    }
}
