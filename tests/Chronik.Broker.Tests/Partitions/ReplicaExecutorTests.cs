using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Liveness;
using Chronik.Broker.Partitions;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ReplicaExecutorTests() : ActorTest(ChronikNode.DefaultConfig())
{
    [Fact]
    public async Task A_replica_with_clients_overtakes_idle_ones()
    {
        using SemaphoreSlim turns = new(0);
        ConcurrentQueue<object> handled = new();
        Props props = Props.Create(() => new Slow(turns, handled)).WithDispatcher(ReplicaExecutor.Dispatcher);
        IActorRef[] replicas = [.. Enumerable.Range(0, 500 + (8 * Environment.ProcessorCount)).Select(_ => Sys.ActorOf(props))];
        await Task.WhenAll(replicas.Select(replica => replica.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout)));

        foreach (IActorRef idle in replicas[1..]) idle.Tell(new Tick());
        AskReadIndex read = new(1);
        replicas[0].Tell(read);
        turns.Release(replicas.Length / 2);
        await Eventually.TrueAsync(() => handled.Count == replicas.Length / 2);
        Assert.Contains(read, handled);
        turns.Release(replicas.Length);
        await Eventually.TrueAsync(() => handled.Count == replicas.Length);
    }

    [Fact]
    public async Task A_replica_gets_the_messages_of_each_sender_once_and_in_order()
    {
        const int Senders = 4, Each = 20_000;
        using SemaphoreSlim turns = new(Senders * Each);
        ConcurrentQueue<object> handled = new();
        IActorRef replica = Sys.ActorOf(Props.Create(() => new Slow(turns, handled)).WithDispatcher(ReplicaExecutor.Dispatcher));

        await Task.WhenAll(Enumerable.Range(0, Senders).Select(sender => Task.Run(() =>
        {
            for (int number = 0; number < Each; number++) replica.Tell((sender, number), ActorRefs.NoSender);
        })));

        await Eventually.TrueAsync(() => handled.Count == Senders * Each);
        Assert.All(
            handled.Cast<(int Sender, int Number)>().GroupBy(message => message.Sender, message => message.Number),
            numbers => Assert.Equal(Enumerable.Range(0, Each), numbers));
    }

    [Fact]
    public async Task The_messages_that_wait_for_a_stopped_replica_become_dead_letters()
    {
        using SemaphoreSlim turns = new(0);
        IActorRef replica = Sys.ActorOf(Props.Create(() => new Slow(turns, new())).WithDispatcher(ReplicaExecutor.Dispatcher));
        await replica.Ask<ActorIdentity>(new Identify(null), Eventually.Timeout);
        Sys.EventStream.Subscribe(TestActor, typeof(DeadLetter));

        foreach (object message in (object[])["first", PoisonPill.Instance, "second", "third"]) replica.Tell(message);
        turns.Release();

        Assert.Equal("second", (await ExpectMsgAsync<DeadLetter>()).Message);
        Assert.Equal("third", (await ExpectMsgAsync<DeadLetter>()).Message);
    }

    /// <summary>Handles a message only when the test gives it a turn.</summary>
    private sealed class Slow(SemaphoreSlim turns, ConcurrentQueue<object> handled) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (turns.Wait(Eventually.Timeout)) handled.Enqueue(message);
        }
    }
}
