using System.Diagnostics;
using System.Threading.Channels;
using Akka.Persistence;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Returns null for a record that the caller does not want.</summary>
internal delegate T? RecordSelector<T>(in RecordView record);

/// <summary>Writes and reads a topic for all actors, over a few connections that open when they are first used. Thread-safe.</summary>
internal sealed class JournalTopic(JournalDialer dialer, TopicSetup setup, JournalSettings settings, CancellationToken stop)
{
    private const int Readers = 2; // For each queue.
    private const int Writers = 4; // Each has one small batch in flight, and the broker flushes them together.

    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(3);

    private readonly Channel<PendingWrite> _writes = Channel.CreateUnbounded<PendingWrite>();
    private readonly Channel<PendingRead> _reads = Channel.CreateUnbounded<PendingRead>();
    // Searches by tag and lists of all keys have long answers. They get their own queue, so that they delay no actor's recovery.
    private readonly Channel<PendingRead> _searches = Channel.CreateUnbounded<PendingRead>();
    private readonly Lock _lock = new();
    private Task? _opening;
    private Task _healthRead = Task.CompletedTask;
    private int _maxMessageBytes; // Known once the topic is open.

    public string Name => setup.Name;

    public LiveReader Live => LazyInitializer.EnsureInitialized(ref field, () => new LiveReader(NewClient, stop));

    /// <summary>Ends with the actor system.</summary>
    public CancellationToken StopToken => stop;

    /// <summary>The size at which a batch is closed. A recovery may read whole batches at the broker, so they are small.</summary>
    public int BatchBytes => Math.Min(BatchWriter.BatchBytes, _maxMessageBytes);

    /// <summary>Creates or checks the topic, once. After a failure, the next call tries again. Reads call this themselves.</summary>
    /// <exception cref="ChronikJournalException">The cluster does not answer, or the topic is not suitable.</exception>
    public async Task OpenAsync()
    {
        if (_opening is { IsCompletedSuccessfully: true }) return;
        long startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            Task opening;
            lock (_lock)
            {
                if (_opening is null || _opening.IsFaulted) _opening = Task.Run(() => ConnectAsync(startedAt));
                opening = _opening;
            }

            try
            {
                await opening;
                return;
            }
            catch (ChronikJournalException e) when (e.IsTimeout && Stopwatch.GetElapsedTime(startedAt) < settings.Timeout)
            {
                // An earlier caller began that attempt, so this one has time left.
            }
        }
    }

    /// <exception cref="ChronikJournalException">The records do not fit into one batch.</exception>
    public void RequireFit(NewRecord[] records)
    {
        // SizeOf is a cheap upper bound. Only if that is too large, build the batch to get the exact size.
        if (PartitionBatch.SizeOf(records) <= _maxMessageBytes) return;
        RecordBatchBuilder batch = new();
        foreach (NewRecord record in records) batch.Add(record.Timestamp ?? 0, record.Key, record.Value, record.Headers);
        int bytes = RecordBatchView.HeaderSize + batch.RecordBytes;
        if (bytes <= _maxMessageBytes) return;
        throw new ChronikJournalException(
            $"The write has {bytes} bytes, but max.message.bytes of {Name} is {_maxMessageBytes}. "
            + $"Run `chronik topic config {Name} max.message.bytes=BYTES`, and restart the application.");
    }

    /// <summary>Writes all records or none. Writes that are pending at the same time have no order.</summary>
    public Task WriteAsync(string persistenceId, NewRecord[] records)
    {
        PendingWrite write = new(persistenceId, records);
        _writes.Writer.TryWrite(write);
        return write.Task;
    }

    /// <param name="fromOffset">Negative for only the last record.</param>
    public async Task<KeyPage> ReadAsync(KeyQueryKind kind, byte[] key, long fromOffset = -1, long fromVersion = 0)
    {
        PendingRead read = new(kind, key, fromOffset, fromVersion);
        await OpenAsync();
        Channel<PendingRead> queue = kind is KeyQueryKind.Header or KeyQueryKind.AllKeys ? _searches : _reads;
        queue.Writer.TryWrite(read);
        return await read.Task.WaitAsync(stop);
    }

    /// <summary>Returns null if the key has no record.</summary>
    public async Task<T?> ReadLastRecordAsync<T>(byte[] key, RecordSelector<T> select)
        where T : class
    {
        T? last = null;
        (await ReadAsync(KeyQueryKind.Records, key)).ForEach((in record) => last = select(record));
        return last;
    }

    /// <summary>The offset after all confirmed writes. Every read by key is linearizable and returns it, so the key is arbitrary.</summary>
    public async Task<long> ReadEndOffsetAsync() => (await ReadAsync(KeyQueryKind.State, "end"u8.ToArray())).End;

    /// <summary>Unhealthy if writes have just failed, or if a read fails. A read by key needs a majority of the replicas.</summary>
    public async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancel)
    {
        try
        {
            if (dialer.Health.WhyWritesFail(Name) is { } problem) return new(PersistenceHealthStatus.Unhealthy, problem);

            // Checks share a pending read, or they would fill the readers' queue during an outage.
            if (_healthRead.IsCompleted) _healthRead = ReadEndOffsetAsync();
            await _healthRead.WaitAsync(HealthTimeout, cancel);
            return new(PersistenceHealthStatus.Healthy);
        }
        catch (TimeoutException)
        {
            return new(PersistenceHealthStatus.Unhealthy, $"{Name} cannot be read within {HealthTimeout.TotalSeconds} s");
        }
        catch (Exception e) when (e is ChronikJournalException or InvalidOperationException)
        {
            return new(PersistenceHealthStatus.Unhealthy, e.Message, e);
        }
    }

    public TopicClient NewClient(CancellationToken cancel) => new(dialer, Name, settings.Timeout, cancel);

    private async Task ConnectAsync(long startedAt)
    {
        ClientHealth health = dialer.Health;
        using TopicClient client = NewClient(stop);
        TopicInfo topic = await client.RetryAsync(() => setup.CreateOrCheckAsync(client.Cluster, settings.Replicas), startedAt);
        _maxMessageBytes = topic.MaxMessageBytes!.Value;
        foreach (Channel<PendingRead> queue in Enumerable.Repeat(_reads, Readers).Concat(Enumerable.Repeat(_searches, Readers)))
            _ = Task.Run(new BatchReader(NewSharedClient(), Name, settings.Timeout, queue.Reader).RunAsync, stop);
        for (int i = 0; i < Writers; i++)
        {
            BatchWriter writer = new(NewSharedClient(), topic, settings.Timeout, _writes.Reader, health)
            {
                CheckTopic = cluster => setup.CreateOrCheckAsync(cluster, settings.Replicas),
            };
            _ = Task.Run(writer.RunAsync, stop);
        }
    }

    private TopicClient NewSharedClient()
    {
        TopicClient client = NewClient(stop);
        stop.Register(client.Dispose);
        return client;
    }
}
