namespace Chronik.Simulation.Store;

/// <summary>
/// A thread of a node's process, for production code that blocks. It runs only while the simulation waits for it, so the same seed gives
/// the same run. While it is blocked, virtual time advances.
/// </summary>
internal sealed class NodeThread
{
    private const int StackBytes = 512 << 10;

    [ThreadStatic]
    private static NodeThread? _current;

    // These events do not spin. On a busy machine, a spinning thread gives its processor away for milliseconds.
    private readonly AutoResetEvent _turn = new(false);
    private readonly AutoResetEvent _yielded = new(false);
    private readonly CancellationTokenSource _stop = new();
    private readonly Node _node;
    private readonly Thread _thread;
    private bool _hasBegun;
    private bool _hasEnded;
    private Exception? _failure;

    /// <param name="node">The node. When it goes down, the thread ends.</param>
    /// <param name="body">The thread's work.</param>
    public NodeThread(Node node, Action body)
    {
        _node = node;
        _thread = new Thread(() => Run(body), StackBytes) { IsBackground = true };
        node.Plan(0, Continue);
    }

    /// <summary>The caller's thread.</summary>
    public static NodeThread Current => _current ?? throw new SimulationFailure("a blocking call is made outside a node's threads");

    /// <summary>Cancelled when the node goes down.</summary>
    public CancellationToken Stopped => _stop.Token;

    /// <summary>On this thread: lets virtual time pass.</summary>
    public void Pause(long micros) => Await(goOn => _node.Plan(micros, goOn));

    /// <summary>On this thread: starts an action, and blocks until an event reports its end.</summary>
    public void Await(Action<Action> begin)
    {
        _stop.Token.ThrowIfCancellationRequested();
        begin(Continue);
        _yielded.Set();
        _turn.WaitOne();
        _stop.Token.ThrowIfCancellationRequested();
    }

    /// <summary>The node goes down: the thread ends where it blocks, and releases its memory.</summary>
    public void Stop()
    {
        _stop.Cancel();
        if (_hasBegun) Continue();
        _hasEnded = true;
    }

    private void Continue()
    {
        if (_hasEnded) return;
        if (_hasBegun) _turn.Set();
        else _thread.Start();
        _hasBegun = true;
        _yielded.WaitOne();
        if (_failure is { } failure) throw new SimulationFailure($"node {_node.Id}: {failure.GetType().Name}: {failure.Message}", failure);
    }

    private void Run(Action body)
    {
        _current = this;
        try
        {
            body();
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node went down.
        }
        catch (Exception failure)
        {
            _failure = failure;
        }

        _hasEnded = true;
        _yielded.Set();
    }
}
