namespace Chronik.Replication;

/// <summary>What one replica has committed as leader, and what it has sent to consumers. Any thread may read it.</summary>
internal sealed class PartitionTraffic
{
    private long _recordsIn;
    private long _bytesIn;
    private long _bytesOut;

    public TrafficCounts Counts => new(Volatile.Read(ref _recordsIn), Volatile.Read(ref _bytesIn), Volatile.Read(ref _bytesOut));

    /// <summary>For the replica's thread.</summary>
    public void CountCommitted(long bytes, long records)
    {
        Volatile.Write(ref _recordsIn, _recordsIn + records);
        Volatile.Write(ref _bytesIn, _bytesIn + bytes);
    }

    /// <summary>Any thread.</summary>
    public void CountSent(long bytes)
    {
        if (bytes > 0) Interlocked.Add(ref _bytesOut, bytes);
    }
}

/// <summary>The bytes are those of batches, compressed as they are stored.</summary>
internal readonly record struct TrafficCounts(long RecordsIn, long BytesIn, long BytesOut)
{
    public long Bytes => BytesIn + BytesOut;

    public static TrafficCounts operator +(TrafficCounts a, TrafficCounts b) =>
        new(a.RecordsIn + b.RecordsIn, a.BytesIn + b.BytesIn, a.BytesOut + b.BytesOut);

    public static TrafficCounts operator -(TrafficCounts a, TrafficCounts b) =>
        new(a.RecordsIn - b.RecordsIn, a.BytesIn - b.BytesIn, a.BytesOut - b.BytesOut);
}
