using System.Buffers.Binary;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>Goes through the whole batches that a fetch has returned for one partition.</summary>
/// <param name="aborted">Null if no batch is aborted.</param>
internal ref struct BatchEnumerator(ReadOnlyMemory<byte> batches, IEnumerable<FetchResponse.AbortedTransaction>? aborted = null)
{
    private readonly AbortedTransactions _aborted = new(aborted ?? []);
    private ReadOnlySpan<byte> _rest = batches.Span;

    public RecordBatchView Batch { get; private set; }

    /// <summary>True for a marker, and for a batch of an aborted transaction.</summary>
    public bool IsHidden { get; private set; }

    /// <exception cref="ClientException">The batch is damaged, or has an old format.</exception>
    public bool MoveNext()
    {
        if (_rest.Length <= RecordBatchView.MagicAt) return false;
        byte format = _rest[RecordBatchView.MagicAt];
        if (format != RecordBatchView.CurrentMagic)
        {
            long offset = BinaryPrimitives.ReadInt64BigEndian(_rest);
            throw new ClientException($"the record at offset {offset} has message format {format}, and Chronik reads only format 2");
        }

        if (_rest.Length < RecordBatchView.HeaderSize) return false;
        RecordBatchView batch = new(_rest);
        if (batch.Size > _rest.Length) return false; // The answer was full: only a part of the batch fits.
        if (!batch.IsIntact) throw new ClientException($"the batch at offset {batch.BaseOffset} is damaged: its checksum is wrong");
        _rest = _rest[(int)batch.Size..];
        Batch = batch;
        IsHidden = _aborted.Hides(batch);
        return true;
    }
}
