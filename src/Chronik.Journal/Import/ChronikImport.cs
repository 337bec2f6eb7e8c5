using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Migrates an application from another plugin of Akka.Persistence to a Chronik journal.</summary>
public static class ChronikImport
{
    internal const string DefaultTarget = "chronik-journal";

    /// <summary>
    /// Copies events and snapshots with their numbers, times, tags and manifests, and compares both sides. It only reads the source.
    /// You can repeat it, also after a failure or a cancellation, until an actor writes to the target.
    /// </summary>
    /// <exception cref="ConfigurationException">A plugin is missing, or the source has an event adapter that reads.</exception>
    /// <exception cref="ChronikJournalException">A side cannot be read or written, or the target differs from the source.</exception>
    public static Task<ImportResult> RunAsync(
        ActorSystem system, ImportOptions options, IProgress<ImportProgress>? progress = null, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(options.Journal);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        JournalStore store = StoreOf(system, options.Target);
        return Task.Run(() => new ImportRun((ExtendedActorSystem)system, store, options, progress, cancel).RunAsync(), cancel);
    }

    /// <summary>Returns the offset at which a projection continues after the last import. It needs only the target.</summary>
    /// <param name="system">An actor system with the target.</param>
    /// <param name="old">The source's offset of the last event that the projection has handled.</param>
    /// <param name="target">The <see cref="ChronikJournalOptions.Identifier"/> of the target.</param>
    /// <param name="cancel">Ends the search.</param>
    /// <exception cref="ChronikJournalException">The target cannot be read, or its events were imported without offsets.</exception>
    public static async Task<Offset> TranslateOffsetAsync(
        ActorSystem system, Offset old, string target = DefaultTarget, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        if (old is NoOffset) return old;
        if (old is not Sequence handled) throw new ArgumentException("Only NoOffset and a Sequence can be translated.", nameof(old));

        // A binary search works because the source's offsets never fall, and all imported events precede those of actors.
        JournalTopic topic = StoreOf(system, target).Events;
        RecordSelector<EventOffsets> select = (in record) => OffsetsOf(topic.Name, record);
        long low = 0;
        long high = await topic.ReadEndOffsetAsync();
        while (low < high)
        {
            long middle = low + (high - low) / 2;
            EventOffsets? next = await topic.ScanAsync(middle, isLive: false, select, cancel: cancel).FirstOrDefaultAsync(cancel);
            if (next?.InSource <= handled.Value) low = next.InTarget + 1;
            else high = middle;
        }

        return Offset.Sequence(low);
    }

    internal static string JournalPathOf(string target) => $"akka.persistence.journal.{target}";

    private static JournalStore StoreOf(ActorSystem system, string target) => system.Settings.Config.HasPath(JournalPathOf(target))
        ? JournalStore.Of(system, JournalSettings.ReadAtPath(system, JournalPathOf(target)))
        : throw new ConfigurationException($"The actor system has no Chronik journal with the Identifier {target}.");

    private static EventOffsets? OffsetsOf(string topic, in RecordView record)
    {
        // Only events have the Serializer header, and only imported events have the Ticks header.
        if (JournalHeaders.FindText(record, JournalHeaders.Serializer) is null) return null;
        long? inSource = JournalHeaders.NumberOrNull(record, JournalHeaders.SourceOffset);
        return inSource is null && JournalHeaders.FindText(record, JournalHeaders.Ticks) is not null
            ? throw new ChronikJournalException($"{topic} was imported from a source without Sequence offsets. Rebuild the projection.")
            : new EventOffsets(record.Offset.Value, inSource);
    }

    /// <param name="InSource">Null if an actor has written the event after the import.</param>
    private sealed record EventOffsets(long InTarget, long? InSource);
}
