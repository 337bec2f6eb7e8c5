using Akka.Actor;
using Akka.Configuration;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Persistence;

/// <summary>
/// Gives the journal and the snapshot store of an actor system access to a node's storage, and keeps their data when their actors restart.
/// Call <see cref="Install"/> before the first persistent actor starts.
/// </summary>
internal sealed class ChronikPersistence : IExtension
{
    private ChronikPersistence(NodeStorage storage, BufferPool pool)
    {
        Events = new EventLogs(storage, pool);
        Snapshots = new Snapshots(storage);
    }

    internal EventLogs Events { get; }

    internal Snapshots Snapshots { get; }

    /// <summary>Adds both plugins to an actor system. Call this once per storage: it takes the recovered groups.</summary>
    /// <param name="system">Its configuration must still select the plugins.</param>
    /// <param name="storage">Its owner disposes of it after the actor system has ended.</param>
    public static void Install(ActorSystem system, NodeStorage storage, BufferPool pool) => new Provider(storage, pool).Apply(system);

    /// <summary>The section of the configuration that defines both plugins.</summary>
    public static Config DefaultConfig() =>
        ConfigurationFactory.FromResource<ChronikPersistence>("Chronik.Persistence.reference.conf");

    internal static ChronikPersistence Of(ActorSystem system) =>
        system.GetExtension<ChronikPersistence>()
        ?? throw new ConfigurationException("chronik.journal and chronik.snapshot-store need ChronikPersistence.Install");

    private sealed class Provider(NodeStorage storage, BufferPool pool) : ExtensionIdProvider<ChronikPersistence>
    {
        public override ChronikPersistence CreateExtension(ExtendedActorSystem system)
        {
            system.Settings.InjectTopLevelFallback(DefaultConfig());
            ChronikPersistence made = new(storage, pool);
            storage.CheckpointWanted += made.Events.CheckpointSoon;
            system.RegisterOnTermination(() => storage.CheckpointWanted -= made.Events.CheckpointSoon);
            return made;
        }
    }
}
