using System.Collections.Concurrent;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using Chronik.Broker.Partitions;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ReplicaExecutorTests() : TestKit(ChronikNode.DefaultConfig())
{
    [Fact]
    public async Task A_replica_with_clients_overtakes_idle_ones()
    {
        using SemaphoreSlim turns = new(0);
        ConcurrentQueue<object> handled = new();
        Props props = Props.Create(() => new Slow(turns, handled)).WithDispatcher(ReplicaExecutor.Dispatcher);
        IActorRef[] replicas = [.. Enumerable.Range(0, 500 + (8 * Environment.ProcessorCount)).Select(_ => Sys.ActorOf(props))];
        await Task.WhenAll(replicas.Select(replica => replica.Ask<ActorIdentity>(new Identify(null), NodeFixture.Patience)));

        foreach (IActorRef idle in replicas[1..]) idle.Tell(new Tick());
        AskReadIndex read = new(1);
        replicas[0].Tell(read);
        turns.Release(replicas.Length / 2);
        await NodeFixture.UntilAsync(() => handled.Count == replicas.Length / 2);
        Assert.Contains(read, handled);
        turns.Release(replicas.Length);
        await NodeFixture.UntilAsync(() => handled.Count == replicas.Length);
    }

    /// <summary>Handles a message only when the test gives it a turn.</summary>
    private sealed class Slow(SemaphoreSlim turns, ConcurrentQueue<object> handled) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (turns.Wait(NodeFixture.Patience)) handled.Enqueue(message);
        }
    }
}
