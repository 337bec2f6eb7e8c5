using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Gateway.Queues;

/// <summary>The batches that one fetch has found in a partition. Cuts the records that its member has acquired out of them.</summary>
/// <param name="wanted">Null if the fetch wants all records from <c>from</c> on.</param>
internal sealed class FoundBatches(FetchMemory memory, KafkaOffset from, int maxBytes, int maxRecords, WantedRecords? wanted = null)
{
    private readonly List<ReadBatch> _batches = [];
    private readonly List<FoundBatch> _found = [];
    private int _bytes;
    private int _range; // The index of the wanted range that contains Next.

    public IReadOnlyList<FoundBatch> Found => _found;

    /// <summary>The next record that the fetch wants.</summary>
    public KafkaOffset Next { get; private set; } = from;

    /// <summary>0 or less once the fetch wants no further batch.</summary>
    public long RecordsWanted { get; private set; } = maxRecords;

    public int BytesLeft => maxBytes - _bytes;

    /// <summary>Reserves memory for further batches, and for a copy: a read needs one, and so may <see cref="Cut"/>.</summary>
    public bool TryReserve(int bytes) => memory.TryReserve(2L * (_bytes + (long)bytes));

    /// <summary>Adds the batches of a chunk that contains <see cref="Next"/>. The first batch of a fetch may have any size.</summary>
    public void AddFrom(BatchChunk chunk)
    {
        for (int i = chunk.IndexOf(Next); i < chunk.Batches.Count && RecordsWanted > 0; i++)
        {
            ReadBatch batch = chunk.Batches[i];
            if (batch.Found.Next <= Next) continue;
            if (_bytes > 0 && batch.Bytes.Length > BytesLeft)
            {
                RecordsWanted = 0;
                return;
            }

            // Compaction joins holes, so one from a later read may begin within the batches that were found before.
            FoundBatch found = _found.Count == 0 ? batch.Found : batch.Found with { First = Next };
            _found.Add(found with { Keys = KeysOf(batch) });
            _batches.Add(batch);
            _bytes += batch.Bytes.Length;
            Pass(found);
        }
    }

    /// <summary>Batches with the acquired records. Each is the stored batch, unless its acquired records alone are smaller.</summary>
    /// <param name="acquired">In order. Each range lies within one batch.</param>
    public ReadOnlyMemory<byte> Cut(IReadOnlyList<ShareRange> acquired)
    {
        List<Piece> pieces = new(Math.Min(_batches.Count, acquired.Count));
        int length = 0;
        int next = 0;
        bool areWhole = true;
        foreach (ReadBatch batch in _batches)
        {
            int first = next;
            while (next < acquired.Count && acquired[next].First < batch.Found.Next) next++;
            if (next == first) continue;
            pieces.Add(PieceOf(batch, acquired, first, next));
            length += pieces[^1].Length;
            areWhole &= pieces[^1].Records is null && batch.Chunk == pieces[0].Batch.Chunk;
        }

        ReadBatch firstBatch = pieces[0].Batch;
        if (areWhole && pieces[^1].Batch.End - firstBatch.Start == length) return firstBatch.Chunk.Bytes.Slice(firstBatch.Start, length);
        byte[] result = GC.AllocateUninitializedArray<byte>(length);
        int position = 0;
        foreach (Piece piece in pieces)
        {
            Write(piece, acquired, result.AsSpan(position, piece.Length));
            position += piece.Length;
        }

        return result;
    }

    private BatchKeys? KeysOf(ReadBatch batch) =>
        wanted is not null && batch.Found.HasRecords && batch.Found.Next > wanted.KeysFrom ? batch.KeysFrom(wanted.KeysFrom) : null;

    /// <summary>Counts the wanted records of a batch, and moves Next to the first wanted record after the batch.</summary>
    private void Pass(FoundBatch batch)
    {
        for (; wanted is not null && wanted.Ranges[_range].Next <= batch.Next; _range++)
        {
            Count(wanted.Ranges[_range].Next);
            if (_range + 1 == wanted.Ranges.Count)
            {
                RecordsWanted = 0;
                return;
            }

            Next = wanted.Ranges[_range + 1].First;
        }

        if (Next < batch.Next) Count(batch.Next);

        void Count(KafkaOffset next)
        {
            if (batch.HasRecords) RecordsWanted -= next - Next;
            Next = next;
        }
    }

    private static Piece PieceOf(ReadBatch batch, IReadOnlyList<ShareRange> acquired, int first, int next)
    {
        Piece whole = new(batch, first, next, batch.Bytes.Length, Records: null);
        long offsets = 0;
        for (int i = first; i < next; i++) offsets += acquired[i].Next - acquired[i].First;
        if (offsets == batch.Found.Next - batch.Found.First || batch.Expand() is not { } records) return whole;
        int length = RecordBatchView.HeaderSize;
        for (int i = first; i < next; i++) length += records.Between(acquired[i].First, acquired[i].Next).Length;
        return length < whole.Length ? whole with { Length = length, Records = records } : whole;
    }

    private static void Write(Piece piece, IReadOnlyList<ShareRange> acquired, Span<byte> target)
    {
        if (piece.Records is not { } records)
        {
            piece.Batch.Bytes.Span.CopyTo(target);
            return;
        }

        int position = RecordBatchView.HeaderSize;
        for (int i = piece.FirstRange; i < piece.NextRange; i++)
        {
            ReadOnlySpan<byte> bytes = records.Between(acquired[i].First, acquired[i].Next);
            bytes.CopyTo(target[position..]);
            position += bytes.Length;
        }

        records.Complete(target);
    }

    /// <summary>One batch of the response, with the indexes of its acquired ranges.</summary>
    /// <param name="Records">Null if the batch is sent as it is stored.</param>
    private readonly record struct Piece(ReadBatch Batch, int FirstRange, int NextRange, int Length, ExpandedBatch? Records);
}
