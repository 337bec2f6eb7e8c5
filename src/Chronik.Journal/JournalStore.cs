using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Chronik.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Journal;

/// <summary>The topics of one journal, for its three plugins. It connects at its first use.</summary>
internal sealed record JournalStore(JournalTopic Events, JournalTopic Snapshots, EventReader Reader, ActorIndexes Indexes)
{
    public SnapshotLoads Loads { get; } = new();

    public static JournalStore Of(ActorSystem system, JournalSettings settings) => system.WithExtension<Stores, Id>().Of(settings);

    /// <summary>Creates or checks the topics. If the cluster does not answer, the first use tries again.</summary>
    /// <exception cref="ChronikJournalException">A topic is not suitable, or the cluster refuses.</exception>
    public async Task StartAsync(ILoggingAdapter log)
    {
        try
        {
            await Events.OpenAsync();
            await Snapshots.OpenAsync();
        }
        catch (ChronikJournalException e) when (e.IsTimeout)
        {
            log.Warning("{0} The application starts, and the journal tries again when it is used.", e.Message);
        }
    }

    public async Task<HealthCheckResult> CheckHealthAsync(CancellationToken cancel)
    {
        foreach (JournalTopic topic in (JournalTopic[])[Events, Snapshots])
        {
            if (await topic.CheckHealthAsync(cancel) is { Status: not PersistenceHealthStatus.Healthy } failed)
                return HealthCheckResult.Unhealthy(failed.Description);
        }

        return HealthCheckResult.Healthy();
    }

    private sealed class Stores(ActorSystem system, CancellationToken stop) : IExtension
    {
        private readonly ConcurrentDictionary<JournalSettings, Lazy<JournalStore>> _all = new(); // Lazy, so that one eraser starts.

        public JournalStore Of(JournalSettings settings) =>
            _all.GetOrAdd(settings, _ => new Lazy<JournalStore>(() => Create(settings))).Value;

        private JournalStore Create(JournalSettings settings)
        {
            IActorCluster? own = settings.OwnCluster();
            JournalDialer dialer = new(() => own ?? IActorCluster.Of(system));
            ILoggingAdapter log = system.Log.Escaping();
            JournalTopic events = new(dialer, TopicSetup.ForEvents(settings, log), settings, stop);
            JournalTopic snapshots = new(dialer, TopicSetup.ForSnapshots(settings, log), settings, stop);
            EventReader reader = new(events, settings.SkippedOffsets, log);
            JournalStore store = new(events, snapshots, reader, new ActorIndexes(snapshots, reader, events, settings.EraseMs is not null));
            if (settings.EraseMs is { } eraseMs) _ = Task.Run(new Eraser(store, eraseMs, log).RunAsync, stop);
            return store;
        }
    }

    private sealed class Id : ExtensionIdProvider<Stores>
    {
        public override Stores CreateExtension(ExtendedActorSystem system)
        {
            CancellationTokenSource stop = new();
            system.RegisterOnTermination(stop.Cancel);
            return new Stores(system, stop.Token);
        }
    }
}
