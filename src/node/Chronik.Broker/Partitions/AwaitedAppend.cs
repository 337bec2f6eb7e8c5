using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Turns the result of one append into a task.</summary>
internal sealed class AwaitedAppend : IAppendSink
{
    private readonly TaskCompletionSource<AppendResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<AppendResult> Result => _result.Task;

    /// <summary>Appends a batch with acks=all, and releases it.</summary>
    public static Task<AppendResult> RunAsync(
        Partition partition, BufferSlice batch, KafkaOffset? expectedOffset = null, bool isDelivery = false)
    {
        AwaitedAppend awaited = new();
        AppendRequest request = new(batch, RequiredAcks.All, awaited, 0) { ExpectedOffset = expectedOffset, IsDelivery = isDelivery };
        partition.Append(request);
        batch.Release();
        return awaited.Result;
    }

    public void Appended(int slot, in AppendResult result) => _result.TrySetResult(result);
}
