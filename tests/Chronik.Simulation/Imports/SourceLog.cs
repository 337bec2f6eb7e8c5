using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Imports;

/// <summary>A partition of another cluster, after transactions, compaction and deletions. Its records are numbered from 0.</summary>
internal sealed class SourceLog
{
    public const string Id = "other-cluster/other-topic";

    private readonly Parameters _run;
    private readonly SimRandom _random;
    private readonly int _sharedKeys;
    private readonly List<byte[]> _batches = [];
    private readonly List<SourceRecord> _records = [];

    public SourceLog(Parameters run, int sharedKeys)
    {
        (_run, _sharedKeys) = (run, sharedKeys);
        _random = new SimRandom((uint)run.Seed ^ 0x50C3); // The same in a restored cluster.
        long first = End = _random.Pick([0, _random.Between(1, 1_000), _random.Between(1L << 31, 1L << 33)]);
        Add(NextRecords());
        Start = _random.Between(first, End - 1);
        for (long left = _random.Between(10, 120); left > 0; left--)
        {
            if (_random.Chance(0.2)) End += _random.Logarithmic(1, 10_000);
            Add(_random.Next(8) switch { 0 => NextEmpty(), 1 => NextMarker(), 2 => NextSparse(), _ => NextRecords() });
        }
    }

    /// <summary>May lie inside a batch.</summary>
    public long Start { get; set; }

    public long End { get; private set; }

    /// <summary>How many numbers the records have used.</summary>
    public int Numbers { get; private set; }

    /// <summary>The records and markers from an offset to before another.</summary>
    public List<SourceRecord> Between(long from, long to) => _records.FindAll(record => from <= record.Offset && record.Offset < to);

    /// <param name="written">The part of all batches that the source has by now.</param>
    public IEnumerable<byte[]> Fetch(long from, double written) =>
        _batches.Take((int)(written * _batches.Count)).SkipWhile(batch => new RecordBatchView(batch).NextOffset.Value <= from);

    private void Add(byte[] batch)
    {
        RecordBatchStamp.Place(batch, new KafkaOffset(End), new LeaderEpoch(5_000 + _batches.Count));
        _batches.Add(batch);
        _records.AddRange(SourceRecord.AllOf(new(batch)));
        End = new RecordBatchView(batch).NextOffset.Value;
    }

    private byte[] NextRecords()
    {
        RecordBatchBuilder builder = new();
        if (_random.Chance(0.7))
        {
            (builder.ProducerId, builder.ProducerEpoch, builder.BaseSequence) = (_random.Next(3), 7, _random.Next(100));
            builder.IsTransactional = _random.Chance(0.5);
        }

        for (long left = _random.Between(1, _run.RecordsMax); left > 0; left--, Numbers++)
        {
            byte[] number = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(number, Numbers);
            byte[] key = _sharedKeys > 0 ? [(byte)Batches.KeyOf(Numbers, _sharedKeys)] : number;
            byte[]? value = Batches.IsTombstone(Numbers) ? null : [.. number, .. new byte[_random.Next(_run.ValueBytesMax)]];
            builder.Add(NextTime(), key, value, new KeyValuePair<string, byte[]?>("", number));
        }

        byte[] batch = builder.Build();
        if (_random.Chance(0.1)) RecordBatchStamp.SetLogAppendTime(batch, NextTime());
        return batch;
    }

    private byte[] NextSparse()
    {
        byte[] whole = NextRecords();
        int kept = _random.Next(Batches.Count(whole));
        return new RecordBatchFilter().Apply(new(whole), (in record) => record.Offset.Value % 2 == kept % 2).ToArray();
    }

    private byte[] NextEmpty()
    {
        byte[] empty = new byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHeaderOf(empty, new(NextRecords()));
        return empty;
    }

    private byte[] NextMarker() =>
        TransactionMarkers.Build(_random.Next(3), producerEpoch: 7, isCommit: _random.Chance(0.5), coordinatorEpoch: 9, NextTime());

    private long NextTime() => _random.Between(1, 100_000);
}
