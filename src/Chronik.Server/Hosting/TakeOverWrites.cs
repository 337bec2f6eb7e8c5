using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Server.Hosting;

/// <summary>
/// Writes to the logs of all partitions that this node took over its cluster (<see cref="TakeOver"/>), before the node starts.
/// </summary>
internal sealed class TakeOverWrites : IWalCompletion
{
    private readonly CountdownEvent _left;
    private Exception? _failure;

    private TakeOverWrites(int count) => _left = new CountdownEvent(count);

    /// <summary>
    /// Step 1: keeps the records of partitions that were still being copied to this node. The storage must be opened again afterwards.
    /// </summary>
    /// <exception cref="StorageException">Writing failed, or the node has no metadata.</exception>
    public static void KeepFilled(NodeStorage storage)
    {
        if (!TakeOver.IsPossible(storage))
        {
            throw new StorageException(
                "this node cannot take over: when its cluster was lost, it had not received the metadata yet. Its partitions are kept. "
                + "Take over with another standby, or restore the cluster from its object store");
        }

        IReadOnlyList<(PartitionId Group, Checkpoint Checkpoint)> filled =
            TakeOver.Checkpoints(storage, partitionId => !PersistenceGroup.Contains(partitionId));
        TakeOverWrites all = new(filled.Count);
        foreach ((PartitionId partitionId, Checkpoint checkpoint) in filled) storage.Checkpoint(partitionId, checkpoint, all.Done);
        all.Wait();
    }

    /// <summary>Step 2: writes to every partition's log that this node is its only member, and how open transactions end.</summary>
    /// <exception cref="StorageException">Writing failed.</exception>
    public static void Write(NodeStorage storage, TimeProvider time)
    {
        CopiedTransactions transactions = TransactionVerdicts.Find(storage, partitionId => !PersistenceGroup.Contains(partitionId));
        IReadOnlyList<WalWrite> writes = TakeOver.Writes(
            storage, partitionId => !PersistenceGroup.Contains(partitionId), transactions, time.GetUtcNow().ToUnixTimeMilliseconds());
        TakeOverWrites all = new(writes.Count);
        foreach (WalWrite write in writes)
        {
            write.Completion = all;
            storage.Wal.Append(write);
        }

        all.Wait();
    }

    void IWalCompletion.Completed(WalWrite write, Exception? failure) => Done(failure);

    private void Wait()
    {
        _left.Wait();
        _left.Dispose();
        if (_failure is { } failure) throw new StorageException($"the take-over cannot be written: {failure.Message}", failure);
    }

    private void Done(Exception? failure)
    {
        if (failure is not null) _failure = failure;
        _left.Signal();
    }
}
