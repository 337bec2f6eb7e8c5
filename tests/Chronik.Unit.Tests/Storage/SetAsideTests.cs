using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

public sealed class SetAsideTests
{
    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_log_that_is_moved_in_part_is_neither_used_nor_deleted(int segmentsMoved)
    {
        using NodeStorage storage = Make.Open(_disk, pool: _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentBytes = 1_000 });
        int bytes = Make.Fill(log, _pool, 50).Sum(batch => batch.Length);
        Make.Checkpoint(storage, log, 1);
        _disk.Fault = (_, operation, _) => operation == DiskOperation.Rename && segmentsMoved-- == 0 ? new IOException("no power") : null;
        storage.SetGroupAside(Make.GroupA, _ => { }, _ => { });
        storage.RunQueued();
        Assert.InRange(storage.SetAside.Bytes, 0, bytes / 2);

        using NodeStorage again = Make.Open(_disk.Crash(), pool: _pool);
        Assert.True(Assert.Throws<StorageException>(() => again.OpenLog(Make.GroupA, LogOptions.Default)).IsDamage);
        again.DeleteGroup(Make.GroupA);
        again.RunQueued();

        Assert.Equal(bytes, again.SetAside.Bytes);
        Assert.Equal(KafkaOffset.Zero, again.OpenLog(Make.GroupA, LogOptions.Default).NextOffset);
    }

    [Fact]
    public void Each_loss_of_metadata_needs_its_own_review()
    {
        using NodeStorage storage = Make.Open(_disk, pool: _pool);
        new GroupWriter(storage, _pool, PartitionId.Metadata).Append(1, Make.Batch(0, 1));
        storage.RunQueued();
        for (int i = 0; i < 2; i++)
        {
            storage.SetAside.CopyEntries(PartitionId.Metadata, new LogIndex(1));
            Assert.True(storage.SetAside.HasMetadataToReview);
            storage.SetAside.EndReview();
            Assert.False(storage.SetAside.HasMetadataToReview);
        }
    }
}
