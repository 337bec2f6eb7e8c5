using Akka.Actor;
using Akka.Persistence;

namespace Chronik.Journal.Measure;

/// <summary>Gets a number, and persists that many events, each after the last is confirmed. Answers with the count of all.</summary>
internal sealed class Writer : ReceivePersistentActor
{
    public static readonly byte[] Event = new byte[100];

    private int _events;

    public Writer(string id)
    {
        PersistenceId = id;
        Recover<byte[]>(_ => _events++);
        Command<int>(left => left == 0, _ => Sender.Tell(_events));
        Command<int>(left => Persist(Event, _ =>
        {
            _events++;
            Self.Forward(left - 1);
        }));
    }

    public override string PersistenceId { get; }
}
