namespace Chronik.Simulation.Checks;

/// <summary>The transactions in a group's committed entries.</summary>
internal sealed class TransactionChecker
{
    private readonly Dictionary<long, List<long>> _open = []; // The offsets of each producer's open transaction.
    private readonly List<(long First, long Marker)> _ended = [];
    private readonly HashSet<long> _aborted = [];
    private readonly List<(long Producer, long[] Offsets, bool? IsCommit)> _seen = []; // Batches, and markers with their result.

    public IReadOnlySet<long> Aborted => _aborted;

    public int OpenCount => _open.Count;

    public IEnumerable<(long Producer, long Offset)> Records =>
        _seen.Where(one => one.IsCommit is null).SelectMany(one => one.Offsets.Select(offset => (one.Producer, offset)));

    public void Write(long producer, long[] offsets)
    {
        if (offsets.Length == 0) return;
        _seen.Add((producer, offsets, null));
        if (!_open.TryGetValue(producer, out List<long>? all)) _open.Add(producer, all = []);
        all.AddRange(offsets);
    }

    /// <summary>The offsets of the records before an end whose markers are not before it.</summary>
    public HashSet<long> OpenAt(long end)
    {
        TransactionChecker earlier = new();
        earlier._seen.AddRange(_seen);
        earlier.Lose(end);
        return [.. earlier._open.Values.SelectMany(offsets => offsets)];
    }

    /// <summary>Forgets everything from an offset on.</summary>
    public void Lose(long from)
    {
        (long Producer, long[] Offsets, bool? IsCommit)[] kept = [.. _seen.Where(one => one.Offsets[0] < from)];
        _open.Clear();
        _ended.Clear();
        _aborted.Clear();
        _seen.Clear();
        foreach ((long producer, long[] offsets, bool? isCommit) in kept)
        {
            if (isCommit is { } verdict) End(producer, offsets[0], verdict);
            else Write(producer, offsets);
        }
    }

    public void End(long producer, long marker, bool isCommit)
    {
        _seen.Add((producer, [marker], isCommit));
        if (!_open.Remove(producer, out List<long>? offsets)) return;
        _ended.Add((offsets[0], marker));
        if (!isCommit) _aborted.UnionWith(offsets);
    }

    /// <summary>The start of the first open transaction below a watermark, or the watermark.</summary>
    public long StableBelow(long watermark)
    {
        long stable = watermark;
        foreach (List<long> offsets in _open.Values) stable = Math.Min(stable, offsets[0]);
        foreach ((long first, long marker) in _ended)
            if (marker >= watermark) stable = Math.Min(stable, first);
        return stable;
    }
}
