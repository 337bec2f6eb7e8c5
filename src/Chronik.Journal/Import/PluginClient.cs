using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;

namespace Chronik.Journal;

/// <summary>Some replayed events of an actor, and its highest sequence number.</summary>
/// <param name="Events">Empty only if the actor has no further events. Otherwise more may follow.</param>
internal sealed record ReplayPage(List<IPersistentRepresentation> Events, long Highest);

/// <summary>Talks to a journal and a snapshot store as a persistent actor does. Every plugin understands that. Thread-safe.</summary>
internal sealed class PluginClient(ActorSystem system, string journalId, string? snapshotsId, TimeSpan timeout, CancellationToken cancel)
{
    private readonly IActorRef _journal = PluginsWith(system, journalId).JournalFor(journalId);
    private readonly IActorRef? _snapshots = snapshotsId is null ? null : PluginsWith(system, snapshotsId).SnapshotStoreFor(snapshotsId);

    public bool HasSnapshots => _snapshots is not null;

    public async Task<ReplayPage> ReplayAsync(string id, long from, int count)
    {
        // The plugin reads at most 'limit' events, and the page keeps at most 'count'. Events that are only marked as deleted may use up
        // the limit. So after an empty page, ask again without a limit.
        ReplayPage page = await ReplayAsync(id, from, count, limit: count);
        return page.Events.Count == 0 && from <= page.Highest ? await ReplayAsync(id, from, count, limit: long.MaxValue) : page;
    }

    public Task DeleteEventsAsync(string id, long to) =>
        AskAsync<DeleteMessagesSuccess>(_journal, id, asker => new DeleteMessagesTo(id, to, asker));

    /// <summary>Returns the newest snapshot up to a sequence number, if there is one.</summary>
    public async Task<SelectedSnapshot?> LoadAsync(string id, long to) => _snapshots is null || to < 0
        ? null
        : (await AskAsync<LoadSnapshotResult>(_snapshots, id, _ => new LoadSnapshot(id, new SnapshotSelectionCriteria(to), to))).Snapshot;

    public Task SaveAsync(SelectedSnapshot selected) => AskAsync<SaveSnapshotSuccess>(
        _snapshots!, selected.Metadata.PersistenceId, _ => new SaveSnapshot(selected.Metadata, selected.Snapshot));

    public Task DeleteSnapshotAsync(string id, long number) =>
        AskAsync<DeleteSnapshotsSuccess>(_snapshots!, id, _ => new DeleteSnapshots(id, new(number, DateTime.MaxValue, number)));

    private static PersistenceExtension PluginsWith(ActorSystem system, string pluginId)
    {
        PersistenceExtension plugins = global::Akka.Persistence.Persistence.Instance.Apply(system);
        return pluginId.Length > 0 && system.Settings.Config.HasPath(pluginId)
            ? plugins
            : throw new ConfigurationException($"The import needs the plugin \"{pluginId}\", but the actor system has no such section.");
    }

    private async Task<ReplayPage> ReplayAsync(string id, long from, int count, long limit)
    {
        IActorRef? collector = null;
        try
        {
            return await AskAsync<ReplayPage>(_journal, id, asker =>
            {
                collector = system.ActorOf(Props.Create<Collector>(asker, count));
                return new ReplayMessages(from, long.MaxValue, limit, id, collector);
            });
        }
        finally
        {
            collector?.Tell(PoisonPill.Instance);
        }
    }

    private async Task<T> AskAsync<T>(IActorRef plugin, string id, Func<IActorRef, object> request)
    {
        Exception cause;
        try
        {
            cancel.ThrowIfCancellationRequested();
            object answer = await plugin.Ask<object>(request, timeout, cancel);
            if (answer is T expected) return expected;
            cause = answer switch
            {
                ReplayMessagesFailure failure => failure.Cause,
                DeleteMessagesFailure failure => failure.Cause,
                LoadSnapshotFailed failure => failure.Cause,
                SaveSnapshotFailure failure => failure.Cause,
                DeleteSnapshotsFailure failure => failure.Cause,
                _ => new InvalidDataException($"Its answer is {answer}."),
            };
        }
        catch (AskTimeoutException e)
        {
            cause = e;
        }

        throw new ChronikJournalException($"{plugin.Path.Name} has failed during the import of {id}: {cause.Message}", cause);
    }

    private sealed class Collector(IActorRef asker, int count) : UntypedActor
    {
        private readonly List<IPersistentRepresentation> _events = [];

        protected override void OnReceive(object message)
        {
            if (message is RecoverySuccess end) asker.Tell(new ReplayPage(_events, end.HighestSequenceNr));
            else if (message is not ReplayedMessage replayed) asker.Tell(message);
            else if (_events.Count < count) _events.Add(replayed.Persistent);
        }
    }
}
