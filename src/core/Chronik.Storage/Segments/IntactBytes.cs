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
    private long _trustedFrom; // Bytes below this position need a check: they are from before the start, or before damage was found.
    private Checked _checked; // The range that was checked last. A reader that continues there extends it.

    public IntactBytes(Segment segment, long trustedFrom)
    {
        _segment = segment;
        _trustedFrom = trustedFrom;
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
        long trustedFrom;
        Checked known;
        lock (_lock)
        {
            trustedFrom = Math.Min(end, _trustedFrom);
            known = _checked;
        }

        if (start >= trustedFrom) return end;
        if (known.From <= start && trustedFrom <= known.To) return end;
        bool continues = known.From <= start && start <= known.To;
        long to = continues ? known.To : start;
        KafkaOffset next = KafkaOffset.Unknown;
        if (continues) next = known.Next;
        else if (start == 0) next = new KafkaOffset(_segment.BaseOffset);
        StorageException? damage = null;
        while (to < trustedFrom && damage is null)
            to += _segment.CheckPiece(new WalkSource(_segment.Log, pool, CheckBytes), to, trustedFrom, ref next, out damage);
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
            _trustedFrom = _segment.Bytes;
            _checked = new Checked(0, 0, new KafkaOffset(_segment.BaseOffset));
        }
    }

    private readonly record struct Checked(long From, long To, KafkaOffset Next);
}
