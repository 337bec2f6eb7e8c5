using Chronik.Model;

namespace Chronik.Broker.Backup;

/// <summary>
/// Estimates when a partition's uncopied records arrived, by sampling the high watermark. A new record gets the time of the previous
/// sample, so its age is never underestimated. Only the scheduler's thread calls it.
/// </summary>
internal sealed class BacklogAge(long firstLook)
{
    private const int MarksMax = 16;

    private readonly List<Mark> _marks = []; // The oldest comes first.
    private long _lookedAt = firstLook;

    /// <summary>Takes a sample. Returns the arrival time of the oldest uncopied record, or the present time if there is none.</summary>
    /// <param name="copiedTo">The store has the records before this offset.</param>
    /// <param name="end">The log's high watermark.</param>
    public long SampleOldestArrival(KafkaOffset copiedTo, KafkaOffset end, long now)
    {
        _marks.RemoveAll(mark => mark.End <= copiedTo);
        bool hasNewRecords = end > copiedTo && (_marks.Count == 0 || end > _marks[^1].End);
        if (hasNewRecords) _marks.Add(new Mark(end, _lookedAt));
        if (_marks.Count > MarksMax) JoinClosest();
        _lookedAt = now;
        return _marks.Count > 0 ? _marks[0].Since : now;
    }

    /// <summary>Joins the two neighbours that span the shortest time, so that the marks stay evenly spread.</summary>
    private void JoinClosest()
    {
        // Joined, the marks i and i + 1 span the time until mark i + 2 begins. So the newest mark is never joined.
        int first = Enumerable.Range(0, _marks.Count - 2).MinBy(i => _marks[i + 2].Since - _marks[i].Since);
        _marks[first] = _marks[first] with { End = _marks[first + 1].End };
        _marks.RemoveAt(first + 1);
    }

    /// <summary>The records from the previous mark up to the offset End arrived after the timestamp Since.</summary>
    private readonly record struct Mark(KafkaOffset End, long Since);
}
