using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Persistence;

internal static class StorageTasks
{
    /// <summary>Writes a checkpoint. The task completes when it is durable.</summary>
    public static Task CheckpointAsync(this NodeStorage storage, PartitionId partitionId, LogIndex index, byte[] state)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        HardState none = new(Term.Zero, NodeId.None);
        storage.Checkpoint(partitionId, new Checkpoint(index, Term.Zero, KafkaOffset.Zero, KafkaOffset.Zero, none, state), failure =>
        {
            if (failure is null) done.SetResult();
            else done.SetException(failure);
        });
        return done.Task;
    }
}
