using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>What our replacements for parts of Akka assume (docs/internals/actors.md). An update of Akka could break each.</summary>
public sealed class ReplacedPartsTests() : ActorTest(ChronikNode.DefaultConfig())
{
    [Fact]
    public async Task The_scheduler_is_ours_and_repeats_a_message_until_it_is_cancelled()
    {
        Assert.IsType<SystemTimerScheduler>(Sys.Scheduler);
        TimeSpan soon = TimeSpan.FromMilliseconds(5);
        Cancelable cancelled = new(Sys.Scheduler);
        cancelled.Cancel();

        Sys.Scheduler.ScheduleTellOnce(soon, TestActor, "cancelled", ActorRefs.NoSender, cancelled);
        ICancelable repeating = Sys.Scheduler.ScheduleTellRepeatedlyCancelable(soon, soon, TestActor, "again", ActorRefs.NoSender);

        for (int i = 0; i < 3; i++) await ExpectMsgAsync("again");
        repeating.Cancel();
    }

    [Fact]
    public async Task A_stopped_system_ends_the_thread_of_a_dispatcher()
    {
        Config patient = ConfigurationFactory.ParseString($"{SnapshotActor.Dispatcher}.shutdown-timeout = 3600 s");
        ActorSystem system = ActorSystem.Create("stopping", patient.WithFallback(ChronikNode.DefaultConfig()));
        IActorRef actor = system.ActorOf(Props.Create(() => new ThreadReporter()).WithDispatcher(SnapshotActor.Dispatcher));
        Thread thread = await actor.Ask<Thread>("where?", Eventually.Timeout);

        await system.Terminate();

        await Eventually.TrueAsync(() => !thread.IsAlive);
    }

    [Fact]
    public void A_message_without_a_serializer_is_refused()
    {
        NotSupportedException refusal = Assert.Throws<NotSupportedException>(() => Sys.Serialization.Serialize(new Version(1, 0)));

        Assert.StartsWith("System.Version has no serializer", refusal.Message);
    }

    [Fact]
    public async Task An_actor_of_the_control_lane_runs_on_the_thread_that_has_told_it()
    {
        IActorRef actor = Sys.ActorOf(Props.Create(() => new ThreadReporter()).WithDispatcher("chronik.control-dispatcher"));

        // An actor that still ends its last run takes the next message in that run.
        await Eventually.TrueAsync(async () =>
        {
            Thread teller = Thread.CurrentThread;
            SameThreadExecutor.Run(actor, receiver => receiver.Tell("where?", TestActor));
            return await ExpectMsgAsync<Thread>() == teller;
        });
    }

    private sealed class ThreadReporter : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(Thread.CurrentThread);
    }
}
