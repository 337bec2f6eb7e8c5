using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Akka.Persistence;
using Chronik.Clients;
using Chronik.Hosting;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Returns null for a record that the caller does not want.</summary>
internal delegate T? RecordSelector<T>(in RecordView record);

/// <summary>Writes and reads a topic for all actors, over a few connections that open when they are first used. Thread-safe.</summary>
internal sealed class JournalTopic(JournalDialer dialer, TopicSetup setup, JournalSettings settings, CancellationToken stop)
{
    private const int Readers = 4;
    private const int Writers = 4; // Each has one small batch in flight, and the broker flushes them together.

    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(3);

    private readonly Channel<PendingWrite> _writes = Channel.CreateUnbounded<PendingWrite>();
    private readonly Channel<TopicClient> _idleReaders = Channel.CreateUnbounded<TopicClient>();
    private readonly Lock _lock = new();
    private LiveReader? _live;
    private Task? _opening;
    private Task _probe = Task.CompletedTask;
    private int _maxMessageBytes; // Known once the topic is open.

    public string Name => setup.Name;

    /// <summary>The size at which a batch is closed. A recovery reads whole batches from the broker's disk, so they are small.</summary>
    public int BatchBytes => Math.Min(BatchWriter.BatchBytes, _maxMessageBytes);

    /// <summary>Creates or checks the topic, once. After a failure, the next call tries again. Reads call this themselves.</summary>
    /// <exception cref="ChronikJournalException">The cluster does not answer, or the topic is not suitable.</exception>
    public async Task OpenAsync()
    {
        if (_opening is { IsCompletedSuccessfully: true }) return;
        long since = Stopwatch.GetTimestamp();
        while (true)
        {
            Task opening;
            lock (_lock) opening = _opening is { IsFaulted: false } known ? known : _opening = Task.Run(() => ConnectAsync(since));
            try
            {
                await opening;
                return;
            }
            catch (ChronikJournalException e) when (e.IsTimeout && Stopwatch.GetElapsedTime(since) < settings.Timeout)
            {
                // An earlier caller began that attempt, so this one has time left.
            }
        }
    }

    /// <exception cref="ChronikJournalException">The records do not fit into one batch.</exception>
    public void RequireFit(NewRecord[] records)
    {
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

    public async Task<KeyPage> ReadAsync(Func<KeyReader, Task<KeyPage>> read)
    {
        long since = Stopwatch.GetTimestamp();
        await OpenAsync();
        TopicClient client = await _idleReaders.Reader.ReadAsync(stop);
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

    /// <param name="isLive">True to wait for new records; false to end at the log's current end.</param>
    /// <param name="interest">The key or the tag of all records that <paramref name="select"/> wants; null if there is none.</param>
    public async IAsyncEnumerable<T> ScanAsync<T>(
        long from, bool isLive, RecordSelector<T> select, byte[]? interest = null,
        [EnumeratorCancellation] CancellationToken cancel = default)
        where T : class
    {
        while (true)
        {
            long end = await EndAsync();
            if (isLive && from > end) throw TopicClient.OutOfRange(Name, from);
            using LiveReader.Listener? live = isLive ? _live!.Join(interest, end) : null;
            await foreach (T item in ScanAloneAsync(from, live?.From ?? end, select, cancel)) yield return item;
            if (live is null) yield break;
            while (await live.NextAsync(cancel) is { } fetched)
            {
                (List<T> items, from) = TopicClient.Select(fetched with { From = Math.Max(from, fetched.From) }, long.MaxValue, select);
                foreach (T item in items) yield return item;
            }

            from = Math.Max(from, live.DroppedAt!.Value);
        }
    }

    /// <summary>The offset of the earliest of the last matches; 0 if there are fewer. Reads backwards, in windows that double.</summary>
    public async Task<long> FindLastAsync(int count, RecordSelector<StoredEvent> select, CancellationToken cancel)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(stop, cancel);
        using TopicClient client = NewClient(ended.Token);
        for (long end = await EndAsync(), width = count; end > 0; end -= width, width *= 2)
        {
            List<long> last = await client.ScanAsync(Math.Max(0, end - width), end, select)
                .Where(stored => stored.Payload is not null).Select(stored => stored.Place.Offset).TakeLast(count).ToListAsync(cancel);
            count -= last.Count;
            if (count == 0) return last[0];
        }

        return 0;
    }

    /// <summary>Unhealthy if writes have just failed, or if a read fails. A read by key needs a majority of the replicas.</summary>
    public async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancel)
    {
        try
        {
            if (dialer.Health.WhyWritesFail(Name) is { } problem) return new(PersistenceHealthStatus.Unhealthy, problem);

            // Checks share a pending read, or they would fill the readers' queue during an outage.
            if (_probe.IsCompleted) _probe = EndAsync();
            await _probe.WaitAsync(HealthTimeout, cancel);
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

    private async Task ConnectAsync(long since)
    {
        ClientHealth health = dialer.Health;
        using TopicClient client = NewClient(stop);
        TopicInfo topic = await client.RetryAsync(() => setup.CreateOrCheckAsync(client.Cluster, settings.Replicas), since);
        (_maxMessageBytes, _live) = (topic.MaxMessageBytes!.Value, new LiveReader(NewClient, stop));
        for (int i = 0; i < Readers; i++) _idleReaders.Writer.TryWrite(NewSharedClient());
        for (int i = 0; i < Writers; i++)
            _ = Task.Run(new BatchWriter(NewSharedClient(), topic, settings.Timeout, _writes.Reader, health).RunAsync, stop);
    }

    /// <summary>Opens a connection of its own, if there is anything to read.</summary>
    private async IAsyncEnumerable<T> ScanAloneAsync<T>(
        long from, long end, RecordSelector<T> select, [EnumeratorCancellation] CancellationToken cancel)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(stop, cancel);
        using TopicClient client = NewClient(ended.Token);
        await foreach (T item in client.ScanAsync(from, end, select)) yield return item;
    }

    private TopicClient NewClient(CancellationToken cancel) => new(dialer, Name, settings.Timeout, cancel);

    private TopicClient NewSharedClient()
    {
        TopicClient client = NewClient(stop);
        stop.Register(client.Dispose);
        return client;
    }
}
