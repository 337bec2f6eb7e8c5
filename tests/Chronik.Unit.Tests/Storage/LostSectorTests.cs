using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>A sector that the disk cannot read, found by each kind of reader.</summary>
public sealed class LostSectorTests : IDisposable
{
    private const string Cause = "Input/output error";
    private const int Batches = 10;
    private const int BadBatch = 4;

    private static readonly string File = $"/data/logs/{Make.GroupA}/{0:D20}";

    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();
    private readonly HookedDisk _hooks;
    private readonly NodeStorage _storage;
    private readonly PartitionLog _log;
    private readonly List<string> _reports = [];
    private readonly int _batchBytes;

    public LostSectorTests()
    {
        _hooks = new HookedDisk(_disk);
        _storage = Make.Open(_hooks, pool: _pool);
        _log = _storage.OpenLog(Make.GroupA, LogOptions.Default);
        _log.FailedReads.Report = _reports.Add;
        for (int i = 0; i < Batches; i++) Make.AppendTo(_log, _pool, Make.Batch(i, 1, 1000 + i, valueBytes: 20_000));
        _log.FlushTails();
        _batchBytes = (int)(_log.SizeBytes / Batches);
    }

    public void Dispose() => _storage.Dispose();

    [Theory]
    [InlineData("fetch", true)]
    [InlineData("fetch", false)]
    [InlineData("copy", true)]
    [InlineData("copy", false)]
    [InlineData("walk", true)]
    [InlineData("walk", false)]
    [InlineData("time", true)]
    [InlineData("time", false)]
    [InlineData("scan", true)]
    [InlineData("scan", false)]
    [InlineData("size", true)]
    public void Each_reader_reports_the_true_cause(string reader, bool hitsHeader)
    {
        Lose(hitsHeader);
        KafkaOffset bad = new(BadBatch);
        Action read = reader switch
        {
            "fetch" => () => Fetch(bad),
            "copy" => () => _log.ReadBatches(bad, _log.NextOffset, int.MaxValue),
            "walk" => () => _log.Walk(KafkaOffset.Zero, _log.NextOffset, 1 << 20, (in _) => { }),
            "time" => () => _log.FindByTimestamp(1000 + BadBatch, _log.NextOffset),
            "scan" => Scan,
            _ => () => _log.RangesFrom(bad),
        };

        StorageException failure = Assert.Throws<StorageException>(read);

        Assert.True(failure.IsDamage);
        Assert.Contains(Cause, failure.Message);
        Assert.Contains(Cause, _reports[0]);
    }

    [Fact]
    public void A_read_of_a_part_of_a_batch_is_reported_although_it_does_not_throw()
    {
        Lose(hitsHeader: false);
        Assert.False(_log.TryReadPart(new KafkaOffset(BadBatch), BadBatch * _batchBytes, new byte[_batchBytes]));
        Assert.Contains(Cause, Assert.Single(_reports));
    }

    [Fact]
    public void After_a_failed_copy_the_batches_around_the_sector_are_served()
    {
        Lose(hitsHeader: false);
        Assert.Throws<StorageException>(() => Fetch(KafkaOffset.Zero));

        Assert.Equal(BadBatch * _batchBytes, Fetch(KafkaOffset.Zero));
        Assert.Contains($"offset {BadBatch}:", Assert.Throws<StorageException>(() => Fetch(new KafkaOffset(BadBatch))).Message);
        Assert.Equal((Batches - BadBatch - 1) * _batchBytes, Fetch(new KafkaOffset(BadBatch + 1)));
    }

    [Fact]
    public void A_copy_ends_before_the_sector_and_reports_it()
    {
        Lose(hitsHeader: false);
        BufferSlice before = _log.ReadBatches(KafkaOffset.Zero, _log.NextOffset, int.MaxValue);
        Assert.Equal(BadBatch * _batchBytes, before.Length);
        before.Release();
        Assert.Contains(Cause, Assert.Single(_reports));
    }

    [Fact]
    public void An_unreadable_index_is_damage()
    {
        HardState hardState = new(new Term(1), NodeId.None);
        Checkpoint checkpoint = new(new LogIndex(1), new Term(1), _log.NextOffset, _log.LogStartOffset, hardState, default);
        _storage.Checkpoint(Make.GroupA, checkpoint, _ => { });
        _storage.RunQueued();
        _disk.LoseSector($"{File}.index", 0);

        Assert.Contains(Cause, Assert.Throws<StorageException>(() => Fetch(new KafkaOffset(BadBatch))).Message);
        Assert.False(IsCured());
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(24, false)] // Too many open files.
    [InlineData(12, false)] // Out of memory.
    public void An_unopenable_file_is_reported_only_for_an_error_of_the_disk_and_may_recover(int error, bool isDamage)
    {
        _hooks.Opening = _ => throw new IOException("cannot open", error);
        IOException failure = Assert.ThrowsAny<IOException>(Scan);
        Assert.Equal(isDamage, failure is StorageException { IsDamage: true, IsConfirmedDamage: false });
        Assert.Equal(isDamage, _reports.Count > 0);
        Assert.False(IsCured());
        _hooks.Opening = null;
        Assert.Equal(isDamage, IsCured());
    }

