using Akka.Event;

namespace Chronik.Simulation.Store;

/// <summary>Traces the scheduler's log. The scheduler only logs the exception of a bug in a job; here that fails the run.</summary>
internal sealed class StoreLog(Simulation sim, Node node) : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
{
    public override bool IsDebugEnabled => false;

    public override bool IsInfoEnabled => sim.Trace.IsOn;

    public override bool IsWarningEnabled => sim.Trace.IsOn;

    public override bool IsErrorEnabled => true;

    protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null)
    {
        if (cause is not null) throw new SimulationFailure($"node {node.Id}: {cause.GetType().Name}: {cause.Message}", cause);
        if (sim.Trace.IsOn) node.Log($"{message}");
    }
}
