using Akka.Configuration;
using Akka.Dispatch;

namespace Chronik.Broker.Threads;

/// <summary>Runs a dispatcher's actors on the <see cref="ActorThreads"/>.</summary>
internal sealed class ActorThreadsExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new QueueingExecutor(id, ActorThreads.Queue);
}