    [Fact]
    public void A_read_that_fails_only_once_is_no_damage()
    {
        _hooks.Reading = (_, _, _) =>
        {
            _hooks.Reading = null;
            throw new IOException(Cause, 5);
        };

        Assert.Equal(_log.SizeBytes, Fetch(KafkaOffset.Zero));
        Assert.Empty(_reports);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_succeeds_once_the_sector_is_back_or_deleted(bool isDeleted)
    {
        Assert.False(IsCured()); // Damage of another kind must not pass for cured.
        Lose(hitsHeader: false);
        Assert.Throws<StorageException>(Scan);
        Assert.False(IsCured());

        if (isDeleted) _log.DeleteBefore(_log.NextOffset);
        else _disk.LoseSector($"{File}.log", position: null);

        Assert.True(IsCured());
        Assert.False(_log.FailedReads.Exist);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sector_that_is_back_does_not_hide_other_damage(bool isAnotherSector)
    {
        Lose(hitsHeader: false);
        Assert.Throws<StorageException>(Scan);
        _disk.LoseSector($"{File}.log", isAnotherSector ? _batchBytes / 2 : null);
        if (!isAnotherSector) _disk.FlipBit($"{File}.log", _batchBytes / 2, bit: 0);

        Assert.False(IsCured());
        Assert.False(IsCured());
    }

    [Fact]
    public void A_check_that_lacks_file_handles_decides_nothing_and_can_be_repeated()
    {
        FailOnce();
        _disk.LacksFileHandles = true;

        Assert.True(_log.FailedReads.Retry());
        Assert.Equal(LogCondition.Unknown, _log.FailedReads.CheckLog(_ => { }));

        _disk.LacksFileHandles = false;
        Assert.True(IsCured());
    }

    [Fact]
    public void Damage_that_a_reader_finds_behind_a_running_check_is_not_forgotten()
    {
        FailOnce();
        Assert.True(_log.FailedReads.Retry());
        Assert.Equal(LogCondition.Damaged, _log.FailedReads.CheckLog(_ =>
        {
            _disk.FlipBit($"{File}.log", _batchBytes / 2, bit: 0);
            Assert.Throws<StorageException>(Scan);
        }));
    }

    [Fact]
    public void A_finding_that_the_next_check_does_not_confirm_is_cleared()
    {
        FailOnce();
        Assert.True(_log.FailedReads.Retry());
        Assert.Equal(LogCondition.Damaged, _log.FailedReads.CheckLog(_ => _log.Distrust(KafkaOffset.Zero)));
        Assert.True(IsCured());
    }

    [Fact]
    public void A_check_ends_although_the_log_keeps_growing()
    {
        FailOnce();
        Assert.True(_log.FailedReads.Retry());
        int next = Batches;
        Assert.Equal(LogCondition.Intact, _log.FailedReads.CheckLog(_ =>
        {
            Assert.InRange(next, Batches, 2 * Batches);
            Make.AppendTo(_log, _pool, Make.Batch(next++, 1, 2000, valueBytes: 100));
        }));
    }

    private void FailOnce()
    {
        Lose(hitsHeader: false);
        Assert.Throws<StorageException>(Scan);
        _disk.LoseSector($"{File}.log", position: null);
    }

    private bool IsCured() => _log.FailedReads.Retry() && _log.FailedReads.CheckLog(_ => { }) == LogCondition.Intact;

    private void Lose(bool hitsHeader) => _disk.LoseSector($"{File}.log", (BadBatch * _batchBytes) + (hitsHeader ? 0 : _batchBytes / 2));

    private int Fetch(KafkaOffset from)
    {
        using FileRecords records = _log.Read(from, _log.NextOffset, int.MaxValue, atLeastOneBatch: true)!;
        records.CopyTo(new byte[records.Length]);
        return records.Length;
    }

    private void Scan()
    {
        using LogScan scan = _log.Scan();
        while (scan.CheckNext(1 << 20) > 0)
        {
        }
    }
}
