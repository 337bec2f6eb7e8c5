using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Chronik.Journal;

namespace Accounts;

/// <summary>A projection: the total of all accounts. In a database, store the total and the offset in one transaction.</summary>
public sealed class Ledger
{
    private Offset _offset = Offset.NoOffset();
    private long _total;

    public void Start(ActorSystem system)
    {
        ChronikReadJournal journal = PersistenceQuery.Get(system).ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier);
        RestartSettings backoff = RestartSettings.Create(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10), randomFactor: 0.2);

        // A query fails during a long outage. The next one continues after the last applied event.
        RestartSource.OnFailuresWithBackoff(() => journal.AllEvents(_offset).Select(Apply), backoff).RunWith(Sink.Ignore<Offset>(), system);
    }

    private Offset Apply(EventEnvelope envelope)
    {
        if (envelope.Event is Deposited deposited)
        {
            _total += deposited.Amount;
            Console.WriteLine($"ledger: {deposited.Reference} brings the total to {_total}");
        }

        _offset = envelope.Offset;
        return _offset;
    }
}
