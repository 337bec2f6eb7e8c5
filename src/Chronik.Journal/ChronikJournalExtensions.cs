using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Chronik.Hosting;

namespace Chronik.Journal;

/// <summary>Stores the events and snapshots of persistent actors in a Chronik cluster.</summary>
public static class ChronikJournalExtensions
{
    // One call of Akka may need several reads and writes, and each may take the journal's whole timeout.
    private const int AkkaTimeoutFactor = 3;

    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, List<ChronikJournalOptions>> AddedJournals = [];

    /// <summary>
    /// Adds a journal, its snapshot store and a <see cref="ChronikReadJournal"/>. Creates or checks their topics when the application
    /// starts. Call this method after WithChronik or WithRemoteChronik.
    /// </summary>
    /// <param name="akka">The application's actor system.</param>
    /// <param name="name">The topics are NAME-events and NAME-snapshots.</param>
    /// <param name="configure">Changes the options.</param>
    public static AkkaConfigurationBuilder WithChronikJournal(
        this AkkaConfigurationBuilder akka, string name, Action<ChronikJournalOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ChronikJournalOptions options = new();
        configure?.Invoke(options);
        CheckAndRemember(options, AddedJournals.GetOrCreateValue(akka));
        string journal = $"akka.persistence.journal.{options.Identifier}";
        Config plugins = PluginsFor(journal, name, options);
        return akka
            .WithJournal(new Plugin(options, plugins.GetConfig(journal)), options.Adapters)
            .AddHocon(plugins, HoconAddMode.Prepend)
            .AddHocon(RecoveryTimeoutFor(journal, options.Timeout), HoconAddMode.Append)
            .WithActors((system, _) => StartScheduler(system))
            .WithActors((system, _) => StoreOf(system).StartAsync(system.Log.Escaping()))
            .WithHealthCheck(options.Identifier, (system, _, cancel) => StoreOf(system).CheckHealthAsync(cancel), tags: ["ready"]);

        JournalStore StoreOf(ActorSystem system) => JournalStore.Of(system, JournalSettings.ReadAtPath(system, journal));
    }

    /// <summary>
    /// Akka starts its scheduler at the first use, and blocks each caller until a thread of the pool has done that. Every recovery sets a
    /// timer, so many actors that start together can block the whole pool for half a minute.
    /// </summary>
    private static void StartScheduler(ActorSystem system) => system.Scheduler.Advanced.ScheduleOnce(TimeSpan.Zero, static () => { });

    private static void CheckAndRemember(ChronikJournalOptions options, List<ChronikJournalOptions> others)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Timeout, JournalSettings.ShortestTimeout);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Timeout, JournalSettings.LongestTimeout);
        if (options.EraseWithin is { } eraseWithin) ArgumentOutOfRangeException.ThrowIfLessThan(eraseWithin, TimeSpan.FromSeconds(1));
        ArgumentException.ThrowIfNullOrEmpty(options.Identifier);
        if (!options.Identifier.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_'))
            throw new ArgumentException($"Identifier = {options.Identifier}: use only letters, digits, - and _.");
        if (others.Exists(other => other.Identifier == options.Identifier || (other.IsDefault && options.IsDefault)))
            throw new InvalidOperationException("Each Chronik journal needs its own Identifier, and all but one need IsDefault = false.");
        others.Add(options);
    }

    // max-failures keeps the circuit breaker closed: Akka counts one actor's write conflict as a failure, and an open breaker would fail
    // all actors. The replay filter is off: it looks for overlapping events of two writers, which the broker has refused already.
    private static Config PluginsFor(string journal, string name, ChronikJournalOptions options)
    {
        string snapshots = $"akka.persistence.snapshot-store.{options.Identifier}";
        string replicas = options.ReplicationFactor is { } factor ? FormattableString.Invariant($"replication-factor = {factor}") : "";
        string erasure = options.EraseWithin is { } time ? $"erase-within = {(long)time.TotalMilliseconds}ms" : "";
        string skipped = options.SkippedOffsets.Count > 0 ? $"skipped-offsets = [{string.Join(',', options.SkippedOffsets)}]" : "";
        string common = $"""
            plugin-dispatcher = akka.actor.default-dispatcher
            circuit-breaker.max-failures = {int.MaxValue}
            circuit-breaker.call-timeout = {(long)(AkkaTimeoutFactor * options.Timeout.TotalMilliseconds)}ms
            """;
        return ConfigurationFactory.ParseString($$"""
            {{journal}} {
              class = "{{typeof(ChronikJournal).AssemblyQualifiedName}}"
              name = {{JsonSerializer.Serialize(name)}}
              timeout = {{(long)options.Timeout.TotalMilliseconds}}ms
              {{replicas}}
              {{erasure}}
              {{skipped}}
              replay-filter.mode = off
              {{common}}
            }
            {{(options.IsDefault ? $"akka.persistence.snapshot-store.plugin = {snapshots}" : "")}}
            {{snapshots}} {
              class = "{{typeof(ChronikSnapshotStore).AssemblyQualifiedName}}"
              write-plugin = {{journal}}
              {{common}}
            }
            akka.persistence.query.journal.{{options.Identifier}} {
              class = "{{typeof(ReadJournalProvider).AssemblyQualifiedName}}"
              write-plugin = {{journal}}
            }
            """);
    }

    // Akka's default of 30 s would end a recovery that the journal still retries. The application's own setting comes first.
    private static Config RecoveryTimeoutFor(string journal, TimeSpan timeout) => timeout <= JournalSettings.DefaultTimeout
        ? Config.Empty
        : $"{journal}.recovery-event-timeout = {(long)(AkkaTimeoutFactor * timeout.TotalMilliseconds)}ms";

    private sealed class Plugin(ChronikJournalOptions options, Config defaults) : JournalOptions(options.IsDefault)
    {
        public override string Identifier { get; set; } = options.Identifier;

        protected override Config InternalDefaultConfig => defaults;
    }
}
