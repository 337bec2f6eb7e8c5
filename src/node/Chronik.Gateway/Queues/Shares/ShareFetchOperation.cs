using System.Runtime.CompilerServices;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Network;
using Chronik.Gateway.Queues;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Shares;

/// <summary>One ShareFetch: acquires records for a member of a share group (KIP-932). Once disposed, it acquires nothing more.</summary>
/// <remarks>
/// A partition's leader offers its first free record, the fetch reserves memory and reads batches from there, and only then does the leader
/// lock them for the member. The fetch first tries the partitions that no other fetch is using, until its response is full or memory is
/// short. If it has got nothing, it waits for its turn at any partition (<see cref="ShareDispatcher"/>).
/// </remarks>
/// <param name="responseFor">Returns a partition's part of the response, and adds it if necessary.</param>
internal sealed class ShareFetchOperation(
    GatewayServices services, ShareFetchRequest body, Request request, ShareSession session, ShareTerms config,
    Func<PartitionId, ShareFetchResponse.PartitionData> responseFor) : ILongPoll, IDisposable
{
    private const sbyte RecordLimitMode = 1; // share.acquire.mode = record_limit

    /// <summary>How long a fetch with MaxWaitMs = 0 waits for its turn. A fetch before it may be waiting for the object store.</summary>
    private const int TurnWaitMs = 500;

    private readonly long _beganAt = services.Time.GetTimestamp();
    private readonly List<PartitionId> _served = [];
    private readonly FetchMemory _memory = new(request.AnswerMemory);
    private int _bytesLeft = request.Connection.Quota.LimitFetch(request, Math.Min(body.MaxBytes, services.Limits.FetchMemoryBytes));
    private int _recordsLeft = body.MaxRecords;
    private bool _mustAnswer; // The response has records, an error or a quota's pause, so the fetch must not wait for more.
    private bool _isDisposed;
    private WaitingFetch? _wait;

    /// <summary>The deliveries of this fetch count once it is marked as sent.</summary>
    public PendingResponse Response { get; } = new();

    private bool IsDisposed => Volatile.Read(ref _isDisposed);

    private bool HasRoom => _recordsLeft > 0 && _bytesLeft > 0 && !IsDisposed;

    private bool WantsNewRecords => body.MinBytes > 0 && body.MaxWaitMs > 0;

    private TimeSpan TimeLeft =>
        TimeSpan.FromMilliseconds(WantsNewRecords ? body.MaxWaitMs : TurnWaitMs) - services.Time.GetElapsedTime(_beganAt);

    public void Dispose()
    {
        Interlocked.Exchange(ref _isDisposed, true);
        StopPolling();
    }

    public void StopPolling() => Volatile.Read(ref _wait)?.End();

    public async Task RunAsync(SharePartitions partitions)
    {
        if (!HasRoom)
        {
            if (WantsNewRecords) await WaitAsync(NewWait()).ConfigureAwait(false); // Otherwise the client would ask again at once.
            return;
        }

        ShareDispatcher dispatcher = services.ShareDispatchers.Enter(session.GroupId);
        try
        {
            dispatcher.Configure(config);
            List<Partition> led = await TakeFreeRecordsAsync(dispatcher, partitions).ConfigureAwait(false);
            if (!_mustAnswer && !WantsNewRecords) RefreshAcknowledged(dispatcher, partitions);
            while (!_mustAnswer && !IsDisposed && TimeLeft > TimeSpan.Zero)
            {
                WaitingFetch wait = NewWait();
                dispatcher.Add(wait, led, WantsNewRecords);
                ShareOffer? offer = await WaitAsync(wait).ConfigureAwait(false);
                dispatcher.Remove(wait);
                if (offer is null) break;
                await TakeAsync(dispatcher, offer.Value).ConfigureAwait(false);
                _memory.Trim();
            }

            foreach (PartitionId partitionId in _served) session.MoveToEnd(partitionId);
        }
        finally
        {
            services.ShareDispatchers.Leave(dispatcher);
        }
    }

    /// <summary>Returns the partitions that it has looked at.</summary>
    private async ValueTask<List<Partition>> TakeFreeRecordsAsync(ShareDispatcher dispatcher, SharePartitions partitions)
    {
        List<Partition> led = [];
        WaitingFetch wait = NewWait();
        foreach (PartitionId partitionId in session.Partitions)
        {
            (Partition? partition, KafkaError error) = partitions.Find(partitionId);
            if (partition is null)
            {
                Refuse(partitionId, error);
                continue;
            }

            led.Add(partition);
            if (!dispatcher.TryAsk(partition, wait, _beganAt)) continue;
            if (await ResultOf(wait) is { } offer) await TakeAsync(dispatcher, offer).ConfigureAwait(false);
            _memory.Trim();
            bool isLate = _served.Count > 0 && TimeLeft <= TimeSpan.Zero; // Slow reads must not use up the locks that the fetch has.
            if (!HasRoom || isLate) break;
            wait = NewWait();
        }

        return led;
    }

    /// <summary>The request's own acknowledgements may free records, which the leader has not offered yet.</summary>
    private void RefreshAcknowledged(ShareDispatcher dispatcher, SharePartitions partitions)
    {
        foreach (ShareFetchRequest.FetchTopic topic in body.Topics)
        {
            foreach (ShareFetchRequest.FetchPartition named in topic.Partitions)
            {
                if (named.AcknowledgementBatches.Count == 0) continue;
                (Partition? partition, _) = partitions.Find(new PartitionId(new TopicId(topic.TopicId), named.PartitionIndex));
                if (partition is not null) dispatcher.Refresh(partition);
            }
        }
    }

    /// <summary>This and <see cref="Dispose"/> each write before they read, so at least one of them ends the wait.</summary>
    private WaitingFetch NewWait()
    {
        WaitingFetch wait = new(session);
        Interlocked.Exchange(ref _wait, wait);
        if (IsDisposed) wait.End();
        return wait;
    }

    private async ValueTask<ShareOffer?> WaitAsync(WaitingFetch wait)
    {
        TimeSpan left = TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(TimeLeft.TotalMilliseconds)));
        using ITimer timer = services.Time.CreateTimer(static wait => ((WaitingFetch)wait!).End(), wait, left, Timeout.InfiniteTimeSpan);
        return await ResultOf(wait);
    }

    /// <summary>Always continues on the thread pool: a read may wait for the disk, which the connection's thread must not do.</summary>
    private static ConfiguredTaskAwaitable<ShareOffer?> ResultOf(WaitingFetch wait) =>
        wait.Result.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    private async ValueTask TakeAsync(ShareDispatcher dispatcher, ShareOffer offer)
    {
        ShareReader reader = offer.Reader;
        if (offer.Error != KafkaError.None)
        {
            Refuse(reader.Partition.Id, offer.Error);
            return;
        }

        FoundBatches? batches = null;
        try
        {
            batches = await ReadAsync(offer).ConfigureAwait(false);
        }
        finally
        {
            if (batches is null) dispatcher.Decline(reader); // Also after an exception: the whole group waits for this offer.
        }

        if (batches is null) return;
        bool isExact = body.ShareAcquireMode == RecordLimitMode;
        IReadOnlyList<ShareRange>? acquired =
            await dispatcher.AcquireAsync(reader, session.Member, Response, batches.Found, _recordsLeft, isExact).ConfigureAwait(false);
        if (acquired is null) Refuse(reader.Partition.Id, KafkaError.NotLeaderOrFollower);
        else if (acquired.Count > 0) AddToResponse(offer, batches, acquired);
    }

    /// <summary>Null if the fetch cannot use the offer.</summary>
    private async ValueTask<FoundBatches?> ReadAsync(ShareOffer offer)
    {
        ShareReader reader = offer.Reader;

        // The size is known only once the records are acquired. So a client gets them unless it is above its quota already.
        if (!request.Connection.Quota.TryChargeFetch(request, bytes: 0)) return AnswerWithoutMore();
        try
        {
            do
            {
                _memory.Retry();
                FoundBatches batches = await reader.Batches.ReadAsync(
                    services.Node.RemoteReader, _memory, offer.From, _bytesLeft, _recordsLeft, reader.Terms.ReadsCommitted, offer.Wanted)
                    .ConfigureAwait(false);
                if (batches.Found.Count > 0 || !_memory.IsShort) return IsDisposed ? null : batches;
            }
            while (_served.Count == 0 && await WaitForMemoryAsync().ConfigureAwait(false));
            return AnswerWithoutMore();
        }
        catch (StorageException e)
        {
            Log.HandlerFailed(services.Log, e, request.Api, request.Version);
            Refuse(reader.Partition.Id, KafkaError.KafkaStorageError);
            return null;
        }
    }

    /// <summary>The fetch keeps the leader's offer meanwhile. The next fetch would need the same memory for it.</summary>
    private async Task<bool> WaitForMemoryAsync()
    {
        services.Metrics.CountThrottle("memory");
        Task<bool> turn = _memory.WaitAsync();
        using ITimer timer = services.Time.CreateTimer(
            static lease => ((MemoryLease)lease!).CancelWait(), request.AnswerMemory, FetchMemory.LongestWait, Timeout.InfiniteTimeSpan);
        return await turn.ConfigureAwait(false);
    }

    private FoundBatches? AnswerWithoutMore()
    {
        _bytesLeft = 0;
        _mustAnswer = true;
        return null;
    }

    private void AddToResponse(ShareOffer offer, FoundBatches batches, IReadOnlyList<ShareRange> acquired)
    {
        ShareReader reader = offer.Reader;
        _mustAnswer = true;
        session.TrackAcquired(reader.Partition);
        ReadOnlyMemory<byte> records = batches.Cut(acquired);
        reader.Batches.DropUsedUp(acquired, offer.Wanted);
        request.Connection.Quota.ChargeFetch(request, records.Length);
        reader.Partition.Traffic.CountSent(records.Length);
        _bytesLeft -= records.Length;
        _memory.KeptBytes += records.Length;
        ShareFetchResponse.PartitionData data = responseFor(reader.Partition.Id);
        data.Records = new MemoryRecords(records);
        foreach (ShareRange range in acquired)
        {
            _recordsLeft -= (int)(range.Next - range.First);
            data.AcquiredRecords.Add(
                new() { FirstOffset = range.First.Value, LastOffset = range.Next.Value - 1, DeliveryCount = range.Deliveries });
        }

        _served.Add(reader.Partition.Id);
    }

    private void Refuse(PartitionId partitionId, KafkaError error)
    {
        _mustAnswer = true;
        responseFor(partitionId).ErrorCode = (short)error;
    }
}
