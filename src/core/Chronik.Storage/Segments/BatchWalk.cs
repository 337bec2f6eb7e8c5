using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Checks record batches that lie one after another in memory: each is complete, has the current format and a correct checksum, and starts
/// where the one before it ends, which no checksum covers. The walk ends at the first damaged batch. It allocates only the description of
/// the damage.
/// </summary>
/// <example>
/// <code>
/// BatchWalk walk = new(batches.Span, next);
/// while (walk.MoveNext()) Use(walk.Current);
/// if (walk.Damage is { } damage) throw new StorageException($"... is damaged, {damage}") { IsDamage = true };
/// </code>
/// </example>
internal ref struct BatchWalk
{
    private readonly ReadOnlySpan<byte> _batches;
    private bool _mayBeginBefore; // True while the first batch need only contain the offset Next, and may begin before it.

    /// <param name="first">
    /// The offset at which the first batch must start. With <see cref="KafkaOffset.Unknown"/> any start is accepted.
    /// </param>
    public BatchWalk(ReadOnlySpan<byte> batches, KafkaOffset first)
    {
        _batches = batches;
        Next = first;
    }

    /// <summary>Starts with a batch that contains an offset, and may begin before it.</summary>
    public static BatchWalk Holding(ReadOnlySpan<byte> batches, KafkaOffset offset) => new(batches, offset) { _mayBeginBefore = true };

    /// <summary>Valid as long as the memory.</summary>
    public RecordBatchView Current { get; private set; }

    /// <summary>Size of the batches that were checked and are correct.</summary>
    public int Bytes { get; private set; }

    public KafkaOffset Next { get; private set; }

    /// <summary>The damage that ended the walk; null if there is none.</summary>
    public BatchDamage? Damage { get; private set; }

    /// <summary>Returns false at the end, or if the next batch is damaged.</summary>
    public bool MoveNext()
    {
        if (Damage is not null || Bytes == _batches.Length) return false;
        ReadOnlySpan<byte> left = _batches[Bytes..];
        if (!BatchHeader.TryRead(left, out BatchHeader header))
        {
            bool isCutOff = left.Length < RecordBatchView.HeaderSize;
            Damage = new BatchDamage(Bytes, Next, KafkaOffset.Unknown, isCutOff ? CutOff : "there is no batch") { IsCutOff = isCutOff };
            return false;
        }

        // No checksum covers the header's base offset. So use the expected offset, if the exact one is known.
        KafkaOffset begins = Next == KafkaOffset.Unknown || _mayBeginBefore ? new KafkaOffset(header.BaseOffset) : Next;
        KafkaOffset last = begins + (header.LastOffset - header.BaseOffset);
        if (header.Bytes > left.Length)
        {
            Damage = new BatchDamage(Bytes, begins, last, CutOff) { IsCutOff = true };
            return false;
        }

        RecordBatchView batch = new(left[..header.Bytes]);
        bool follows = _mayBeginBefore ? begins <= Next && Next <= last : header.BaseOffset == begins.Value;
        if (!follows || !batch.IsIntact)
        {
            string why = follows ? "a checksum is wrong" : $"the batch says that it begins at {header.BaseOffset}";
            Damage = new BatchDamage(Bytes, _mayBeginBefore && !follows ? Next : begins, last, why);
            return false;
        }

        Current = batch;
        Bytes += header.Bytes;
        Next = last + 1;
        _mayBeginBefore = false;
        return true;
    }

    private const string CutOff = "the batch is cut off";
}

/// <summary>The first damaged batch of a walk. Its text completes a sentence such as "the log is damaged, …".</summary>
/// <param name="Position">Position in bytes from the start of the walk.</param>
/// <param name="First">The offset at which the batch should start, if known.</param>
/// <param name="Last">Its last offset according to its header, which may be wrong; unknown without a header.</param>
internal readonly record struct BatchDamage(int Position, KafkaOffset First, KafkaOffset Last, string Why)
{
    /// <summary>True if the memory ends before the batch. The batch may still be complete in the file.</summary>
    public bool IsCutOff { get; init; }

    public override string ToString()
    {
        if (First == KafkaOffset.Unknown) return Why;
        if (Last < First) return $"offset {First} on: {Why}";
        return Last == First ? $"offset {First}: {Why}" : $"offsets {First} to {Last}: {Why}";
    }
}

/// <summary>Receives a correct batch, which is valid until the call returns.</summary>
internal delegate void BatchReader(in RecordBatchView batch);
