using Chronik.Model;

namespace Chronik.Storage.Tests;

public sealed class FileDiskTests : IDisposable
{
    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"chronik-test-{Guid.NewGuid():N}");
    private readonly BufferPool _pool = new();

    private StorageOptions Options => Make.Small(_directory) with { OwnThreads = true };

    public void Dispose()
    {
        if (Directory.Exists(_directory)) Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Appends_from_many_threads_survive_a_restart_with_own_threads()
    {
        const int Groups = 20;
        const int Entries = 50;
        List<Exception> failures = [];
        using (NodeStorage storage = Make.Open(new FileDisk(), Options, _pool))
        {
            storage.Failed += failures.Add;
            Task[] writers = [.. Enumerable.Range(0, Groups).Select(g => Task.Run(() => Write(storage, g)))];
            await Task.WhenAll(writers).WaitAsync(TimeSpan.FromSeconds(60));
        }

        Assert.Empty(failures);
        using NodeStorage again = Make.Open(new FileDisk(), Options, _pool);
        Assert.Equal(Groups, again.Recovered.Count);
        foreach ((PartitionId partitionId, RecoveredGroup found) in again.Recovered)
        {
            Assert.Equal(Entries, found.Entries.Count);
            BufferSlice payload = again.Wal.Read(partitionId, new LogIndex(Entries));
            Assert.Equal(Payload(partitionId.Partition, Entries), payload.Span.ToArray());
            payload.Release();
        }

        async Task Write(NodeStorage storage, int number)
        {
            GroupWriter writer = new(storage, _pool, Make.GroupA with { Partition = number });
            for (int i = 1; i <= Entries; i++)
            {
                TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
                BufferSlice payload = _pool.Copy(Payload(number, i));
                storage.Wal.Append(new WalWrite
                {
                    Group = Make.GroupA with { Partition = number },
                    Entries = [new LogEntry(new LogIndex(i), new Term(1), EntryKind.Batch, default, payload)],
                    Completion = new Outcome(done.SetResult),
                });
                payload.Release();
                await done.Task.WaitAsync(TimeSpan.FromSeconds(30));
            }
        }

        static byte[] Payload(int group, int entry) => [.. Enumerable.Repeat((byte)(group + entry), 100 * (1 + (entry % 60)))];
    }

    [Fact]
    public void The_search_for_the_largest_timestamp_opens_one_of_many_segments()
    {
        FileDisk disk = new();
        using NodeStorage storage = Make.Open(disk, Make.Small(_directory), _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions { SegmentBytes = 1 });
        for (int i = 0; i < 40; i++) Make.AppendTo(log, _pool, Make.Batch(i, 1, firstTimestamp: 1000 + Math.Min(i, 30)));
        Make.Checkpoint(storage, log, 1);
        log.CloseFull();
        int before = disk.OpenFiles;
        Assert.Equal(30, log.MaxTimestamp(log.NextOffset)?.Offset.Value);
        Assert.InRange(disk.OpenFiles - before, 1, 2);
    }

    [Fact]
    public async Task Readers_of_many_old_segments_keep_few_files_open_while_the_log_is_shortened()
    {
        const int Allowed = 32;
        FileDisk disk = new();
        using NodeStorage storage = Make.Open(disk, Make.Small(_directory) with { MaxOpenFiles = () => Allowed }, _pool);
        int before = disk.OpenFiles;
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions { SegmentBytes = 1 });
        List<byte[]> batches = Make.Fill(log, _pool, 60);
        Assert.True(log.NeedsCheckpointToCloseFiles);
        Make.Checkpoint(storage, log, 1);
        Assert.False(log.NeedsCheckpointToCloseFiles);
        Assert.Equal(batches.SelectMany(batch => batch), Make.ReadAll(log, KafkaOffset.Zero));
        Assert.InRange(disk.OpenFiles - before, 1, Allowed / 2);

        // A reader holds the last reference to a deleted segment, while the others make many files close.
        Segment[] segments = log.Segments;
        using FileRecords held = log.Read(KafkaOffset.Zero, log.NextOffset, 1, atLeastOneBatch: true)!;
        KafkaOffset start = new(segments[10].BaseOffset);
        log.DeleteBefore(start);
        Make.Checkpoint(storage, log, 2);
        byte[] rest = [.. batches.Skip(10).SelectMany(batch => batch)];
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() =>
        {
            for (int i = 0; i < 10; i++) Assert.Equal(rest, Make.ReadAll(log, start));
        })));
        byte[] first = new byte[held.Length];
        held.CopyTo(first);
        Assert.Equal(batches[0], first);
    }

    [Fact]
    public async Task Segments_are_checkpointed_and_read_from_files()
    {
        byte[] batch = Make.Batch(0, 5);
        using (NodeStorage storage = Make.Open(new FileDisk(), Options, _pool))
        {
            PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
            Make.AppendTo(log, _pool, batch);
            using FileRecords records = log.Read(KafkaOffset.Zero, log.NextOffset, 1 << 20, atLeastOneBatch: true)!;
            Assert.NotNull(records.Handle);
            Assert.False(records.Handle.IsInvalid);
            TaskCompletionSource<Exception?> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
            HardState hardState = new(new Term(1), NodeId.None);
            storage.Checkpoint(
                Make.GroupA,
                new Checkpoint(new LogIndex(1), new Term(1), log.NextOffset, log.LogStartOffset, hardState, default), done.SetResult);
            Assert.Null(await done.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        }

        using NodeStorage again = Make.Open(new FileDisk(), Options, _pool);
        Assert.Equal(batch, Make.ReadAll(again.OpenLog(Make.GroupA, LogOptions.Default), KafkaOffset.Zero));
        Assert.True(again.FreeBytes > 0);
        Assert.True(again.TotalBytes > again.FreeBytes);
    }

    [Fact]
    public void A_directory_can_be_locked_only_once()
    {
        using (Make.Open(new FileDisk(), Options))
        {
            StorageException e = Assert.Throws<StorageException>(() => Make.Open(new FileDisk(), Options));
            Assert.Contains($"{_directory} is locked", e.Message);
        }

        Make.Open(new FileDisk(), Options).Dispose();
    }

    [UnixFact]
    public void An_error_names_the_directory_that_cannot_be_opened()
    {
        FileDisk disk = new();
        Assert.Contains(_directory, Assert.Throws<DirectoryNotFoundException>(() => disk.SyncDirectory(_directory)).Message);
        string tooLong = Path.Combine(Path.GetTempPath(), new string('x', 300));
        Assert.Contains("File name too long", Assert.Throws<IOException>(() => disk.TryLock(tooLong)).Message);
    }

    [Fact]
    public void A_file_in_the_way_of_the_directory_is_named()
    {
        File.WriteAllText(_directory, "");
        try
        {
            StorageException e = Assert.Throws<StorageException>(() => Make.Open(new FileDisk(), Options));
            Assert.Contains(_directory, e.Message);
        }
        finally
        {
            File.Delete(_directory);
        }
    }

    [Fact]
    public async Task Readers_do_not_notice_that_the_files_of_full_segments_are_closed()
    {
        FileDisk disk = new();
        using NodeStorage storage = Make.Open(disk, Make.Small(_directory), _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions { SegmentBytes = 1000, IndexIntervalBytes = 200 });
        byte[] all = [.. Make.Fill(log, _pool, 100).SelectMany(batch => batch)];
        int open = disk.OpenFiles;
        log.CloseFull();
        Assert.Equal(open, disk.OpenFiles); // They are not synced yet.
        Make.Checkpoint(storage, log, 1);
        using (FileRecords held = log.Read(KafkaOffset.Zero, log.NextOffset, 1000, atLeastOneBatch: true)!)
        {
            log.CloseFull();
            byte[] bytes = new byte[held.Length];
            held.CopyTo(bytes);
            Assert.Equal(all[..bytes.Length], bytes);
        }

        log.CloseFull();
        Assert.InRange(disk.OpenFiles, 1, open / 2);
        Task[] readers = [.. Enumerable.Range(0, 4).Select(_ => Task.Run(() =>
        {
            for (int i = 0; i < 50; i++) Assert.Equal(all, Make.ReadAll(log, KafkaOffset.Zero));
        }))];
        Task done = Task.WhenAll(readers);
        while (!done.IsCompleted) log.CloseFull();
        await done;
    }

    [Fact]
    public void A_gathered_write_of_many_slices_is_whole()
    {
        FileDisk disk = new();
        disk.CreateDirectory(_directory);
        using IDiskFile file = disk.Open(Path.Combine(_directory, "f"), DiskOpen.CreateNew);
        BufferSlice[] slices = [.. Enumerable.Range(0, 2500).Select(i => _pool.Copy([(byte)i, (byte)(i >> 8)]))];
        file.Write(slices, 10);
        byte[] read = new byte[5010];
        Assert.Equal(read.Length, file.Read(read, 0));
        for (int i = 0; i < slices.Length; i++) Assert.Equal(slices[i].Span.ToArray(), read.AsSpan(10 + (i * 2), 2).ToArray());
    }
}
