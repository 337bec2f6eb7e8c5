namespace Chronik.Simulation.Services;

/// <summary>Runs the asynchronous production code of one process as events of its node. The tasks end with the process.</summary>
internal sealed class NodeTasks(Node node) : SynchronizationContext
{
    private readonly int _incarnation = node.Incarnation;
    private readonly int _thread = Environment.CurrentManagedThreadId;

    /// <summary>Starts a task. Its exception is thrown by a later event of the node.</summary>
    public void Run(Func<Task> work) => Post(async _ => await work(), null);

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Environment.CurrentManagedThreadId != _thread)
            throw new SimulationFailure("production code has left the simulator's thread, as ConfigureAwait(false) lets it");
        if (node.Incarnation != _incarnation) return;
        node.Plan(0, () =>
        {
            SynchronizationContext? outer = Current;
            SetSynchronizationContext(this);
            try
            {
                d(state);
            }
            finally
            {
                SetSynchronizationContext(outer);
            }
        });
    }
}
