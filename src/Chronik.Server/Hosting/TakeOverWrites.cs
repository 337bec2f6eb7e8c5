using Chronik.Broker.Operations;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Server.Hosting;

/// <summary>
/// Records in the logs of all partitions that this node has taken over its cluster (<see cref="TakeOver"/>). The three steps run before the
/// node starts. An instance waits for the writes of one step.
/// </summary>
internal sealed class TakeOverWrites : IWalCompletion
{
    private readonly CountdownEvent _pendingWrites;
    private Exception? _failure;

    private TakeOverWrites(int count) => _pendingWrites = new CountdownEvent(count);

    /// <summary>
    /// Step 1: keeps the records of partitions that were still being copied to this node. The storage must be opened again afterwards.
    /// </summary>
    /// <exception cref="StorageException">Writing failed, or the node has no metadata.</exception>
    public static void KeepFilled(NodeStorage storage)
    {
        TakeOverPlan.RequireMetadata(storage);
        WriteCheckpoints(storage, TakeOver.Checkpoints(storage, IsPartition));
    }

    /// <summary>Step 2: creates the partitions that this node lacks. The storage must be opened again afterwards.</summary>
    /// <exception cref="StorageException">Writing failed.</exception>
    public static TakeOverPlan AddMissing(NodeStorage storage)
    {
        TakeOverPlan plan = new(storage);
        WriteCheckpoints(storage, [.. plan.EmptyLogs()]);
        return plan;
    }

    /// <summary>
    /// Step 3: writes to every partition's log that this node is its only member, how open transactions end, and the lost deliveries.
    /// </summary>
    /// <exception cref="StorageException">Writing failed.</exception>
    public static void Write(NodeStorage storage, TakeOverPlan plan, BrokerSettings settings, TimeProvider time)
    {
        CopiedTransactions transactions = TransactionVerdicts.Find(storage, IsPartition, plan.Image);
        long nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        ILookup<PartitionId, byte[]> lost = LostDeliveries.Find(storage, IsPartition, plan.IdOf, target =>
            TopicConfigs.Parse(plan.Image, plan.Image.TopicsById[target.Topic], storage.Identity.NodeId, settings).TimestampAfterMaxMs);
        IReadOnlyList<WalWrite> writes = TakeOver.Writes(storage, IsPartition, transactions, nowMs, plan.GapsOf, lost);
        TakeOverWrites completion = new(writes.Count);
        foreach (WalWrite write in writes)
        {
            write.Completion = completion;
            storage.Wal.Append(write);
        }

        completion.Wait();
    }

    void IWalCompletion.Completed(WalWrite write, Exception? failure) => Done(failure);

    private static bool IsPartition(PartitionId partitionId) => !PersistenceGroup.Contains(partitionId);

    private static void WriteCheckpoints(NodeStorage storage, IReadOnlyList<(PartitionId Group, Checkpoint Checkpoint)> checkpoints)
    {
        TakeOverWrites completion = new(checkpoints.Count);
        foreach ((PartitionId partitionId, Checkpoint checkpoint) in checkpoints)
            storage.Checkpoint(partitionId, checkpoint, completion.Done);
        completion.Wait();
    }

    private void Wait()
    {
        _pendingWrites.Wait();
        _pendingWrites.Dispose();
        if (_failure is { } failure) throw new StorageException($"the take-over cannot be written: {failure.Message}", failure);
    }

    private void Done(Exception? failure)
    {
        if (failure is not null) _failure = failure;
        _pendingWrites.Signal();
    }
}
