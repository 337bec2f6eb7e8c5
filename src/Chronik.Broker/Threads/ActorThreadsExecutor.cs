using Akka.Configuration;
using Akka.Dispatch;

namespace Chronik.Broker.Threads;

/// <summary>Runs a dispatcher's actors on the <see cref="ActorThreads"/>.</summary>
internal sealed class ActorThreadsExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new Service(id);

    private sealed class Service(string id) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => ActorThreads.Queue(run);

        public override void Shutdown()
        {
            // The threads belong to the process.
        }
    }
}
