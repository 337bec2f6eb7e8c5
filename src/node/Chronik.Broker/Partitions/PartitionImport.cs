using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Appends the batches of one Import request to one partition, and waits until all have their result.</summary>
internal sealed class PartitionImport : IAppendSink
{
    private readonly TaskCompletionSource<BatchRefusal?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private BatchRefusal? _firstRefusal; // Later batches fail only because an earlier one has failed.
    private int _pending;

    private PartitionImport(int batches) => _pending = batches;

    /// <summary>Why a partition takes no batches of this source; null if it does.</summary>
    public static BatchRefusal? FindRefusal(PartitionView view, string source, MetadataImage image, string clusterId)
    {
        if (!view.IsLeader) return new(KafkaError.NotLeaderOrFollower, "this node does not lead the partition at the moment");
        if (view.Config.ImportSource != source) return new(KafkaError.PolicyViolation, $"its {ImportConfigs.Source} is not {source}");
        if (!MayEndWithRecovery(view, image, clusterId)) return null;
        if (view.FindShownEnd() is not { } shownEnd) return new(KafkaError.KafkaStorageError, "the disk cannot be read at the moment");
        if (shownEnd >= view.HighWatermark) return null;
        string jump = $"a restore or a take-over has skipped the offsets from {shownEnd} on";
        return new(KafkaError.PolicyViolation, $"{jump}. `chronik import restart` begins the copy again");
    }

    /// <summary>Null once all batches are committed. After a refusal, the first ones may be committed all the same.</summary>
    public static Task<BatchRefusal?> AppendAsync(Partition partition, IReadOnlyList<BufferSlice> batches)
    {
        if (batches.Count == 0) return Task.FromResult<BatchRefusal?>(null);
        PartitionImport import = new(batches.Count);
        AppendRequest? request = null;
        foreach (BufferSlice batch in batches)
        {
            KafkaOffset offset = new RecordBatchView(batch.Span).BaseOffset;
            request = new(batch, RequiredAcks.All, import, slot: 0) { IsImported = true, ExpectedOffset = offset, Previous = request };
            partition.Append(request);
        }

        return import._done.Task;
    }

    public void Appended(int slot, in AppendResult result)
    {
        if (result.Error != KafkaError.None)
            Interlocked.CompareExchange(ref _firstRefusal, new BatchRefusal(result.Error, result.Message ?? $"{result.Error}"), null);
        if (Interlocked.Decrement(ref _pending) == 0) _done.SetResult(_firstRefusal);
    }

    /// <summary>
    /// An import itself skips offsets and epochs, so neither shows a recovery. But a restore marks the topic, and a take-over is counted
    /// in the metadata and begins an epoch with its jump.
    /// </summary>
    private static bool MayEndWithRecovery(PartitionView view, MetadataImage image, string clusterId)
    {
        if (view.Config.RestoredEpoch > 0) return true;
        bool mayMissTakeOver = image.ClusterId != clusterId; // The metadata are still those of the lost cluster.
        return (mayMissTakeOver || RecoveryGaps.CountRecoveries(image.NextProducerId) > 0) && view.Epochs.Starts.Any(BeginsWithJump);

        bool BeginsWithJump(EpochStart epoch) =>
            epoch.Epoch.Value >= RecoveryGaps.Epochs && ShownOffsets.IsJump(view.HighWatermark - epoch.Start);
    }
}
