using System.Buffers;
using System.Collections;

namespace Chronik.Model;

/// <summary>
/// An immutable list of ranges that takes about 12 bytes for each: a partition may have hundreds of thousands until they are joined. It
/// keeps them in chunks, which a changed list shares with the old one.
/// </summary>
internal sealed class RangeSequence : IReadOnlyList<RemoteRange>
{
    public static readonly RangeSequence Empty = new([]);

    private const int ChunkLength = 32;

    private readonly Chunk[] _chunks;
    private readonly int[] _ends; // For each chunk, the index after its last range.

    private RangeSequence(Chunk[] chunks)
    {
        _chunks = chunks;
        _ends = new int[chunks.Length];
        for (int i = 0; i < chunks.Length; i++) _ends[i] = StartOf(i) + chunks[i].Count;
    }

    public int Count => StartOf(_chunks.Length);

    public bool IsEmpty => _chunks.Length == 0;

    public RemoteRange this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
            int chunk = ChunkOf(index);
            RemoteRange range = default;
            for (int i = StartOf(chunk), at = 0; i <= index; i++) range = RangePacking.Read(_chunks[chunk].Bytes, ref at, range);
            return range;
        }
    }

    public static RangeSequence Of(IEnumerable<RemoteRange> ranges)
    {
        if (ranges is RangeSequence sequence) return sequence;
        Builder builder = new();
        foreach (RemoteRange range in ranges) builder.Add(range);
        return builder.Build();
    }

    /// <summary>Reads the result of <see cref="Pack"/>.</summary>
    /// <exception cref="InvalidDataException">The bytes are damaged.</exception>
    public static RangeSequence Unpack(ReadOnlySpan<byte> bytes)
    {
        Builder builder = new();
        RemoteRange range = default;
        for (int at = 0; at < bytes.Length;)
        {
            range = RangePacking.Read(bytes, ref at, range);
            builder.Add(range);
        }

        return builder.Build();
    }

    /// <summary>All ranges, one after the other, in the format of <see cref="RangePacking"/>.</summary>
    public byte[] Pack()
    {
        ArrayBufferWriter<byte> writer = new();
        RemoteRange previous = default;
        foreach (RemoteRange range in this)
        {
            RangePacking.Write(writer, previous, range);
            previous = range;
        }

        return writer.WrittenSpan.ToArray();
    }

    /// <summary>The index of the first range that ends after an offset, or else the count. The ranges must be in order.</summary>
    public int IndexOfFirstAfter(KafkaOffset offset)
    {
        int low = 0;
        int high = _chunks.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_chunks[middle].Next <= offset) low = middle + 1;
            else high = middle;
        }

        int index = StartOf(low);
        if (low == _chunks.Length) return index;
        RemoteRange range = default;
        for (int at = 0; ; index++)
        {
            range = RangePacking.Read(_chunks[low].Bytes, ref at, range);
            if (range.Next > offset) return index;
        }
    }

    /// <summary>The index of a range; -1 if the list lacks it. The ranges must be in order.</summary>
    public int IndexOf(RemoteRange range) =>
        IndexOfFirstAfter(range.First) is var index && index < Count && this[index] == range ? index : -1;

    /// <summary>The ranges from an index on.</summary>
    public IEnumerable<RemoteRange> From(int index)
    {
        for (int chunk = ChunkOf(index); chunk < _chunks.Length; chunk++)
        {
            RemoteRange range = default;
            for (int i = StartOf(chunk), at = 0; i < _ends[chunk]; i++)
            {
                range = RangePacking.Read(_chunks[chunk].Bytes, ref at, range);
                if (i >= index) yield return range;
            }
        }
    }

    /// <summary>Puts other ranges in place of those from the index <paramref name="from"/> to before <paramref name="to"/>.</summary>
    public RangeSequence Replace(int from, int to, IEnumerable<RemoteRange> others)
    {
        // The chunk before the change is packed again, too, so that ranges that are added one by one fill it.
        int first = ChunkOf(Math.Max(0, from - 1));
        int after = Math.Min(ChunkOf(to) + 1, _chunks.Length);
        RangeSequence middle =
            Of(From(StartOf(first)).Take(from - StartOf(first)).Concat(others).Concat(From(to).Take(StartOf(after) - to)));
        return new RangeSequence([.. _chunks.AsSpan(0, first), .. middle._chunks, .. _chunks.AsSpan(after)]);
    }

    public IEnumerator<RemoteRange> GetEnumerator() => From(0).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private int StartOf(int chunk) => chunk == 0 ? 0 : _ends[chunk - 1];

    /// <summary>The number of chunks if the index is after the last range.</summary>
    private int ChunkOf(int index) => Array.BinarySearch(_ends, index) is var found && found >= 0 ? found + 1 : ~found;

    /// <summary>Collects ranges without ever holding many unpacked ones.</summary>
    internal sealed class Builder
    {
        private readonly List<Chunk> _chunks = [];
        private ArrayBufferWriter<byte>? _bytes;
        private RemoteRange _last;
        private int _count;

        public void Add(RemoteRange range)
        {
            RangePacking.Write(_bytes ??= new(), _last, range);
            _last = range;
            _count++;
            if (_count == ChunkLength) EndChunk();
        }

        public RangeSequence Build()
        {
            if (_count > 0) EndChunk();
            return _chunks.Count == 0 ? Empty : new RangeSequence([.. _chunks]);
        }

        private void EndChunk()
        {
            _chunks.Add(new Chunk(_bytes!.WrittenSpan.ToArray(), _count, _last.Next));
            _bytes.ResetWrittenCount();
            _last = default;
            _count = 0;
        }
    }

    /// <param name="Next">Where its last range ends.</param>
    private sealed record Chunk(byte[] Bytes, int Count, KafkaOffset Next);
}
