using System.Diagnostics;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>A producer id, and the Stopwatch timestamp at which the cluster assigned it.</summary>
internal sealed record ProducerIdentity(long Id, short Epoch, long AssignedAt)
{
    // Brokers forget producers that are idle for long (chronik.producer-expiration), and would refuse their next batch.
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    public bool IsExpired => Stopwatch.GetElapsedTime(AssignedAt) > Lifetime;

    /// <summary>Null if the epochs are used up.</summary>
    public ProducerIdentity? WithNextEpoch() => Epoch < short.MaxValue - 1 ? this with { Epoch = (short)(Epoch + 1) } : null;
}

/// <summary>
/// The current batch of a producer for one partition. It takes records until it is sealed. From then on its bytes and sequence numbers stay
/// the same, so that the broker recognises it when it comes again.
/// </summary>
/// <param name="identity">A producer id that has not written to this partition yet; null if there is none.</param>
internal sealed class PartitionBatch(int partition, CompressionType compression, ProducerIdentity? identity)
{
    private const int RecordOverhead = 32; // For lengths and deltas.
    private const int Utf8BytesPerCharMax = 3;

    private readonly RecordBatchBuilder _builder = new() { Compression = compression, BaseSequence = 0 };
    private ProducerIdentity? _identity = identity;
    private byte[]? _sealedBytes;
    private long _notBefore; // The end of a backoff.

    /// <summary>
    /// After <see cref="Withdraw"/>: the number of records in the withdrawn batch, which the broker may have written under the current
    /// sequence number. Otherwise null.
    /// </summary>
    public int? DoubtfulCount { get; private set; }

    public int Partition => partition;

    public int Count => _builder.Count;

    public bool IsSealed => _sealedBytes is not null;

    /// <summary>True if the batch needs a new producer id before it is sealed.</summary>
    public bool NeedsIdentity => !IsSealed && (_identity is null || (_identity.IsExpired && DoubtfulCount is null));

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

    /// <summary>Returns the bytes to send.</summary>
    public byte[] Seal()
    {
        if (_sealedBytes is not null) return _sealedBytes;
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
    }

    /// <summary>The batch was refused, or its result will never be known. So the next one needs a new producer id.</summary>
    public void Abandon()
    {
        SetIdentity(null);
        Clear();
    }

    /// <summary>
    /// No attempt has written the batch. The next one starts a new epoch (KIP-360). Conflicts are frequent, and a new producer id for each
    /// would cost a request, and make the broker forget other producers.
    /// </summary>
    public void Discard()
    {
        SetIdentity(_identity?.WithNextEpoch());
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
        if (RetryLimit is not null) DoubtfulCount = Count;
        if (DoubtfulCount is null) Discard();
        else if (DoubtfulCount > 1) Clear();
        else Abandon();
    }

    private void Clear()
    {
        _builder.Clear();
        _sealedBytes = null;
        RetryLimit = null;
    }
}
