using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Chronik.Hosting.Tests;

/// <summary>The table of another plugin, which a test fills directly. Its queries omit deleted rows, as those of SQL plugins do.</summary>
internal sealed class OldJournal : IExtension, ICurrentAllEventsQuery, ICurrentPersistenceIdsQuery
{
    public const string PluginId = "akka.persistence.journal.old";

    public static readonly string Hocon = $"{PluginId}.class = \"{typeof(Plugin).AssemblyQualifiedName}\"";

    private static readonly long Start = new DateTime(2019, 5, 6, 0, 0, 0, DateTimeKind.Utc).Ticks;

    public List<Row> Rows { get; } = [];

    public static OldJournal Of(ActorSystem system) => system.WithExtension<OldJournal, Id>();

    /// <summary>Event 3 of anna is "anna3". Offsets rise in steps of 10.</summary>
    public void Add(string id, params long[] numbers)
    {
        foreach (long number in numbers) Rows.Add(new Row(10 * (Rows.Count + 1), id, number, $"{id}{number}", Start + 7 * Rows.Count));
    }

    public void Delete(string id, long to) => Rows.ForEach(row => row.IsDeleted |= row.Id == id && row.Number <= to);

    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => Source.From(Rows.Where(row => !row.IsDeleted && !row.IsLate))
        .Select(row => new EventEnvelope(Offset.Sequence(row.Offset), row.Id, row.Number, row.Event, row.Ticks, row.Tags));

    public Source<string, NotUsed> CurrentPersistenceIds() => Source.From(Rows.Where(row => !row.IsDeleted).Select(r => r.Id).Distinct());

    internal sealed record Row(long Offset, string Id, long Number, string Event, long Ticks)
    {
        public string[] Tags { get; set; } = [];

        public string Manifest { get; set; } = "";

        public bool IsDeleted { get; set; }

        /// <summary>True if the row has committed too late for the query.</summary>
        public bool IsLate { get; set; }
    }

    private sealed class Id : ExtensionIdProvider<OldJournal>
    {
        public override OldJournal CreateExtension(ExtendedActorSystem system) => new();
    }

    private sealed class Plugin : AsyncWriteJournal
    {
        private readonly List<Row> _rows = Of(Context.System).Rows;

        // Deleted rows count towards the limit, and Akka drops them later.
        public override Task ReplayMessagesAsync(
            IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
            Action<IPersistentRepresentation> recoveryCallback)
        {
            foreach (Row row in _rows.Where(row => row.Id == persistenceId && row.Number >= fromSequenceNr).TakeWhile((_, n) => n < max))
                recoveryCallback(new Persistent(row.Event, row.Number, row.Id, row.Manifest, row.IsDeleted, null, "old", row.Ticks));
            return Task.CompletedTask;
        }

        public override Task<long> ReadHighestSequenceNrAsync(
            string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
            Task.FromResult(_rows.LastOrDefault(row => row.Id == persistenceId)?.Number ?? 0);

        protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
            IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) => throw new NotSupportedException();

        protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
