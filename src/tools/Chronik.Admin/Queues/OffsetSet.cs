using System.Globalization;

namespace Chronik.Admin;

/// <summary>A set of offsets, as ordered ranges that do not touch. A range does not contain its end.</summary>
internal sealed class OffsetSet
{
    private readonly List<(long From, long End)> _ranges = [];

    public bool IsEmpty => _ranges.Count == 0;

    public long FirstMissing => _ranges is [(0, long end), ..] ? end : 0;

    /// <summary>Reads the text of <see cref="ToString"/>; null for any other text.</summary>
    public static OffsetSet? Parse(string text)
    {
        OffsetSet set = new();
        long end = 0;
        foreach (string range in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (range.Split('+').Select(NumberOf).ToArray() is not [long gap, long length]) return null;
            if ((Int128)end + gap + length > long.MaxValue) return null;
            set.Add(end + gap, end + gap + length);
            end += gap + length;
        }

        return set;

        static long? NumberOf(string digits) =>
            long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
    }

    public bool Contains(long offset) => Covers(offset, offset + 1);

    /// <summary>True if adding these offsets would only widen or join ranges.</summary>
    public bool Touches(long from, long end)
    {
        int index = FirstReaching(from);
        return index < _ranges.Count && _ranges[index].From <= end;
    }

    public void Add(long from, long end)
    {
        if (from >= end) return;
        int index = FirstReaching(from);
        while (index < _ranges.Count && _ranges[index].From <= end)
        {
            from = Math.Min(from, _ranges[index].From);
            end = Math.Max(end, _ranges[index].End);
            _ranges.RemoveAt(index);
        }

        _ranges.Insert(index, (from, end));
    }

    public void RemoveRangesWithin(OffsetSet other) => _ranges.RemoveAll(range => other.Covers(range.From, range.End));

    /// <summary>The parts of a range that are not in the set.</summary>
    public IEnumerable<(long From, long End)> GapsIn(long from, long end)
    {
        foreach ((long first, long next) in _ranges.TakeWhile(range => range.From < end))
        {
            if (first > from) yield return (from, first);
            from = Math.Max(from, next);
        }

        if (from < end) yield return (from, end);
    }

    /// <summary>Each range as its distance from the one before, and its length: "5+2,3+1" is 5, 6 and 10.</summary>
    public override string ToString() =>
        string.Join(',', _ranges.Select((range, i) => $"{range.From - (i == 0 ? 0 : _ranges[i - 1].End)}+{range.End - range.From}"));

    private bool Covers(long from, long end)
    {
        int index = FirstReaching(end);
        return index < _ranges.Count && _ranges[index].From <= from;
    }

    /// <summary>The index of the first range that ends at the offset or later.</summary>
    private int FirstReaching(long offset)
    {
        // No stored range is empty, so the search never finds this one. It returns the complement of the index of the first range that
        // begins at the offset or later.
        int after = ~_ranges.BinarySearch((offset, offset));
        return after > 0 && _ranges[after - 1].End >= offset ? after - 1 : after;
    }
}
