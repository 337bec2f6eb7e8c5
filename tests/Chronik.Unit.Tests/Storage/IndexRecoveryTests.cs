using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>Checkpoints do not sync the end of the last index, so a start makes it again.</summary>
public sealed class IndexRecoveryTests
{
    private static readonly LogOptions EveryBatch = new() { IndexIntervalBytes = 0 };

    private readonly BufferPool _pool = new();

    [Fact]
    public void An_index_is_synced_only_for_a_full_page_or_a_full_segment()
    {
        HookedDisk disk = new(new MemoryDisk());
        int syncs = 0;
        disk.Synced = file => syncs += file.Path.EndsWith(".index", StringComparison.Ordinal) ? 1 : 0;
        using NodeStorage storage = Make.Open(disk, pool: _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, EveryBatch);

        Assert.Equal(0, SyncsAfter(batches: SegmentIndex.PageEntries - 1));
        Assert.Equal(1, SyncsAfter(batches: 1));
        Assert.Equal(1, SyncsAfter(batches: 1));
        log.CloseSegment();
        Assert.Equal(2, SyncsAfter(batches: 1));

        int SyncsAfter(int batches)
        {
            Make.Fill(log, _pool, batches);
            Make.Checkpoint(storage, log, log.NextOffset.Value);
            return syncs;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(SegmentIndex.PageEntries)]
    [InlineData(SegmentIndex.PageEntries + 10)]
    public void After_a_power_failure_the_index_becomes_the_same_again(int earlierBatches)
    {
        for (int seed = 0; seed < 30; seed++)
        {
            MemoryDisk disk = new(seed);
            NodeStorage storage = Make.Open(disk, pool: _pool);
            PartitionLog log = storage.OpenLog(Make.GroupA, EveryBatch);
            foreach (int batches in (int[])[earlierBatches, 70, 70, 70])
            {
                Make.Fill(log, _pool, batches);
                Make.Checkpoint(storage, log, 1 + log.NextOffset.Value);
            }

            byte[] index = IndexOf(log);
            using NodeStorage restarted = Make.Open(disk.Crash(), pool: _pool);
            PartitionLog recovered = restarted.OpenLog(Make.GroupA, EveryBatch);
            Make.Checkpoint(restarted, recovered, 1 + recovered.NextOffset.Value);

            Assert.Equal(index, IndexOf(recovered));
            Assert.Equal(log.Segments[0].Info, recovered.Segments[0].Info);
        }
    }

    private static byte[] IndexOf(PartitionLog log)
    {
        IDiskFile file = log.Segments[0].IndexFile;
        byte[] bytes = new byte[file.Length];
        file.Read(bytes, 0);
        return bytes;
    }
}
