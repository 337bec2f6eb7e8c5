using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Broker.Backup;

/// <summary>Chooses neighbouring small ranges to join (docs/decisions/joined-objects.md). It only computes.</summary>
/// <remarks>
/// With the usual 32 parts, a join needs one of two reasons:
/// <code>
///   growth:      32 parts or more, of which none has more than 1/16 of the bytes. So each byte is uploaded again only a few times.
///   completion:  8 parts or more, of which none has more than half, and the next range does not fit in any more.
/// </code>
/// </remarks>
internal sealed class JoinPlanner
{
    private readonly int _parts;
    private readonly long _bytesMax;
    private readonly long? _spanMs;
    private readonly List<Part> _window = [];
    private long _windowBytes;

    /// <summary>An object expires as a whole. So a joined one has at most 1/32 of what the retention keeps, in time and in bytes.</summary>
    public JoinPlanner(ObjectStoreOptions options, TopicConfig config)
    {
        _parts = options.JoinedParts;
        _bytesMax = options.JoinedBytes ?? options.RangeBytes;
        if (config is { IsDeleted: true, RetentionBytes: >= 0 }) _bytesMax = Math.Min(_bytesMax, config.RetentionBytes / _parts);
        if (config is { IsDeleted: true, RetentionMs: >= 0 }) _spanMs = config.RetentionMs / _parts;
    }

    private int PartsToComplete => Math.Max(2, _parts / 4);

    private int PartsMax => 32 * _parts; // Uploads of the partition wait for a join.

    /// <summary>Returns the first ranges that are worth joining; null if there are none. Call it once.</summary>
    /// <param name="ranges">From the log's start on.</param>
    /// <param name="isUsable">False for a range that must stay as it is.</param>
    public List<RemoteRange>? Find(IEnumerable<RemoteRange> ranges, Func<RemoteRange, bool> isUsable)
    {
        long newestMs = -1;
        foreach (RemoteRange range in ranges)
        {
            // Ranges expire in order, so each does by the largest timestamp up to it. A joined one begins after the previous range.
            long previousMs = newestMs;
            newestMs = Math.Max(newestMs, range.MaxTimestamp);
            Part part = new(range, range.IsJoined ? previousMs : newestMs, newestMs);
            bool isSmall = range.Bytes > 0 && range.Bytes <= _bytesMax / PartsToComplete && isUsable(range);
            for (; _window.Count > 0; DropFirst())
            {
                bool isComplete = !isSmall || !Fits(part);
                if (!isComplete && _window.Count < PartsMax) break;
                if (Take(isComplete) is { } found) return found;
            }

            if (!isSmall) continue;
            _window.Add(part);
            _windowBytes += range.Bytes;
        }

        for (; _window.Count > 0; DropFirst())
            if (Take(isComplete: false) is { } found) return found;
        return null;
    }

    /// <summary>A recovery's jump stays in an object of its own, where readers recognize it by the object's name.</summary>
    private bool Fits(Part next)
    {
        Part first = _window[0];
        return next.Range.First == _window[^1].Range.Next && next.Range.IsOfSameCluster(first.Range)
            && next.Range.Next - first.Range.First < RecoveryGaps.Offsets
            && _windowBytes + next.Range.Bytes <= _bytesMax && (_spanMs is null || next.ToMs - _spanMs <= first.FromMs);
    }

    /// <summary>The longest beginning of the window that has a reason to be joined.</summary>
    private List<RemoteRange>? Take(bool isComplete)
    {
        (long bytes, long largest, int taken) = (0, 0, 0);
        for (int count = 1; count <= _window.Count; count++)
        {
            bytes += _window[count - 1].Range.Bytes;
            largest = Math.Max(largest, _window[count - 1].Range.Bytes);
            if (count >= _parts && largest * (_parts / 2) <= bytes) taken = count;
        }

        if (isComplete && _window.Count >= PartsToComplete && largest * 2 <= bytes) taken = _window.Count;
        return taken == 0 ? null : [.. _window.Take(taken).Select(part => part.Range)];
    }

    private void DropFirst()
    {
        _windowBytes -= _window[0].Range.Bytes;
        _window.RemoveAt(0);
    }

    /// <summary>The range's records expire by timestamps between these two.</summary>
    private readonly record struct Part(RemoteRange Range, long FromMs, long ToMs);
}
