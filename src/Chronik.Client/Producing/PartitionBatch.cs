using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>
/// The current batch of a producer for one partition. It takes records until it is sealed. From then on its bytes and sequence numbers stay
/// the same, so that the broker recognises it when it comes again.
/// </summary>
/// <remarks>
/// A batch that was given up may still be on its way. The next one keeps the producer id, and starts a new epoch (KIP-360). Once the broker
/// has written that one, it refuses all older epochs. So the id must not change until then.
/// </remarks>
/// <param name="identity">A producer id whose epoch has not written to this partition yet; null if there is none.</param>
internal sealed class PartitionBatch(int partition, ProducerIdentity? identity)
{
    private const int RecordOverhead = 32; // For lengths and deltas.
    private const int Utf8BytesPerCharMax = 3;

    private readonly RecordBatchBuilder _builder = new() { BaseSequence = 0 };
    private ProducerIdentity? _identity = identity;
    private ProducerIdentity? _formerFence; // For the topic before the last change.
    private byte[]? _sealedBytes;
    private bool _mustFence; // True from the end of a batch that may be on its way until a later one is written.
    private long _notBefore; // The end of a backoff.

    /// <summary>
    /// After <see cref="Withdraw"/>: the number of records in the withdrawn batch, which the broker may have written under the current
    /// sequence number. Otherwise null.
    /// </summary>
    public int? DoubtfulCount { get; private set; }

    public int Partition => partition;

    public int Count => _builder.Count;

    public bool IsSealed => _sealedBytes is not null;

    /// <summary>The result of <see cref="Seal"/>.</summary>
    public byte[] Bytes => _sealedBytes!;

    /// <summary>True if the batch needs a new producer id before it is sealed.</summary>
    public bool NeedsIdentity => !IsSealed && (_identity is null || (_identity.IsWornOut && !_mustFence));

    /// <summary>The producer id and epoch that would fence a batch which was given up; null if there is no such batch.</summary>
    public ProducerIdentity? Fence => _mustFence ? _identity : null;

    /// <summary>True if an attempt may have reached a replica.</summary>
    public bool IsInDoubt { get; set; }

    /// <summary>True if an attempt may have written these records, in this batch or in a withdrawn one.</summary>
    public bool MayBeWritten => IsInDoubt || DoubtfulCount is not null;

    /// <summary>True from a slow failure until the next success.</summary>
    public bool IsStalled { get; set; }

    /// <summary>The Stopwatch timestamp at which the first record arrived; null if the caller did not say.</summary>
    public long? ArrivedAt { get; private set; }

    /// <summary>Limits how long the batch is retried; null until an attempt has failed.</summary>
    public RetryTimeout? RetryLimit { get; set; }

    /// <summary>The rest of the backoff; zero or less if the batch may be sent now.</summary>
    public TimeSpan BackoffLeft => Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _notBefore);

    /// <summary>An upper bound of the size of a batch that has only this record.</summary>
    public static int SizeOf(in NewRecord record)
    {
        int bytes = RecordBatchView.HeaderSize + RecordOverhead + (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
        foreach ((string name, byte[]? value) in record.Headers)
            bytes += RecordOverhead + Utf8BytesPerCharMax * name.Length + (value?.Length ?? 0);
        return bytes;
    }

    /// <summary>An upper bound of the size of a batch that has only these records.</summary>
    public static long SizeOf(ReadOnlySpan<NewRecord> records)
    {
        long bytes = RecordBatchView.HeaderSize;
        foreach (ref readonly NewRecord record in records) bytes += SizeOf(record) - RecordBatchView.HeaderSize;
        return bytes;
    }

    /// <summary>Returns false if the batch is sealed or full. An empty batch takes records of any size.</summary>
    /// <param name="arrivedAt">The Stopwatch timestamp at which the records arrived.</param>
    public bool TryAdd(ReadOnlySpan<NewRecord> records, int maxBytes, long? arrivedAt = null)
    {
        // With as many records as the withdrawn batch, this one would have the same sequence numbers, and look like a duplicate.
        bool wouldEqualWithdrawn = Count + 1 == DoubtfulCount;
        if (IsSealed || wouldEqualWithdrawn) return false;
        if (Count == 0) ArrivedAt = arrivedAt;
        else if ((long)_builder.RecordBytes + SizeOf(records) > maxBytes) return false;
        foreach (ref readonly NewRecord record in records)
            _builder.Add(record.Timestamp ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), record.Key, record.Value, record.Headers);
        return true;
    }

    /// <summary>Takes a new producer id, or forgets the current one. A sealed batch keeps its bytes.</summary>
    public void SetIdentity(ProducerIdentity? next)
    {
        _identity = next;
        DoubtfulCount = null;
        _builder.BaseSequence = 0;
    }

    /// <summary>Continues with the <see cref="Fence"/> of a producer that has stopped.</summary>
    public void Inherit(ProducerIdentity fence)
    {
        SetIdentity(fence);
        _mustFence = true;
    }

    /// <summary>Forgets the producer id. A write names its topic's id, so the new topic needs no fence against the earlier ones.</summary>
    public void ChangeTopic(TopicId topic)
    {
        ProducerIdentity? former = _formerFence;
        (_formerFence, _mustFence) = (Fence, false);
        SetIdentity(null);
        if (former?.Topic == topic) Inherit(former); // The last change has come from a broker with old metadata.
    }

    /// <summary>Returns the bytes to send.</summary>
    public byte[] Seal(CompressionType compression = CompressionType.None)
    {
        if (_sealedBytes is not null) return _sealedBytes;
        _builder.Compression = compression;
        _builder.ProducerId = _identity!.Id;
        _builder.ProducerEpoch = _identity.Epoch;
        _sealedBytes = _builder.Build();
        return _sealedBytes;
    }

    public void BackOff(TimeSpan time) => _notBefore = Stopwatch.GetTimestamp() + (long)(time.TotalSeconds * Stopwatch.Frequency);

    /// <summary>The batch was written. The next one continues its sequence numbers.</summary>
    public void Complete()
    {
        _builder.BaseSequence = (int)(((long)_builder.BaseSequence + Count) & int.MaxValue); // Sequence numbers wrap around to 0.
        DoubtfulCount = null;
        Clear();
        _mustFence = false;
        IsStalled = false;
    }

    /// <summary>The batch was refused, or its result will never be known.</summary>
    public void Abandon()
    {
        if (IsSealed || DoubtfulCount is not null) SetIdentity(_identity?.WithNextEpoch());
        Clear();
    }

    /// <summary>Empties a batch that was refused for a bad record, so that the caller can add the good records again.</summary>
    /// <remarks>
    /// If the refused attempt was a retry, an earlier attempt may have been written. The next batch is then smaller, and starts at the same
    /// sequence number, so the broker takes it only if no earlier attempt was written. If no smaller batch is possible, the batch is
    /// abandoned.
    /// </remarks>
    public void Withdraw()
    {
        if (IsInDoubt) DoubtfulCount = Count;
        if (DoubtfulCount > 1) Clear();
        else Abandon();
    }

    private void Clear()
    {
        _mustFence |= IsInDoubt;
        IsInDoubt = false;
        _builder.Clear();
        _sealedBytes = null;
        RetryLimit = null;
    }
}
