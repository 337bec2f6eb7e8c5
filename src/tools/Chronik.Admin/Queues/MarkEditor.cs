using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

internal delegate bool LetterTest(DeadLetter letter, in RecordView record);

/// <summary>Marks a topic's dead letters as handled, under a lock. In a dry run, the marks change only in memory.</summary>
/// <remarks>
/// A mark is a range of offsets whose letters are handled; all other letters are open. A partition's marks are packed into a text of
/// limited size, which is stored as the metadata of a group's committed offset.
/// </remarks>
internal sealed class MarkEditor : IAsyncDisposable
{
    private readonly KafkaCluster _cluster;
    private readonly MarkLock? _lock; // Null in a dry run, and if the caller may not change the marks.
    private readonly LetterRange _wholeTopic;
    private readonly Dictionary<int, string> _savedTexts = [];

    private MarkEditor(KafkaCluster cluster, MarkLock? held, LetterMarks marks, LetterRange whole)
    {
        _cluster = cluster;
        _lock = held;
        Marks = marks;
        _wholeTopic = whole;
        foreach ((int partition, long start, _) in whole.Parts)
        {
            _savedTexts[partition] = marks[partition].Pack();
            marks[partition].HandledOffsets.Add(0, start); // Expired letters need no marks of their own.
        }
    }

    public LetterMarks Marks { get; }

    /// <summary>Why the caller may not change the marks; null if it may.</summary>
    public string? Denial { get; private init; }

    public static async Task<MarkEditor> OpenAsync(KafkaCluster cluster, string topic, bool isDry)
    {
        MarkLock markLock = new(cluster, topic);
        bool isAllowed = await markLock.IsAllowedAsync();
        MarkLock? held = isAllowed && !isDry ? markLock : null;
        try
        {
            if (held is not null) await held.TakeAsync();
            LetterMarks marks = await LetterMarks.ReadAsync(cluster, topic);
            return new(cluster, held, marks, await LetterRange.FromAsync(cluster, topic, Position.Start))
            {
                Denial = isAllowed ? null : $"Marking letters as handled needs Read on the group {LetterMarks.GroupOf(topic)}.",
            };
        }
        catch
        {
            await markLock.DisposeAsync();
            throw;
        }
    }

    public void RequirePermission()
    {
        if (Denial is not null) throw new ClientException(Denial) { Error = KafkaError.GroupAuthorizationFailed };
    }

    /// <summary>Keeps the lock. Long work must call this every few seconds.</summary>
    public Task RenewAsync() => _lock?.RenewAsync() ?? Task.CompletedTask;

    public async Task SaveAsync(int partition)
    {
        string text = Marks[partition].Pack();
        if (_lock is null || text == _savedTexts.GetValueOrDefault(partition)) return;
        await _lock.CommitAsync(partition, Marks[partition].HandledOffsets.FirstMissing, text);
        _savedTexts[partition] = text;
    }

    /// <summary>Marks the open letters that pass a test, and joins the ranges of earlier marks.</summary>
    /// <param name="range">Null for the whole topic.</param>
    /// <returns>How many letters got a mark, and for how many there was no room.</returns>
    public async Task<(long Marked, long Left)> MarkMatchingAsync(LetterRange? range, LetterTest test)
    {
        long marked = 0;
        long withoutRoom = 0;
        foreach ((int partition, long from, long end) in (range ?? _wholeTopic).Parts)
        {
            MarkWalk walk = new(Marks[partition], from);
            LetterRange open = Marks.Narrow(new(_wholeTopic.Topic, [new(partition, from, end)]));
            await foreach (List<(DeadLetter, bool)> page in open.ReadAsync(_cluster, Read))
            {
                await RenewAsync();
                foreach ((DeadLetter letter, bool isWanted) in page)
                {
                    bool getsMark = isWanted && walk.HasRoomFor(letter);
                    if (getsMark) marked++;
                    else if (isWanted) withoutRoom++;
                    walk.Pass(letter, getsMark);
                }
            }

            await SaveAsync(partition);
        }

        return (marked, withoutRoom);

        (DeadLetter, bool) Read(int partition, in RecordBatchView batch, in RecordView record)
        {
            DeadLetter letter = DeadLetter.Read(partition, record);
            return (letter, !Marks.IsMarked(letter) && test(letter, record));
        }
    }

    public ValueTask DisposeAsync() => _lock?.DisposeAsync() ?? default;
}
