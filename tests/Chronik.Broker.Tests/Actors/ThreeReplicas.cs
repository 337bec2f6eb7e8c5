using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using Chronik.Broker.Tests.Transport;
using Chronik.Broker.Transport;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>Three replica actors of one partition, in virtual time. <see cref="One"/> is the preferred leader.</summary>
/// <remarks>
/// Actors run on the thread that tells them a message. Network, disks and clocks move only in <see cref="RunUntil"/> and
/// <see cref="RunFor"/>, so a test can stop between any two messages.
/// </remarks>
public abstract class ThreeReplicas : ActorTest
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestRun = TimeSpan.FromMinutes(1);

    private static readonly Config VirtualTime = ConfigurationFactory.ParseString("""
        akka.loglevel = OFF
        akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit"
        akka.actor.default-dispatcher.type = "Akka.TestKit.CallingThreadDispatcherConfigurator, Akka.TestKit"
        chronik.replica-dispatcher.type = "Akka.TestKit.CallingThreadDispatcherConfigurator, Akka.TestKit"
        chronik.snapshot-dispatcher.type = "Akka.TestKit.CallingThreadDispatcherConfigurator, Akka.TestKit"
        """);

    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<(TestReplica To, byte[] Frame)> _network = new();

    protected ThreeReplicas()
        : base(VirtualTime)
    {
        NodeId[] voters = [new(1), new(2), new(3)];
        All = [.. voters.Select(id => new TestReplica(id, CreateTestProbe(), _time))];
        foreach ((TestReplica from, TestReplica to) in Pairs)
        {
            Link link = new(this, from, to);
            from.Node.Peers.Connect(to.Id, to.Node.Peers.Directory, control: link, bulk: link);
        }

        RunUntil(() => Pairs.All(pair => pair.From.Node.Peers.IsAlive(pair.To.Id)));
        PartitionId partition = new(new TopicId(Guid.NewGuid()), 0);
        foreach (TestReplica replica in All) replica.Start(partition, voters);
    }

    private protected TestReplica[] All { get; }

    private protected TestReplica One => All[0];

    private protected TestReplica Two => All[1];

    private protected TestReplica Three => All[2];

    private IEnumerable<(TestReplica From, TestReplica To)> Pairs =>
        from one in All from other in All where one != other select (one, other);

    /// <summary>Delivers frames and writes to disks. Whenever nothing is left to do, time passes.</summary>
    protected void RunUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string source = "")
    {
        DateTimeOffset end = _time.GetUtcNow() + LongestRun;
        while (!condition())
        {
            if (DeliverFrame() || WriteToDisks()) continue;
            Assert.True(_time.GetUtcNow() < end, $"Ran for {LongestRun} in vain until {source}");
            _time.Advance(Step);
            ((TestScheduler)Sys.Scheduler).Advance(Step);
        }
    }

    /// <summary>Runs until an answer has come.</summary>
    protected T Run<T>(Task<T> answer, [CallerArgumentExpression(nameof(answer))] string source = "")
    {
        RunUntil(() => answer.IsCompleted, $"this is answered: {source}");
        return answer.GetAwaiter().GetResult();
    }

    protected void RunFor(TimeSpan time)
    {
        DateTimeOffset end = _time.GetUtcNow() + time;
        RunUntil(() => _time.GetUtcNow() >= end);
    }

    protected override void AfterAll()
    {
        Shutdown(); // First the actors, which use the disks.
        foreach (TestReplica replica in All) replica.Dispose();
    }

    private bool DeliverFrame()
    {
        // A hub leaves its less urgent messages to another thread. Virtual time must not pass while that thread waits for a processor.
        Assert.True(SpinWait.SpinUntil(() => Pairs.All(pair => pair.From.Node.Peers.LinkTo(pair.To.Id)!.IsIdle), Eventually.Timeout));
        if (!_network.TryDequeue(out (TestReplica To, byte[] Frame) next)) return false;
        next.To.Node.Peers.Receive(new PeerFrame(next.Frame));
        return true;
    }

    private bool WriteToDisks() => All.Any(replica => !replica.IsDiskPaused && replica.Node.Storage.RunQueued());

    private sealed class Link(ThreeReplicas test, TestReplica from, TestReplica to) : ICanTell
    {
        public void Tell(object message, IActorRef sender)
        {
            byte[] frame = Frames.BytesOf(message);
            if (!from.IsCutOff && !to.IsCutOff) test._network.Enqueue((to, frame));
        }
    }
}
