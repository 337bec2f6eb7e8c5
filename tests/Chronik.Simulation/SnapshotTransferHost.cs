using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>Runs one end of a snapshot transfer without its actor. Its inputs and outputs wait for the node's turn.</summary>
internal sealed class SnapshotTransferHost : ISnapshotTransfer, ISnapshotEffects
{
    private readonly ReplicaHost _host;
    private readonly SnapshotEndpoint _endpoint;
    private readonly Queue<ISnapshotInput> _inputs = new();
    private readonly Queue<ISnapshotEvent> _events = new();
    private readonly int[] _scheduled = new int[Enum.GetValues<SnapshotTask>().Length];
    private bool _hasEnded;

    public SnapshotTransferHost(ReplicaHost host, Func<ISnapshotEffects, SnapshotEndpoint> make)
    {
        _host = host;
        _endpoint = make(this);
        Later(0, _endpoint.Start);
    }

    RateLimit? ISnapshotEffects.Throttle => null;

    public void Tell(ISnapshotInput input)
    {
        _inputs.Enqueue(input);
        Later(0, () => _endpoint.Take(_inputs.Dequeue()));
    }

    /// <summary>Ends the transfer. Its earlier outputs still count, unless the node goes down.</summary>
    public void Stop()
    {
        if (!_hasEnded) _endpoint.Dispose();
        _hasEnded = true;
        while (_inputs.TryDequeue(out ISnapshotInput? input)) (input as SnapshotMessage)?.Release();
        if (!_host.HasEnded) return;
        while (_events.TryDequeue(out ISnapshotEvent? what)) what.Release();
    }

    bool ISnapshotEffects.Send(NodeId to, SnapshotMessage message) => _host.Snapshots.Send(to, message);

    void ISnapshotEffects.Tell(ISnapshotEvent what)
    {
        _events.Enqueue(what);
        _host.Node.Plan(0, () =>
        {
            if (_events.TryDequeue(out ISnapshotEvent? next)) _host.Snapshots.Take(next);
        });
    }

    void ISnapshotEffects.Schedule(SnapshotTask task, TimeSpan delay)
    {
        int number = ++_scheduled[(int)task];
        Later((long)delay.TotalMicroseconds, () =>
        {
            if (_scheduled[(int)task] == number) _endpoint.TaskDue(task);
        });
    }

    void ISnapshotEffects.HasTurn() => Later(0, () => _endpoint.TaskDue(SnapshotTask.Begin));

    void ISnapshotEffects.End() => Stop();

    void ISnapshotEffects.Log(string line) => ((IReplicaEffects)_host).Log(line);

    void ISnapshotEffects.Warn(string line, Exception? cause) => ((IReplicaEffects)_host).Log(line);

    private void Later(long delay, Action action) => _host.Node.Plan(delay, () =>
    {
        if (!_hasEnded) action();
    });
}
