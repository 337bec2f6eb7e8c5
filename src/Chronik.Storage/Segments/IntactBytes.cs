using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Remembers which bytes of a segment need no check. Batches that this process appended had their checksums checked before. Bytes from
/// before the process started are checked when they are first read.
/// </summary>
internal sealed class IntactBytes
{
    private const int CheckBytes = 1 << 20; // Bytes to read at a time. A larger batch is read as a whole.

    private readonly Segment _segment;
    private readonly Lock _lock = new();
    private long _found; // Bytes below this position need a check: they are from before the start, or before damage was found.
    private Checked _checked; // The range that was checked last. A reader that continues there extends it.

    public IntactBytes(Segment segment, long found)
    {
        _segment = segment;
        _found = found;
        _checked = new Checked(0, 0, new KafkaOffset(segment.BaseOffset));
    }

    /// <summary>
    /// Checks the batches of a range: their checksums, and that each follows the one before it. Does not read bytes again that were checked
    /// before. Thread-safe.
    /// </summary>
    /// <returns><paramref name="end"/>, or the start of the first damaged batch.</returns>
    /// <exception cref="StorageException">The first batch is damaged.</exception>
    public long EndWithin(long start, long end, BufferPool pool)
    {
        long found;
        Checked known;
        lock (_lock)
        {
            found = Math.Min(end, _found);
            known = _checked;
        }

        if (start >= found) return end;
        if (known.From <= start && found <= known.To) return end;
        bool continues = known.From <= start && start <= known.To;
        long to = continues ? known.To : start;
        KafkaOffset next = KafkaOffset.Unknown;
        if (continues) next = known.Next;
        else if (start == 0) next = new KafkaOffset(_segment.BaseOffset);
        StorageException? damage = null;
        while (to < found && damage is null) to += _segment.CheckPiece(_segment.Log, to, found, CheckBytes, ref next, pool, out damage);
        if (damage is not null && to == start) throw damage;
        lock (_lock)
        {
            bool stillContinues = _checked.From <= start && start <= _checked.To;
            if (!stillContinues) _checked = new Checked(start, to, next);
            else if (to > _checked.To) _checked = new Checked(_checked.From, to, next);
        }

        return damage is null ? end : to;
    }

    /// <summary>Makes the next readers check all current bytes again. Thread-safe.</summary>
    public void Distrust()
    {
        lock (_lock)
        {
            _found = _segment.Bytes;
            _checked = new Checked(0, 0, new KafkaOffset(_segment.BaseOffset));
        }
    }

    private readonly record struct Checked(long From, long To, KafkaOffset Next);
}
