using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Replication.Tests;

/// <summary>A start takes a key index from its saved file, and reads only the rest of the log.</summary>
public sealed class SavedIndexTests : RecordRig
{
    private const int Keys = 200;
    private const int StepsMax = 500;

    private readonly Dictionary<int, int> _versions = [];

    public SavedIndexTests()
    {
        Config = Config with
        {
            IsCompacted = false,
            KeyIndex = KeyIndexMode.Versions,
            VersionedPartitions = 1,
            EraseMs = 60_000,
            IndexedHeader = "tag",
        };
        IndexSaving = new IndexSaving(Bytes: 5_000, TimeSpan.FromMinutes(1));
        ScanBytes = 500;
        BeginCheckpointsAtOnce();
    }

    private static string Folder => DataDirectory.LogDirectoryOf("/data", Group);

    private static string KeysFile => Path.Combine(Folder, "keys.saved");

    private IEnumerable<string> SavedFiles =>
        _disk.List(Folder).Select(file => file.Name).Where(name => name.Contains("saved", StringComparison.Ordinal)).Order();

    [Fact]
    public void A_start_does_not_read_the_saved_part_of_the_log()
    {
        FillAndSave();
        Write(key: 3);
        (string answers, long bytes) = (Lookups(), Node.KeyMemory.Used);
        Reopen();
        _disk.FlipBit(Path.Combine(Folder, $"{0:D20}.log"), position: 100, bit: 0);
        LeadAlone();
        Finish();
        Assert.Equal(answers, Lookups());
        Assert.InRange(Node.KeyMemory.Used, bytes * 0.9, bytes * 1.1);
        Assert.Equal(KafkaError.PolicyViolation, Produce(Record("k7", "value", $"{VersionHeader.Name}=2")));
        Write(key: 7);
    }

    [Fact]
    public void Writes_go_on_while_an_index_is_saved()
    {
        Fill();
        for (int i = 0; !_disk.FileExists(KeysFile); i++)
        {
            Write(key: i * 7 % Keys);
            if (i % 2 == 0) Mark(key: i * 7 % Keys);
            CompleteCheckpoints();
        }

        RequireSameAfterRestart();
        Assert.DoesNotContain(_outside.Lines, line => line.Contains("built from the log", StringComparison.Ordinal));
    }

    [Fact]
    public void Jumps_of_versions_are_saved()
    {
        Config = Config with { KeyIndex = KeyIndexMode.On };
        LeadAlone();
        foreach (int version in (int[])[1, 2, 7, 8]) Produce(Record("k0", new string('x', 2_000), $"{VersionHeader.Name}={version}"));
        Config = Config with { KeyIndex = KeyIndexMode.Versions };
        Restart();
        Finish();
        Assert.True(_disk.FileExists(KeysFile));
        Restart();
        Finish();
        Assert.Equal([1, 2, 3], Find(_replica.View.Keys!, "k0", fromVersion: 2).Records.Select(record => record.Offset));
    }

    [Fact]
    public void A_file_counts_only_once_a_checkpoint_has_its_records()
    {
        Fill();
        for (int step = 0; step < StepsMax; step++) RunTasks();
        Assert.False(_disk.FileExists(KeysFile));
        CompleteCheckpoints();
        RunTasks();
        Assert.True(_disk.FileExists(KeysFile));
    }

    [Theory]
    [InlineData(0.001, false)]
    [InlineData(0.5, false)]
    [InlineData(0.999, false)]
    [InlineData(0, true)]
    [InlineData(0.5, true)]
    public void A_damaged_file_is_replaced(double place, bool isCut)
    {
        FillAndSave();
        using (IDiskFile file = _disk.Open(KeysFile, DiskOpen.ReadWrite))
        {
            if (isCut) file.Truncate((long)(file.Length * place));
            else _disk.FlipBit(KeysFile, (long)(file.Length * place), bit: 3);
        }

        RequireSameAfterRestart();
        Assert.Single(_outside.Lines, line => line.Contains("incomplete or damaged", StringComparison.Ordinal));
        Assert.True(_disk.FileExists(KeysFile));
    }

