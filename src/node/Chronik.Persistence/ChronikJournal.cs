using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Chronik.Persistence;

/// <summary>
/// The journal of a node's own actors, in the node's WAL. An event is acknowledged once it is synced. Selected by
/// <c>akka.persistence.journal.plugin = "chronik.journal"</c>.
/// </summary>
/// <remarks>
/// <code>
///   persistent actor          journal               EventLog (one per persistence id)       WAL thread
///     |-- WriteMessages ------->|-- bytes ------------->|-- one WalWrite per batch ------------>|
///     |                         |                       |&lt;-- durable --------------------------|
///     |&lt;-- WriteMessageSuccess --|&lt;----------------------|
/// </code>
/// The journal only encodes events and hands them over, so an actor with slow writes delays no other one. All acknowledged events and
/// deletions survive a restart.
/// The journal is meant for small state: a checkpoint rewrites all events that a persistence id still has. An actor that writes much saves
/// snapshots, and deletes the events that they cover. An event without a serializer in <c>akka.actor.serializers</c> is rejected.
/// </remarks>
internal sealed class ChronikJournal : AsyncWriteJournal
{
    private readonly EventLogs _logs = ChronikPersistence.Of(Context.System).Events;
    private readonly PayloadCodec _codec = new(Context.System);

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _logs.Of(persistenceId).ReadHighestNumberAsync();

    public override Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback) =>
        _logs.Of(persistenceId).ReplayAsync(
            fromSequenceNr, toSequenceNr, max, (number, bytes) => recoveryCallback(_codec.Decode(persistenceId, number, bytes)));

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        AtomicWrite[] writes = [.. messages];
        Exception?[] rejections = new Exception?[writes.Length];
        List<byte[]?> events = [];
        for (int i = 0; i < writes.Length; i++)
        {
            IImmutableList<IPersistentRepresentation> payload = (IImmutableList<IPersistentRepresentation>)writes[i].Payload;
            try
            {
                events.AddRange([.. payload.Select(_codec.Encode)]);
            }
            catch (Exception e)
            {
                // An event that cannot be serialised is rejected, and its sequence number stays empty.
                rejections[i] = e;
                events.AddRange(new byte[]?[payload.Count]);
            }
        }

        await _logs.Of(writes[0].PersistenceId).WriteAsync(writes[0].LowestSequenceNr, events).ConfigureAwait(false);
        return [.. rejections!];
    }

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _logs.Of(persistenceId).DeleteToAsync(toSequenceNr);
}
