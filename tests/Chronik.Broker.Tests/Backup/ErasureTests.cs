using System.Text;
using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>Searches every file of the nodes and of a folder store for erased text.</summary>
public sealed class ErasureTests : IDisposable
{
    private static readonly KeyValuePair<string, string?>[] Versioned = [new("key.index", "versions"), new("retention.ms", "-1")];
    private static readonly KeyValuePair<string, string?> Erasing = new("key.erase.ms", "1000");

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-erasure-").FullName;
    private int _sequence;

    // The upload interval and keep-deleted are far longer than a test.
    private ObjectStoreOptions Options => Quick(new FolderStore(_folder, new FileDisk())) with { UploadInterval = TimeSpan.FromHours(1) };

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("delete")]
    [InlineData("compact")]
    [Trait("Tier", "2")]
    public async Task Erased_text_leaves_all_files_of_a_cluster_whose_leader_fails(string policy)
    {
        List<long> offsets;
        await using (NodeCluster cluster = await NodeCluster.FoundAsync(3, objectStore: Options))
        {
            KeyValuePair<string, string?>[] configs = [.. Versioned, Erasing, Copied, new("cleanup.policy", policy)];
            NewTopic topic = new() { Name = "t", PartitionCount = 1, ReplicationFactor = 3, Configs = configs };
            await cluster.DoAsync(new CreateTopics([topic]));
            await cluster.AppendAsync(Batch(("anna", 1, "secret"), ("bert", 1, "kept"), ("carl", 1, "secret")));
            await Eventually.TrueAsync(() => Places("secret") == 4);
            await cluster.AppendAsync(Batch(("anna", 2, "newer"), ("carl", 2, null)));
            if (policy == "delete") await cluster.AppendAsync(Marks(("anna", 1), ("carl", 0)));
            int leader = cluster.Nodes.MaxBy(node => node.Find(new TopicPartition("t", 0))!.View.IsLeader)!.Id.Value;
            await cluster.KillAsync(leader);
            await cluster.JoinAsync(leader);
            await Eventually.TrueAsync(() => Places("secret") == 0 && Places("kept") == 4 && Places("newer") == 4);
            offsets = policy == "delete" ? [1, 3, 4, 5, 6] : [1, 3, 4];

            int Places(string text) => cluster.Disks.Count(disk => Has(disk, text)) + (StoreHas(text) ? 1 : 0);
        }

        await using NodeFixture restored = await RestoreFromAsync(Options.Store);
        Assert.Equal(offsets, OffsetsOf(await ServedAsync(restored, "t")));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_busy_topic_erases_records_from_before_the_setting()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(checkpointBytes: 1 << 20, objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied]);
        string secrets = string.Concat(Enumerable.Repeat("secret", 5_000)); // They fill several files of the WAL.
        for (int version = 1; version <= 100; version++) await AppendAsync(node, partition, Batch(("anna", version, secrets)));
        await ConfigureAsync(node, (Erasing.Key, Erasing.Value!));
        await Eventually.TrueAsync(() => partition.View.Remote.End.Value == 100 && StoreHas("secret"));
        await AppendAsync(node, partition, Marks(("anna", 100)));
        Task erased = Task.Run(() => Eventually.TrueAsync(() => !Has(node.Disk, "secret") && !StoreHas("secret")));
        for (int version = 101; !erased.IsCompleted; version++)
        {
            await AppendAsync(node, partition, Batch(("anna", version, "kept")));
            await AppendAsync(node, partition, Marks(("anna", version - 1)));
        }

        await erased;
        await Eventually.TrueAsync(() => OffsetsOf(partition).Count <= 2);
    }

    [Fact]
    public async Task Only_segments_with_erased_records_are_rewritten_and_a_restart_repeats_nothing()
    {
        NodeFixture first = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await first.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing, new("segment.bytes", "1048576")]);
        foreach (string key in (string[])["anna", "bert"]) await AppendAsync(first, partition, Batch((key, 1, new string('x', 600_000))));
        await AppendAsync(first, partition, Marks(("bert", 1)));
        await ErasedAsync();
        IEnumerable<string> files = first.Disk.List($"/data/logs/{partition.Id}").Select(entry => entry.Name).Order(StringComparer.Ordinal);
        Assert.Equal([false, true, false], files.Where(name => Path.GetExtension(name) == ".log").Select(name => name.Contains('-')));
        RemoteRange[] ranges = [.. partition.View.Remote.Ranges];

        await using NodeFixture node = await first.CrashAsync(objectStore: Options);
        partition = await ServedAsync(node);
        await ErasedAsync();
        Assert.Equal(ranges, partition.View.Remote.Ranges);
        Assert.Null(node.Node.Compaction.LastEnd);

        Task ErasedAsync() => Eventually.TrueAsync(() => partition.Erasure is { CleanedTo.Value: 3, IsPending: false });
    }

    [Theory]
    [InlineData("delete", false)]
    [InlineData("compact", false)]
    [InlineData("delete", true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Only_objects_with_erased_records_are_uploaded_again(string policy, bool losesLists)
    {
        List<long> offsets;
        await using (NodeFixture node = await NodeFixture.StartAsync(objectStore: Options))
        {
            Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing, new("cleanup.policy", policy)]);
            foreach (string key in (string[])["anna", "bert", "carl"])
            {
                await AppendAsync(node, partition, Batch((key, 1, key == "bert" ? "secret" : "kept")));
                await UploadedAsync(partition);
            }

            RemoteRange[] before = [.. partition.View.Remote.Ranges];
            await AppendAsync(node, partition, policy == "delete" ? Marks(("bert", 1)) : Batch(("bert", 2, "newer")));
            await Eventually.TrueAsync(() => partition.View.Remote.ErasedTo.Value == 4 && !StoreHas("secret"));

            Assert.Equal([true, false, true, false], partition.View.Remote.Ranges.Select(before.Contains));
            offsets = OffsetsOf(partition);
        }

        foreach (string list in losesLists ? Directory.GetFiles(_folder, "list-*", SearchOption.AllDirectories) : []) File.Delete(list);
        await using NodeFixture restored = await NodeFixture.StartAsync(objectStore: Options);
        Assert.Empty((await restored.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true))).Notes);
        Assert.Equal(offsets, OffsetsOf(await ServedAsync(restored)));
    }

    [Fact]
    public async Task After_a_marker_the_last_object_shows_a_restore_where_the_rewrite_has_ended()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(node, partition, Batch(("anna", 1, new string('x', 1000))));
        await EndAsync(node, partition, producer: 1, isCommit: false); // The topic refuses only the records of a transaction.
        await UploadedAsync(partition);
        await AppendAsync(node, partition, Batch(("bert", 1, "secret")));
        await UploadedAsync(partition);
        await AppendAsync(node, partition, Marks(("bert", 1)));
        await Eventually.TrueAsync(() => partition.View.Remote.ErasedTo.Value == 4);

        IEnumerable<bool> areRewritten = partition.View.Remote.Ranges.Select(range => StoreKeys.Text(range).Split('-').Length == 7);
        Assert.Equal((false, true), (areRewritten.First(), areRewritten.Last()));
    }

    [Fact]
    public async Task An_undo_gets_an_object_that_a_later_leader_has_put_before_older_ones()
    {
        PartitionLimits quick = new() { CompactionInterval = TimeSpan.FromMilliseconds(20) }; // Each step of a round waits so long.
        NodeFixture first = await NodeFixture.StartAsync(limits: quick, objectStore: Options);
        Partition partition = await first.CreateAsync("orders", 1, [.. Versioned, Copied, new("key.erase.ms", "1000000000000")]);
        await AppendAsync(first, partition, Batch(("anna", 1, "secret"), ("bert", 1, "kept")));
        await AppendAsync(first, partition, Marks(("unknown", 1))); // The only round of this leader.
        await BackUpAsync(first);
        await Eventually.TrueAsync(() => partition.Erasure.CleanedTo.Value == 3);
        await AppendAsync(first, partition, Marks(("anna", 1)));
        await BackUpAsync(first);
        await using NodeFixture node = await first.CrashAsync(objectStore: Options, limits: quick);
        partition = await ServedAsync(node);
        await Eventually.TrueAsync(() => partition.View.Remote.ErasedTo.Value == 4);
        await BackUpAsync(node);
        Assert.True(partition.View.Remote.Ranges[0].Epoch.Value > partition.View.Remote.Ranges[^1].Epoch.Value);

        await node.Node.Backup.RestoreAsync(new TopicRestoreRequest("orders", "undone"), default);

        Assert.Equal([1, 2, 3], OffsetsOf(await ServedAsync(node, "undone")));
    }

    [Fact]
    public async Task A_mark_that_a_starting_replica_applies_after_its_first_round_is_due_at_once()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing, new("cleanup.policy", "compact")]);
        await AppendAsync(node, partition, Batch(("anna", 1, "secret")));
        await AppendAsync(node, partition, Batch(("anna", 2, "newer")));
        await Eventually.TrueAsync(() => partition.Erasure is { CleanedTo.Value: 2, IsPending: false });
        PartitionView view = partition.View with { Config = partition.View.Config with { EraseMs = 1_000_000_000_000 } };
        PartitionErasure restarted = new();

        restarted.AdvanceRounds(node.Node.Backup.Backups.Node, view with { HighWatermark = new KafkaOffset(1) });
        restarted.AdvanceRounds(node.Node.Backup.Backups.Node, view);

        Assert.Equal(2, restarted.CleanedTo.Value);
    }

    [Fact]
    public async Task An_erasure_is_overdue_while_a_new_leader_cannot_look_for_old_objects()
    {
        using HoldingStore store = new();
        NodeFixture first = await NodeFixture.StartAsync(objectStore: Quick(store));
        Partition partition = await first.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(first, partition, Batch(("anna", 1, "secret")));
        await AppendAsync(first, partition, Marks(("anna", 1)));
        await Eventually.TrueAsync(() => partition.Erasure is { CleanedTo.Value: 2, IsPending: false });
        store.HoldBack(_ => true);

        await using NodeFixture node = await first.CrashAsync(objectStore: Quick(store));
        partition = await ServedAsync(node);

        await Eventually.TrueAsync(() => partition.Erasure is { CleanedTo.Value: 2, IsPending: false } && IsOverdue());
        store.Release();
        await Eventually.TrueAsync(() => !IsOverdue());

        bool IsOverdue() => partition.Erasure.IsOverdue(node.Node.Backup.Backups.Node.Time, partition.View);
    }

    [Fact]
    public async Task A_round_that_erases_nothing_uploads_nothing_also_after_a_restart()
    {
        NodeFixture first = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await first.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(first, partition, Batch(("anna", 1, "kept")));
        await AppendAsync(first, partition, Marks(("unknown", 1)));
        await Eventually.TrueAsync(() => partition.Erasure is { CleanedTo.Value: 2, IsPending: false });

        await using NodeFixture node = await first.CrashAsync(objectStore: Options);
        partition = await ServedAsync(node);

        Assert.Equal(2, partition.View.Remote.ErasedTo.Value);
        Assert.False(partition.View.Remote.HasRewrites);
    }

    [Fact]
    public async Task The_file_of_an_interrupted_upload_goes_with_the_erased_records()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(node, partition, Batch(("anna", 1, "secret")));
        await UploadedAsync(partition);
        await File.WriteAllTextAsync(Path.Combine(_folder, StoreKeys.Partition(partition.Id), ".unfinished-1"), "secret");

        await AppendAsync(node, partition, Marks(("anna", 1)));

        await Eventually.TrueAsync(() => !StoreHas("secret"));
    }

    [Fact]
    public async Task An_erasure_is_overdue_until_an_object_that_a_restore_has_left_behind_is_deleted()
    {
        Partition partition;
        await using (NodeFixture old = await NodeFixture.StartAsync(objectStore: Options))
        {
            partition = await old.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
            await AppendAsync(old, partition, Batch(("anna", 1, "secret")));
            await UploadedAsync(partition);
        }

        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        await node.Node.Restore.RestoreAsync(new RestoreRequest(IsForced: true));
        partition = await ServedAsync(node);
        // The old cluster's last upload arrives late. It has the restored record, and one more.
        string late = StoreKeys.Range(partition.Id, partition.View.Remote.Ranges[0] with { Next = new KafkaOffset(2) });
        Options.Store.TryCreate(late, "secret"u8.ToArray(), default);

        await AppendAsync(node, partition, Marks(("anna", 1)));

        await Eventually.TrueAsync(() => partition.Erasure is { IsPending: false, Leftovers.Length: 1, CleanedTo.Value: > 1 });
        Assert.Equal([late], partition.Erasure.LeftoversWithErased(partition.View));
        Assert.Equal(1, node.Node.Backup.Backups.Node.Compaction.OverdueErasures);
        Options.Store.Delete([late], default);
        await Eventually.TrueAsync(() => node.Node.Backup.Backups.Node.Compaction.OverdueErasures == 0 && !StoreHas("secret"));
    }

    [Fact]
    public async Task An_erasure_is_overdue_while_copying_is_paused()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(node, partition, Batch(("anna", 1, "secret")));
        await UploadedAsync(partition);
        await ConfigureAsync(node, ("remote.log.copy.disable", "true"));
        await AppendAsync(node, partition, Marks(("anna", 1)));
        await Eventually.TrueAsync(() => IsOverdue() && !Has(node.Disk, "secret"));
        Assert.True(StoreHas("secret"));
        await ConfigureAsync(node, ("remote.log.copy.disable", "false"));
        await Eventually.TrueAsync(() => !IsOverdue() && !StoreHas("secret"));

        bool IsOverdue() => partition.Erasure.IsOverdue(TimeProvider.System, partition.View);
    }

    [Fact]
    public async Task A_restore_from_a_running_cluster_does_not_take_a_rewritten_object_for_a_lost_one()
    {
        await using NodeFixture node = await NodeFixture.StartAsync(objectStore: Options);
        Partition partition = await node.CreateAsync("orders", 1, [.. Versioned, Copied, Erasing]);
        await AppendAsync(node, partition, Batch(("anna", 1, "secret"), ("bert", 1, "kept")));
        await UploadedAsync(partition);
        RemoteRange planned = partition.View.Remote.Ranges[0];
        await AppendAsync(node, partition, Marks(("anna", 1)));
        await Eventually.TrueAsync(() => !StoreHas("secret"));
        SourceObjects source = new(Options.Store, partition.Id, plan: null!, CancellationToken.None) { FailsIfRewritten = true };
        Assert.Contains("Begin the restore again", Assert.Throws<InvalidDataException>(() => source.Read(planned, planned.First)).Message);
    }

    private static async Task AppendAsync(NodeFixture node, Partition partition, RecordBatchBuilder batch) =>
        Assert.Equal(KafkaError.None, (await node.AppendAsync(partition, batch)).Error);

    private static List<long> OffsetsOf(Partition partition)
    {
        List<long> offsets = [];
        CommittedRecords.ForEach(partition.View, (in record) => offsets.Add(record.Offset.Value));
        return offsets;
    }

    private static bool Has(IDisk disk, string text) => Search(ReadAll(disk, "/data"), text);

    private static IEnumerable<byte[]> ReadAll(IDisk disk, string path)
    {
        if (disk.DirectoryExists(path)) return disk.List(path).SelectMany(entry => ReadAll(disk, Path.Combine(path, entry.Name)));
        using IDiskFile file = disk.Open(path, DiskOpen.Read);
        byte[] bytes = new byte[file.Length];
        file.Read(bytes, 0);
        return [bytes];
    }

    /// <summary>A file that vanishes meanwhile may have been renamed, so it counts as a find.</summary>
    private static bool Search(IEnumerable<byte[]> files, string text)
    {
        try
        {
            return files.Any(bytes => bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    private bool StoreHas(string text) =>
        Search(Directory.EnumerateFiles(_folder, "*", SearchOption.AllDirectories).Select(File.ReadAllBytes), text);

    private RecordBatchBuilder Batch(params (string Key, int Number, string? Value)[] records) => Build("chronik.version", records);

    private RecordBatchBuilder Marks(params (string Key, int To)[] marks) =>
        Build("chronik.delete-to", [.. marks.Select(mark => (mark.Key, mark.To, (string?)null))]);

    private RecordBatchBuilder Build(string header, (string Key, int Number, string? Value)[] records)
    {
        RecordBatchBuilder batch = new() { ProducerId = 7, ProducerEpoch = 0, BaseSequence = _sequence };
        _sequence += records.Length;
        foreach ((string key, int number, string? value) in records)
            batch.Add(1_000, Bytes(key), Bytes(value), [new(header, Bytes($"{number}"))]);
        return batch;

        static byte[]? Bytes(string? text) => text is null ? null : Encoding.UTF8.GetBytes(text);
    }
}
