using System.Diagnostics;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>The child of a replica that confirms reads; the test is the replica.</summary>
public sealed class ReadIndexActorTests() : ActorTest("akka.loglevel = ERROR")
{
    [Fact]
    public async Task Many_reads_cost_the_replica_one_message_a_round()
    {
        IActorRef actor = Start(ReadIndexActor.IdleTime);
        ReadAnswer first = Read(actor);
        AskReadIndex question = await ExpectMsgAsync<AskReadIndex>();
        ReadAnswer[] others = [.. Enumerable.Range(0, 1_000).Select(_ => Read(actor))];
        actor.Tell(new ReadIndexAnswer(question.Round, IsCurrent: true));
        Assert.True(await first.Task.WaitAsync(Eventually.Timeout));
        question = await ExpectMsgAsync<AskReadIndex>();
        actor.Tell(new ReadIndexAnswer(question.Round, IsCurrent: true));
        foreach (ReadAnswer read in others) Assert.True(await read.Task.WaitAsync(Eventually.Timeout));
        await ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));
    }

    [Fact]
    public async Task After_a_while_without_reads_the_replica_may_end_it_and_no_read_is_lost()
    {
        IActorRef actor = Start(TimeSpan.FromMilliseconds(20));
        ReadAnswer first = Read(actor);
        AskReadIndex question = await ExpectMsgAsync<AskReadIndex>();
        actor.Tell(new ReadIndexAnswer(question.Round, IsCurrent: true));
        Assert.True(await first.Task.WaitAsync(Eventually.Timeout));
        await ExpectMsgAsync<ReadsIdle>();
        ReadAnswer late = Read(actor); // The reader has not heard yet that the actor ends.
        ConfirmRead returned = await ExpectMsgAsync<ConfirmRead>();
        Assert.Same(late, returned.Reader);
        await WatchAsync(actor);
        actor.Tell(PoisonPill.Instance);
        await ExpectTerminatedAsync(actor, Eventually.Timeout);
        Assert.False(late.Task.IsCompleted);
    }

    [Fact]
    public async Task Reads_fail_when_the_replica_stops()
    {
        IActorRef actor = Start(ReadIndexActor.IdleTime);
        ReadAnswer read = Read(actor);
        await ExpectMsgAsync<AskReadIndex>();
        Sys.Stop(actor);
        Assert.False(await read.Task.WaitAsync(Eventually.Timeout));
    }

    private IActorRef Start(TimeSpan idleTime)
    {
        PartitionLimits limits = new() { ReadIndexTimeout = Eventually.Timeout };
        return ChildActorOf(Props.Create(() => new ReadIndexActor(limits, TimeProvider.System, new NoMeters(), idleTime)));
    }

    private static ReadAnswer Read(IActorRef actor)
    {
        ReadAnswer answer = new();
        actor.Tell(new ConfirmRead(answer, Stopwatch.GetTimestamp()), ActorRefs.NoSender);
        return answer;
    }

    private sealed class NoMeters : IReplicaMeters;
}
