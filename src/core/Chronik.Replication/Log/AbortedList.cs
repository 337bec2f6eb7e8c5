using System.Collections;
using System.Collections.Immutable;

namespace Chronik.Replication;

/// <summary>An immutable list of aborted transactions. Small arrays take less than half the memory of a node for each.</summary>
internal sealed class AbortedList : IReadOnlyList<AbortedTransaction>
{
    /// <summary>An estimate of the memory for one transaction.</summary>
    public const int ItemBytes = 36;

    public static readonly AbortedList Empty = new([], [], skipped: 0);

    private const int ChunkLength = 32;

    private readonly ImmutableList<AbortedTransaction[]> _full;
    private readonly AbortedTransaction[] _rest;
    private readonly int _skipped; // Dropped transactions at the start of the first array.

    private AbortedList(ImmutableList<AbortedTransaction[]> full, AbortedTransaction[] rest, int skipped)
    {
        _full = rest.Length == ChunkLength ? full.Add(rest) : full;
        _rest = rest.Length == ChunkLength ? [] : rest;
        _skipped = skipped;
    }

    public int Count => (_full.Count * ChunkLength) + _rest.Length - _skipped;

    public AbortedTransaction this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
            (int chunk, int at) = Math.DivRem(index + _skipped, ChunkLength);
            return chunk < _full.Count ? _full[chunk][at] : _rest[at];
        }
    }

    public static AbortedList Of(IEnumerable<AbortedTransaction> transactions) =>
        transactions.Chunk(ChunkLength).Aggregate(Empty, (list, chunk) => new AbortedList(list._full, chunk, skipped: 0));

    public AbortedList Add(in AbortedTransaction transaction) => new(_full, [.. _rest, transaction], _skipped);

    public AbortedList WithoutFirst(int count)
    {
        (int chunks, int skipped) = Math.DivRem(_skipped + count, ChunkLength);
        return count == Count ? Empty : new AbortedList(_full.RemoveRange(0, chunks), _rest, skipped);
    }

    public IEnumerator<AbortedTransaction> GetEnumerator() => _full.Append(_rest).SelectMany(chunk => chunk).Skip(_skipped).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
