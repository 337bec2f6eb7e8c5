using Akka.Actor;
using Akka.Persistence;

namespace Chronik.Persistence.Tests;

/// <summary>A persistent actor with its events and snapshots, over restarts and crashes.</summary>
public sealed class PersistentActorTests
{
    [Fact]
    public async Task A_persistent_actor_recovers_its_state()
    {
        await using Node node = new();
        Assert.Equal("a", await AskAsync(node, "a"));
        Assert.Equal("ab", await AskAsync(node, "b"));
        await node.CrashAsync();
        Assert.Equal("abc", await AskAsync(node, "c"));
        Assert.Equal("saved", await AskAsync(node, "save"));
        Assert.Equal("abcd", await AskAsync(node, "d"));
        await node.RestartAsync();
        Assert.Equal("abcde", await AskAsync(node, "e"));
        await node.CrashAsync();
        Assert.Equal("abcdef", await AskAsync(node, "f"));
    }

    [Fact]
    public async Task A_suspended_disk_stops_no_actor()
    {
        using ManualResetEventSlim goesOn = new();
        await using Node node = new();
        IActorRef writer = node.System.ActorOf(Props.Create(() => new Writer()));
        Assert.Equal("a", await writer.Ask<string>("a", Eventually.Timeout));
        node.Fault = (_, _, _) =>
        {
            goesOn.Wait();
            return null;
        };
        Task<string> answer = writer.Ask<string>("b", Eventually.Timeout);
        await Task.Delay(TimeSpan.FromSeconds(1)); // Five times as long as Akka would wait, see Node.
        Assert.False(answer.IsCompleted);
        goesOn.Set();
        Assert.Equal("ab", await answer);
        Assert.Equal("saved", await writer.Ask<string>("save", Eventually.Timeout));
    }

    private static Task<string> AskAsync(Node node, string message)
    {
        IActorRef actor = node.System.ActorOf(Props.Create(() => new Writer()));
        return ThenStop();

        async Task<string> ThenStop()
        {
            string answer = await actor.Ask<string>(message, Eventually.Timeout);
            await actor.GracefulStop(Eventually.Timeout);
            return answer;
        }
    }

    /// <summary>Joins its commands into a text. Saving a snapshot deletes the events that it covers.</summary>
    private sealed class Writer : ReceivePersistentActor
    {
        private string _text = "";
        private IActorRef? _saver;

        public Writer()
        {
            Recover<TestEvent>(testEvent => _text += testEvent.What);
            Recover<SnapshotOffer>(offer => _text = ((TestEvent)offer.Snapshot).What);
            Command<string>(message => message == "save", _ =>
            {
                _saver = Sender;
                SaveSnapshot(new TestEvent(_text));
            });
            Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
            Command<DeleteMessagesSuccess>(_ => _saver.Tell("saved"));
            Command<string>(message => Persist(new TestEvent(message), testEvent =>
            {
                _text += testEvent.What;
                Sender.Tell(_text);
            }));
        }

        public override string PersistenceId => "writer";
    }
}
