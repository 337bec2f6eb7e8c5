using Chronik.Client;

namespace Chronik.Journal;

/// <summary>Writes the records of an import in their order: one batch is in flight while the next fills. One call at a time.</summary>
internal sealed class ImportWriter(JournalTopic topic, CancellationToken cancel) : IAsyncDisposable
{
    private readonly List<NewRecord> _batch = [];
    private long _bytes;
    private Task _inFlight = Task.CompletedTask;

    public async ValueTask AddAsync(ImportedActor actor, ImportedEvent imported)
    {
        NewRecord record = imported.ToRecord();
        try
        {
            topic.RequireFit([record]);
        }
        catch (ChronikJournalException e)
        {
            throw new ChronikJournalException($"Event {imported.SequenceNr} of {actor.Id} cannot be imported: {e.Message}", e);
        }

        await SkipToAsync(actor, imported.SequenceNr - 1);
        await AddAsync(record);
        actor.HighestInTarget++;
    }

    /// <summary>
    /// Uses up the sequence numbers up to <c>number</c>, because the broker allows no gaps. For an actor without records, one deletion mark
    /// skips them all. Otherwise each number needs an empty record, a filler.
    /// </summary>
    public async ValueTask SkipToAsync(ImportedActor actor, long number)
    {
        if (actor.HighestInTarget == 0 && number > 0)
        {
            await AddAsync(StoredEvent.DeletionMarkOf(actor.Id, number));
            actor.HighestInTarget = number;
        }

        while (actor.HighestInTarget < number)
        {
            actor.HighestInTarget++;
            await AddAsync(StoredEvent.FillerOf(actor.Id, actor.HighestInTarget));
        }
    }

    public async Task FlushAsync()
    {
        await SendAsync();
        await _inFlight;
    }

    /// <summary>Waits for the batch in flight, which could conflict with the next run after a failure or a cancellation.</summary>
    public async ValueTask DisposeAsync() => await _inFlight.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async ValueTask AddAsync(NewRecord record)
    {
        long size = PartitionBatch.SizeOf([record]);
        if (_bytes + size > topic.BatchBytes) await SendAsync();
        _batch.Add(record);
        _bytes += size;
    }

    private async Task SendAsync()
    {
        await _inFlight;
        cancel.ThrowIfCancellationRequested();
        if (_batch.Count > 0) _inFlight = topic.WriteAsync("an imported actor", [.. _batch]);
        _batch.Clear();
        _bytes = 0;
    }
}
