using Chronik.Gateway.Network;

namespace Chronik.Gateway.Shares;

/// <summary>Delays an answer. Disposing it ends the delay, so a connection that ends leaves no timer behind.</summary>
internal sealed class ResponseDelay : ILongPoll, IDisposable
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ITimer _timer;

    public ResponseDelay(TimeSpan length, TimeProvider time) =>
        _timer = time.CreateTimer(_ => _ended.TrySetResult(), null, length, Timeout.InfiniteTimeSpan);

    public Task Completion => _ended.Task;

    public void StopPolling() => Dispose();

    public void Dispose()
    {
        _timer.Dispose();
        _ended.TrySetResult();
    }
}
