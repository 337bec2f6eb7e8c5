using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Chronik.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Returns null for a record that the caller does not want.</summary>
internal delegate T? RecordSelector<T>(in RecordView record);

/// <summary>Writes and reads a topic for all actors, over a few connections that open when they are first used. Thread-safe.</summary>
internal sealed class JournalTopic
{
    private const int Readers = 4;
    private const int Writers = 4; // Each has one small batch in flight, and the broker flushes them together.

    private readonly Channel<PendingWrite> _writes = Channel.CreateUnbounded<PendingWrite>();
    private readonly Channel<TopicClient> _idleReaders = Channel.CreateUnbounded<TopicClient>();
    private readonly Func<CancellationToken, TopicClient> _newClient;
    private readonly TopicInfo _topic;
    private readonly CancellationToken _stop;

    public JournalTopic(JournalDialer dialer, TopicInfo topic, TimeSpan timeout, CancellationToken stop)
    {
        _topic = topic;
        _stop = stop;
        _newClient = token => new TopicClient(dialer, topic.Name, timeout, token);
        for (int i = 0; i < Readers; i++) _idleReaders.Writer.TryWrite(NewSharedClient());
        for (int i = 0; i < Writers; i++) _ = Task.Run(new BatchWriter(NewSharedClient(), topic, timeout, _writes.Reader).RunAsync, stop);
    }

    public string Name => _topic.Name;

    /// <summary>The size at which a batch is closed. A recovery reads whole batches from the broker's disk, so they are small.</summary>
    public int BatchBytes => Math.Min(BatchWriter.BatchBytes, _topic.MaxMessageBytes!.Value);

    /// <exception cref="ChronikJournalException">The records do not fit into one batch.</exception>
    public void RequireFit(NewRecord[] records)
    {
        if (PartitionBatch.SizeOf(records) <= _topic.MaxMessageBytes) return;
        RecordBatchBuilder batch = new();
        foreach (NewRecord record in records) batch.Add(record.Timestamp ?? 0, record.Key, record.Value, record.Headers);
        int bytes = RecordBatchView.HeaderSize + batch.RecordBytes;
        if (bytes <= _topic.MaxMessageBytes) return;
        throw new ChronikJournalException(
            $"The write has {bytes} bytes, but max.message.bytes of {Name} is {_topic.MaxMessageBytes}. "
            + $"Run `chronik topic config {Name} max.message.bytes=BYTES`, and restart the application.");
    }

    /// <summary>Writes all records or none. Writes that are pending at the same time have no order.</summary>
    public Task WriteAsync(string persistenceId, NewRecord[] records)
    {
        PendingWrite write = new(persistenceId, records);
        _writes.Writer.TryWrite(write);
        return write.Task;
    }

    public async Task<KeyPage> ReadAsync(Func<KeyReader, Task<KeyPage>> read)
    {
        long since = Stopwatch.GetTimestamp();
        TopicClient client = await _idleReaders.Reader.ReadAsync(_stop);
        try
        {
            return await client.RetryAsync(() => read(client.Keys), since);
        }
        finally
        {
            _idleReaders.Writer.TryWrite(client);
        }
    }

    /// <summary>Returns null if the key has no record.</summary>
    public async Task<T?> LastAsync<T>(byte[] key, RecordSelector<T> select)
        where T : class
    {
        T? last = null;
        (await ReadAsync(keys => keys.LastAsync(key))).ForEach((in record) => last = select(record));
        return last;
    }

    /// <summary>The offset after all confirmed writes. A read of any key names it, and is linearizable.</summary>
    public async Task<long> EndAsync() => (await ReadAsync(keys => keys.LastAsync("end"u8.ToArray()))).End;

    /// <summary>Reads the log on a connection of its own.</summary>
    /// <param name="isLive">True to wait for new records; false to end at the log's current end.</param>
    public async IAsyncEnumerable<T> ScanAsync<T>(
        long from, bool isLive, RecordSelector<T> select, [EnumeratorCancellation] CancellationToken cancel = default)
        where T : class
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(_stop, cancel);
        using TopicClient client = _newClient(stop.Token);
        long end = isLive ? long.MaxValue : await EndAsync();
        while (from < end)
            foreach (T item in Read(await client.FetchAsync(from), ref from, end, select))
                yield return item;
    }

    private static List<T> Read<T>(FetchResponse.PartitionData answer, ref long from, long end, RecordSelector<T> select)
    {
        List<T> items = [];
        BatchEnumerator batches = new(answer);
        while (from < end && batches.MoveNext())
        {
            foreach (RecordView record in batches.Batch.Records())
            {
                if (batches.IsHidden || record.Offset.Value < from) continue;
                if (select(record) is { } item) items.Add(item);
            }

            from = Math.Max(from, batches.Batch.NextOffset.Value);
        }

        return items;
    }

    private TopicClient NewSharedClient()
    {
        TopicClient client = _newClient(_stop);
        _stop.Register(client.Dispose);
        return client;
    }
}