    [Fact]
    public void An_erasure_deletes_the_files_at_once_and_they_are_saved_again()
    {
        FillAndSave();
        Mark(key: 5);
        Erase();
        Assert.Empty(SavedFiles);
        Finish();
        Assert.Equal(["header.saved", "keys.saved"], SavedFiles);
        RequireSameAfterRestart();
    }

    [Fact]
    public void A_file_from_before_an_erasure_is_not_used()
    {
        FillAndSave();
        string header = Path.Combine(Folder, "header.saved");
        _disk.Rename(header, "/data/kept");
        Mark(key: 5);
        Erase();
        Finish();
        _disk.Rename("/data/kept", header); // As after a power failure.
        RequireSameAfterRestart();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_file_of_a_longer_log_or_of_another_epoch_is_not_used(bool isOtherEpoch)
    {
        FillAndSave();
        _disk.Rename(KeysFile, "/data/kept");
        Reopen(whileClosed: () =>
        {
            foreach (string folder in (string[])["/data/wal", "/data/checkpoints", Folder])
                foreach (DiskEntry file in _disk.List(folder)) _disk.Delete(Path.Combine(folder, file.Name));
        });
        _versions.Clear();
        LeadAlone();
        if (isOtherEpoch) Restart();
        Write([.. Enumerable.Range(100, isOtherEpoch ? 3 * Keys : Keys)]);
        Finish();
        _disk.Rename("/data/kept", KeysFile);
        RequireSameAfterRestart();
    }

    [Fact]
    public void Other_settings_get_no_old_file()
    {
        FillAndSave();
        Config = Config with { KeyIndex = KeyIndexMode.On, IndexedHeader = "other" };
        Restart();
        Finish();
        Assert.Empty(Find(_replica.View.HeaderValues!, "t1").Records);
        Assert.Equal(0, Find(_replica.View.Keys!, "k1").Version);
        Config = Config with { KeyIndex = KeyIndexMode.Off, IndexedHeader = null };
        Restart();
        Assert.Empty(SavedFiles);
    }

    [Fact]
    public void A_failed_save_is_repeated_and_stops_nothing()
    {
        _disk.Fault = (_, operation, path) =>
            operation == DiskOperation.Write && path.Contains("saved", StringComparison.Ordinal) ? new IOException("no") : null;
        Fill();
        Assert.Empty(SavedFiles);
        Assert.Contains(_outside.Lines, line => line.Contains("cannot be saved", StringComparison.Ordinal));
        _disk.Fault = null;
        Write(key: 1);
        Finish();
        Assert.Equal(["header.saved", "keys.saved"], SavedFiles);
    }

    [Fact]
    public void A_full_disk_gets_the_space_of_outdated_files()
    {
        FillAndSave();
        _disk.Free = 900;
        _time.Advance(TimeSpan.FromSeconds(2));
        DeleteBefore(Keys);
        Assert.Empty(SavedFiles);
    }

    [Fact]
    public void A_file_with_records_that_were_deleted_before_the_start_is_saved_again()
    {
        FillAndSave();
        long before = SizeOf(KeysFile);
        _disk.Rename(KeysFile, "/data/kept");
        DeleteBefore(2 * Keys);
        Finish();
        Reopen(whileClosed: () => _disk.Rename("/data/kept", KeysFile));
        LeadAlone();
        Finish();
        Assert.InRange(SizeOf(KeysFile), 1, before - 1);

        long SizeOf(string path)
        {
            using IDiskFile file = _disk.Open(path, DiskOpen.ReadWrite);
            return file.Length;
        }
    }

    [Fact]
    public void An_index_that_cannot_go_on_keeps_no_file_with_deleted_records()
    {
        Config = Config with { KeyIndex = KeyIndexMode.On };
        FillAndSave();
        Node.KeyMemory.AddForVersions("other", Node.KeyMemory.Limit);
        Finish();
        Assert.NotNull(_replica.View.Keys!.Problem);
        Assert.True(_disk.FileExists(KeysFile));

        DeleteBefore(Keys);
        Finish();
        Assert.False(_disk.FileExists(KeysFile));
    }

    [Fact]
    public void An_erasure_deletes_the_file_of_a_header_that_waits_for_the_keys()
    {
        FillAndSave();
        Mark(key: 5);
        Erase(meanwhile: OutrunKeys);
        Assert.True(_replica.View.Keys!.End < _replica.View.HighWatermark);
        Assert.DoesNotContain("header.saved", SavedFiles);
    }

    [Fact]
    public void A_small_log_gets_no_file()
    {
        LeadAlone();
        Write(key: 1);
        Finish();
        Assert.Empty(SavedFiles);
    }

    private static KeyLookup Find(KeyIndex index, string key, long fromVersion = 0) =>
        index.Find(new KeyQuery(Encoding.ASCII.GetBytes(key), 0, fromVersion, MaxRecords: 10_000), KafkaOffset.Zero);

    private void Fill()
    {
        LeadAlone();
        WriteRound();
        WriteRound();
    }

    private void FillAndSave()
    {
        Fill();
        Finish();
        Assert.Equal(["header.saved", "keys.saved"], SavedFiles);
    }

    /// <summary>The key index needs several steps for these batches, and gets only the first.</summary>
    private void OutrunKeys()
    {
        Answers answers = new();
        byte[] batch = new RecordBatchBuilder().Add(NowMs, "plain"u8.ToArray(), [1]).Build();
        for (int slot = 0; slot < 100; slot++) _replica.Append(new BatchAppend(_buffers.Copy(batch), RequiredAcks.All, answers, slot));
        RunTasks();
        CompleteWrites();
    }

    private void WriteRound() => Write([.. Enumerable.Range(0, Keys)]);

    private void Write(int key) => Write([key]);

    private void Write(int[] keys)
    {
        RecordBatchBuilder batch = new();
        foreach (int key in keys)
        {
            _versions[key] = _versions.GetValueOrDefault(key) + 1;
            batch.Add(
                NowMs, Encoding.ASCII.GetBytes($"k{key}"), [1], new(VersionHeader.Name, Encoding.ASCII.GetBytes($"{_versions[key]}")),
                new("tag", Encoding.ASCII.GetBytes($"t{key % 10}")));
        }

        Assert.Equal(KafkaError.None, Produce(batch));
    }

    private void Mark(int key)
    {
        KeyValuePair<string, byte[]?> mark = new(DeletionMark.Name, Encoding.ASCII.GetBytes($"{_versions[key] - 1}"));
        Assert.Equal(KafkaError.None, Produce(new RecordBatchBuilder().Add(NowMs, Encoding.ASCII.GetBytes($"k{key}"), null, mark)));
    }

    private void Erase(Action? meanwhile = null)
    {
        _replica.CloseSegment();
        CompleteCheckpoints();
        using CleaningPass pass = _replica.View.Log.Clean(_replica.FindCleaningTerms()!);
        meanwhile?.Invoke();
        foreach (RewrittenSegments rewritten in pass.Run()) _replica.ReplaceSegments(rewritten);
        _replica.CompactionEnded(pass.Result!);
    }

    /// <summary>Ends all loading, reading and saving.</summary>
    private void Finish()
    {
        for (int step = 0; step < StepsMax; step++)
        {
            RunTasks();
            CompleteWrites();
            CompleteCheckpoints();
        }
    }

    private void RequireSameAfterRestart()
    {
        string answers = Lookups();
        Restart();
        Finish();
        Assert.Equal(answers, Lookups());
    }

    private string Lookups() => string.Join('\n', Enumerable.Range(0, Keys)
        .SelectMany(key => (KeyLookup[])[Find(_replica.View.Keys!, $"k{key}"), Find(_replica.View.HeaderValues!, $"t{key}")])
        .Select(found => $"{found.End} {found.Version} {found.DeletedTo}: {string.Join(' ', found.Records.Select(one => one.Bits))}"));
}
