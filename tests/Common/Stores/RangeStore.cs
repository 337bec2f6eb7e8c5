using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.ObjectStore.Tests;

/// <summary>A store of ranges for tests that read them. It counts what is downloaded.</summary>
internal sealed class RangeStore : IObjectStore
{
    private long _downloaded;
    private int _requests;

    public string Name => "ranges";

    public ConcurrentDictionary<string, byte[]> Objects { get; } = [];

    /// <summary>Is called with the key before each answer.</summary>
    public Action<string>? Reading { get; set; }

    public long Downloaded => Interlocked.Read(ref _downloaded);

    public int Requests => Volatile.Read(ref _requests);

    /// <summary>A batch with one record.</summary>
    public static byte[] Batch(long offset, int valueBytes, int epoch, long timestamp = 0) =>
        new RecordBatchBuilder { BaseOffset = new KafkaOffset(offset), LeaderEpoch = new LeaderEpoch(epoch) }
            .Add(timestamp, null, new byte[valueBytes]).Build();

    /// <summary>Stores batches as one object.</summary>
    /// <param name="name">If null, the batches decide.</param>
    public RemoteRange Add(PartitionId partition, IReadOnlyList<byte[]> batches, StoredAbort[]? aborts = null, RemoteRange? name = null)
    {
        using MemoryStream written = new();
        foreach (byte[] batch in batches) written.Write(batch);
        RecordBatchView last = new(batches[^1]);
        RemoteRange range = name ?? new RemoteRange(
            new RecordBatchView(batches[0]).BaseOffset, last.NextOffset, last.LeaderEpoch, KafkaOffset.Zero, written.Length,
            batches.Max(batch => new RecordBatchView(batch).MaxTimestamp));
        written.Write(new byte[RangeObject.FooterBytes(aborts?.Length ?? 0)]);
        byte[] content = written.ToArray();
        RangeObject.Seal(content, partition, range, aborts ?? []);
        Objects[StoreKeys.Range(partition, range)] = content;
        return range;
    }

    public byte[]? Read(string key, CancellationToken cancellation)
    {
        if (Find(key) is not { } content) return null;
        Interlocked.Add(ref _downloaded, content.Length);
        return [.. content];
    }

    public int? ReadPart(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        if (Find(key) is not { } content) return null;
        ReadOnlySpan<byte> rest = content.AsSpan((int)Math.Min(position, content.Length));
        int count = Math.Min(rest.Length, buffer.Length);
        rest[..count].CopyTo(buffer.Span);
        Interlocked.Add(ref _downloaded, count);
        return count;
    }

    public bool TryCreate(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) => throw new NotSupportedException();

    public bool Exists(string key, CancellationToken cancellation) => throw new NotSupportedException();

    public IEnumerable<StoredObject> List(string prefix, CancellationToken cancellation) => throw new NotSupportedException();

    public void Delete(IReadOnlyCollection<string> keys, CancellationToken cancellation) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private byte[]? Find(string key)
    {
        Interlocked.Increment(ref _requests);
        Reading?.Invoke(key);
        return Objects.GetValueOrDefault(key);
    }
}
