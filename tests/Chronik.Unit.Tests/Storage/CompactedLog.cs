using System.Globalization;
using System.Text;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

/// <summary>
/// A log that is written, compacted, shortened, and loses power, beside a list of all written records. After every step, both must have the
/// same value for each key, without aborted transactions.
/// </summary>
internal sealed class CompactedLog : IDisposable
{
    private const long TransactionalProducer = 3;

    private static readonly LogOptions Options = new() { SegmentBytes = 3000, IndexIntervalBytes = 300 };

    private readonly Random _random;
    private readonly BufferPool _pool = new();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch.AddYears(50));
    private readonly List<byte[]> _written = [];
    private readonly Dictionary<long, int> _sequences = [];
    private readonly HashSet<long> _aborted = []; // The offsets of aborted records.
    private MemoryDisk _disk;
    private NodeStorage _storage;
    private KafkaOffset _logStart;
    private long _index;
    private KafkaOffset? _openSince; // The start of the open transaction.
    private long _before;
    private int _epoch;

    public CompactedLog(int seed)
    {
        _random = new Random(seed);
        _disk = new MemoryDisk(seed);
        _storage = Make.Open(_disk, pool: _pool, time: _clock);
        Log = _storage.OpenLog(Make.GroupA, Options);
        Actions =
        [
            Appending, Appending, Appending, Appending, Appending, l => l.Checkpoint(), l => l.Clean(), l => l.Restart(), l => l.Cut(),
            l => l._epoch++, l => l.EndTransaction(isCommit: true), l => l.EndTransaction(isCommit: false),
        ];
    }

    public static Action<CompactedLog> Appending { get; } = log => log.AppendSome();

    public PartitionLog Log { get; private set; }

    public IReadOnlyList<Action<CompactedLog>> Actions { get; init; }

    public long MemoryBytes { get; init; } = 1 << 20;

    public TimeSpan MinLag { get; init; }

    public bool TombstonesMayGo { get; set; } = true;

    public long PowerFailsAt { get; init; } = long.MaxValue;

    public long RecordsRemoved { get; private set; }

    public long Operations => _before + _disk.Operations;

    public bool HasDirectory => _disk.DirectoryExists($"/data/logs/{Make.GroupA}");

    private bool HasFailed { get; set; }

    public void Dispose()
    {
        _disk.Fault = null;
        _storage.Dispose();
        if (!HasFailed) Assert.Equal(0, _pool.LentBytes);
    }

    public void DoSomething()
    {
        Try(() => Actions[_random.Next(Actions.Count)](this));
        _clock.Advance(TimeSpan.FromMinutes(_random.Next(200)));
        Check();
    }

    public void CleanAll() => Try(() =>
    {
        Checkpoint();
        Clean();
        Checkpoint();
        Check();
    });

    public void Pass(TimeSpan time) => _clock.Advance(time);

    public void Append(string key, string? value) => Append(_random.Next(-1, 3), builder => Add(builder, key, value));

    public void AppendToTransaction(string key, string? value) => Append(TransactionalProducer, builder => Add(builder, key, value));

    public void EndTransaction(bool isCommit)
    {
        if (_openSince is not { } since) return;
        if (!isCommit)
        {
            foreach (byte[] bytes in _written)
            {
                RecordBatchView batch = new(bytes);
                if (batch.BaseOffset < since || batch.ProducerId != TransactionalProducer) continue;
                for (KafkaOffset at = batch.BaseOffset; at < batch.NextOffset; at += 1) _aborted.Add(at.Value);
            }
        }

        byte[] marker = TransactionMarkers.Build(
            TransactionalProducer, 0, isCommit, coordinatorEpoch: 0, _clock.GetUtcNow().ToUnixTimeMilliseconds());
        RecordBatchStamp.Place(marker, Log.NextOffset, new LeaderEpoch(_epoch));
        _openSince = null;
        _written.Add(marker);
        Make.AppendTo(Log, _pool, marker);
    }

    public int CountMarkers()
    {
        int markers = 0;
        Log.Walk(Log.LogStartOffset, Log.NextOffset, 2000, (in batch) => markers += batch.IsControl ? 1 : 0);
        return markers;
    }

    /// <summary>Writes the same few keys until a new segment starts.</summary>
    public void FillSegment()
    {
        for (int i = 0; i < 50; i++) Append($"filler {i % 5}", new string('x', 40));
    }

    public int CountSegments() => _disk.List($"/data/logs/{Make.GroupA}").Count / 2;

    public void Delete()
    {
        _storage.DeleteGroup(Make.GroupA);
        _storage.RunQueued();
    }

    public void Checkpoint()
    {
        Make.Checkpoint(_storage, Log, ++_index);
        _logStart = Log.LogStartOffset;
    }

    public CleaningTerms Terms() => new()
    {
        Limit = _openSince ?? Log.NextOffset,
        IsAborted = (_, offset) => _aborted.Contains(offset.Value),
        NowMs = _clock.GetUtcNow().ToUnixTimeMilliseconds(),
        MinLagMs = (long)MinLag.TotalMilliseconds,
        DeleteRetentionMs = (long)TimeSpan.FromDays(1).TotalMilliseconds,
        TombstonesTo = TombstonesMayGo ? Log.Cleaning.CleanedTo : KafkaOffset.Zero,
        LastOfProducers = LastOfProducers().Values.Select(last => last.Offset).ToHashSet(),
        MemoryBytes = MemoryBytes,
    };

    public void Clean()
    {
        using CleaningPass pass = Log.Clean(Terms());
        foreach (RewrittenSegments rewritten in pass.Run())
        {
            using (rewritten)
            {
                if (Actions.Count > 0 && _random.Next(10) == 0) Cut();
                Log.Compaction.Replace(rewritten);
            }

            if (Actions.Count > 0 && _random.Next(3) == 0) AppendSome();
        }

        RecordsRemoved += pass.RecordsRemoved;
        if (pass.Result is { } result) Log.Compaction.End(result);
    }

    /// <summary>The records that a consumer reads from the start.</summary>
    public List<(string Key, string? Value)> Read()
    {
        List<(string Key, string? Value)> records = [];
        Consume(Log.LogStartOffset, (in record) =>
        {
            if (!_aborted.Contains(record.Offset.Value)) records.Add((Encoding.UTF8.GetString(record.Key), Text(record)));
        });
        return records;
    }

    private delegate void Consumer(in RecordView record);

    private static string? Text(in RecordView record) => record.IsValueNull ? null : Encoding.UTF8.GetString(record.Value);

    private void Try(Action action)
    {
        _disk.Fault = (operation, _, _) => !HasFailed && _before + operation >= PowerFailsAt ? new IOException("power lost") : null;
        try
        {
            action();
        }
        catch (Exception) when (Operations >= PowerFailsAt && !HasFailed)
        {
            HasFailed = true;
            _disk.Fault = null;
            Restart();
        }
    }

    /// <summary>Simulates a power failure. Records after the checkpoint are written again, as from the WAL.</summary>
    private void Restart()
    {
        _before += _disk.Operations;
        MemoryDisk after = _disk.Crash();
        _storage = Make.Open(_disk = after, pool: _pool, time: _clock);
        Log = _storage.OpenLog(Make.GroupA, Options);
        foreach (byte[] batch in _written)
            if (new RecordBatchView(batch).BaseOffset >= Log.NextOffset) Make.AppendTo(Log, _pool, batch);
        Log.DeleteBefore(_logStart);
    }

    private void Cut()
    {
        if (_random.Next(4) > 0) return;
        long start = Log.LogStartOffset.Value;
        Log.DeleteBefore(new KafkaOffset(start + _random.NextInt64((Log.NextOffset.Value - start) / 3 + 1)));
    }

    private void AppendSome() => Append(_random.Next(-1, Actions.Count > 1 ? 4 : 3), builder =>
    {
        for (int left = _random.Next(1, 8); left > 0; left--)
            Add(builder, $"key {_random.Next(20)}", _random.Next(4) == 0 ? null : new string('v', _random.Next(60)) + _written.Count);
    });

    private void Append(long producer, Action<RecordBatchBuilder> fill)
    {
        RecordBatchBuilder builder = new()
        {
            BaseOffset = Log.NextOffset,
            LeaderEpoch = new LeaderEpoch(_epoch),
            Compression = (CompressionType)_random.Next(5),
            ProducerId = producer,
            ProducerEpoch = (short)(producer < 0 ? -1 : 0),
            BaseSequence = producer < 0 ? -1 : _sequences.GetValueOrDefault(producer),
            IsTransactional = producer == TransactionalProducer,
        };
        if (builder.IsTransactional) _openSince ??= Log.NextOffset;
        fill(builder);
        if (producer >= 0) _sequences[producer] = builder.BaseSequence + builder.Count;
        byte[] batch = builder.Build();
        _written.Add(batch);
        Make.AppendTo(Log, _pool, batch);
    }

    private void Add(RecordBatchBuilder builder, string key, string? value)
    {
        KeyValuePair<string, byte[]?> header = new("n", Encoding.UTF8.GetBytes(builder.Count.ToString(CultureInfo.InvariantCulture)));
        long timestamp = _clock.GetUtcNow().ToUnixTimeMilliseconds() + _random.Next(100);
        builder.Add(timestamp, Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value), header);
    }

    private Dictionary<long, (KafkaOffset Offset, int Sequence)> LastOfProducers()
    {
        Dictionary<long, (KafkaOffset Offset, int Sequence)> last = [];
        foreach (byte[] bytes in _written)
        {
            RecordBatchView batch = new(bytes);
            if (batch.ProducerId >= 0 && !batch.IsControl) last[batch.ProducerId] = (batch.LastOffset, batch.LastSequence);
        }

        return last;
    }

    private void Check()
    {
        Dictionary<long, string> originals = [];
        Dictionary<string, string?> expected = [];
        Dictionary<int, KafkaOffset> epochs = [];
        foreach (byte[] bytes in _written)
        {
            RecordBatchView batch = new(bytes);
            epochs.TryAdd(batch.LeaderEpoch.Value, batch.BaseOffset);
            if (batch.IsControl) continue;
            foreach (RecordView record in batch.Records())
            {
                if (record.Offset < Log.LogStartOffset) continue;
                originals.Add(record.Offset.Value, Describe(record));
                if (_aborted.Contains(record.Offset.Value)) continue;
                expected[Encoding.UTF8.GetString(record.Key)] = Text(record);
            }
        }

        Dictionary<string, string?> found = [];
        long last = -1;
        Consume(Log.LogStartOffset, (in record) =>
        {
            Assert.True(record.Offset.Value > last, "out of order");
            last = record.Offset.Value;
            Assert.Equal(originals[last], Describe(record));
            if (_aborted.Contains(last)) return;
            found[Encoding.UTF8.GetString(record.Key)] = Text(record);
        });
        Assert.Equal(Values(expected), Values(found));
        if (!TombstonesMayGo) Assert.Equal(expected.Count, found.Count);

        // The content of a snapshot, and the state that is derived from it.
        Dictionary<int, KafkaOffset> foundEpochs = [];
        Dictionary<long, (KafkaOffset Offset, int Sequence)> producers = [];
        KafkaOffset end = Log.Walk(Log.LogStartOffset, Log.NextOffset, 2000, (in batch) =>
        {
            foundEpochs.TryAdd(batch.LeaderEpoch.Value, batch.BaseOffset);
            if (batch.ProducerId >= 0 && !batch.IsControl) producers[batch.ProducerId] = (batch.LastOffset, batch.LastSequence);
        });
        Assert.Equal(Log.NextOffset, end);
        foreach ((int epoch, KafkaOffset start) in epochs)
            if (start >= Log.LogStartOffset) Assert.Equal(start, foundEpochs[epoch]);
        foreach ((long id, (KafkaOffset Offset, int Sequence) batch) in LastOfProducers())
            if (batch.Offset >= Log.LogStartOffset) Assert.Equal(batch, producers[id]);

        static string Values(Dictionary<string, string?> map) =>
            string.Join(", ", map.Where(pair => pair.Value is not null).OrderBy(pair => pair.Key).Select(pair => pair.ToString()));
    }

    private static string Describe(in RecordView record)
    {
        StringBuilder text = new();
        text.Append(CultureInfo.InvariantCulture, $"{record.Offset} {record.Timestamp} ");
        text.Append(Encoding.UTF8.GetString(record.Key)).Append('=').Append(Text(record));
        foreach (RecordHeaderView header in record.Headers) text.Append(' ').Append(Encoding.UTF8.GetString(header.Value));
        return text.ToString();
    }

    /// <summary>Fetches like a client, from a random position first: every start position must lead to the end.</summary>
    private void Consume(KafkaOffset from, Consumer consumer)
    {
        Fetch(from + _random.NextInt64(Math.Max(1, Log.NextOffset.Value - from.Value)), (in _) => { });
        Fetch(from, consumer);
    }

    private void Fetch(KafkaOffset position, Consumer consumer)
    {
        while (position < Log.NextOffset)
        {
            using FileRecords? records = Log.Read(position, Log.NextOffset, _random.Next(100, 4000), atLeastOneBatch: true);
            Assert.NotNull(records);
            byte[] bytes = new byte[records.Length];
            records.CopyTo(bytes);
            RecordBatchView first = new(bytes);
            if (first.RecordCount == 0) Assert.Equal(Log.NextOffset, first.NextOffset); // There is nothing else.
            bool followsEmpty = false;
            for (int at = 0; at < bytes.Length;)
            {
                RecordBatchView batch = new(bytes.AsSpan(at));
                Assert.True(batch.IsIntact && batch.LastOffset >= position);
                Assert.False(followsEmpty && batch.RecordCount == 0, "a response has two empty batches in a row");
                followsEmpty = batch.RecordCount == 0;
                foreach (RecordView record in batch.Records())
                    if (record.Offset >= position && !batch.IsControl) consumer(record);
                position = batch.NextOffset;
                at += (int)batch.Size;
            }
        }
    }
}
