using Akka.Event;

namespace Chronik.Gateway.Network;

/// <summary>Runs work in the order of its arrival: work that waits for a task also holds up later work.</summary>
/// <remarks>For the connection's thread.</remarks>
internal sealed class OrderedWork(KafkaConnection connection) : IConnectionWork, IDeadLetterSuppression
{
    private readonly Queue<(IConnectionWork Work, Task Ready)> _waiting = new();
    private bool _isStopped;

    /// <summary>True if new work need not wait for earlier work.</summary>
    public bool IsFree => _waiting.Count == 0 && !_isStopped;

    /// <summary>Runs no more work, because the connection is about to close.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>Runs <paramref name="work"/> after all earlier work, once <paramref name="ready"/> has completed.</summary>
    public void Add(IConnectionWork work, Task ready)
    {
        _waiting.Enqueue((work, ready));
        if (ready.IsCompleted) Run();
        else ready.ContinueWith(_ => connection.Post(this), TaskScheduler.Default);
    }

    public void Run()
    {
        while (!_isStopped && _waiting.TryPeek(out (IConnectionWork Work, Task Ready) next) && next.Ready.IsCompleted)
        {
            _waiting.Dequeue();
            next.Work.Run();
        }
    }
}
