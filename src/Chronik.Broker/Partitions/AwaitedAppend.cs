using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Turns the result of one append into a task.</summary>
internal sealed class AwaitedAppend : IAppendSink
{
    private readonly TaskCompletionSource<AppendResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<AppendResult> Result => _result.Task;

    public void Appended(int slot, in AppendResult result) => _result.TrySetResult(result);
}
