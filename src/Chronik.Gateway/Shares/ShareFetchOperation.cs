using System.Threading.Channels;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Shares;

/// <summary>
/// One ShareFetch: acquires records for a member of a share group (KIP-932). Disposing it ends the wait.
/// </summary>
/// <remarks>
/// For each partition, the leader offers the first available record, the fetch reads batches from there, and the leader locks them for the
/// member. The fetch starts with a few partitions, and doubles their number in each round until the response is full. If no partition has
/// available records, it waits up to MaxWaitMs for the first that has some.
/// </remarks>
internal sealed class ShareFetchOperation : IDisposable
{
    private const sbyte RecordLimitMode = 1; // share.acquire.mode = record_limit
    private const int FirstRoundPartitions = 4;

    private readonly GatewayServices _services;
    private readonly ShareFetchRequest _body;
    private readonly Request _request;
    private readonly ShareSession _session;
    private readonly ShareTerms _config;
    private readonly Func<PartitionId, ShareFetchResponse.PartitionData> _responseFor;
    private readonly Channel<ShareOffer> _offers = Channel.CreateUnbounded<ShareOffer>(new UnboundedChannelOptions { SingleReader = true });
    private readonly List<ShareReader> _readers = [];
    private readonly List<CaughtUpPartition> _caughtUp = [];
    private int _bytesLeft;
    private int _recordsLeft;
    private int _pendingFirstOffers; // Readers without a first answer. RequestOffer counts up, HandleOfferAsync down.
    private bool _mustAnswer; // The response has records, an error or a quota's pause, so the fetch must not wait for more.
    private volatile bool _isTimedOut;

    /// <param name="responseFor">Returns a partition's part of the response, and adds it if necessary.</param>
    public ShareFetchOperation(
        GatewayServices services, ShareFetchRequest body, Request request, ShareSession session, ShareTerms config,
        Func<PartitionId, ShareFetchResponse.PartitionData> responseFor)
    {
        _services = services;
        _body = body;
        _request = request;
        _session = session;
        _config = config;
        _responseFor = responseFor;
        _bytesLeft = request.Connection.Quota.LimitFetch(request, Math.Min(body.MaxBytes, services.Limits.MaxFetchBytes));
        _recordsLeft = body.MaxRecords;
    }

    private bool HasRoom => _recordsLeft > 0 && _bytesLeft > 0;

    /// <summary>Ends the wait.</summary>
    public void Dispose() => _offers.Writer.TryComplete();

    public async Task RunAsync(SharePartitions partitions)
    {
        Queue<PartitionId> remaining = new(_session.Partitions);
        TimeSpan maxWait = TimeSpan.FromMilliseconds(_body.MinBytes <= 0 ? 0 : Math.Max(0, _body.MaxWaitMs));
        await using ITimer timer = _services.Time.CreateTimer(_ => EndWait(), null, maxWait, Timeout.InfiniteTimeSpan);
        try
        {
            // Even with MaxWaitMs = 0, the fetch waits for the first offer of each partition in the round.
            for (int roundSize = FirstRoundPartitions; remaining.Count > 0 && HasRoom; roundSize *= 2)
            {
                while (_pendingFirstOffers < roundSize && remaining.TryDequeue(out PartitionId partitionId))
                    RequestOffer(partitions, partitionId);
                while (_pendingFirstOffers > 0)
                    if (!await HandleOffersAsync().ConfigureAwait(false)) return;
            }

            if (_mustAnswer || _isTimedOut) return;
            foreach ((PartitionId partitionId, Partition partition, KafkaOffset end) in _caughtUp)
                CreateReader(partitionId, partition).WatchLog(end);
            while (!_mustAnswer && !_isTimedOut)
                if (!await HandleOffersAsync().ConfigureAwait(false)) return;
        }
        finally
        {
            foreach (ShareReader reader in _readers) reader.Withdraw();
        }
    }

    /// <summary>
    /// Requests an offer. If all records of the partition are acknowledged or archived, adds the partition to <c>_caughtUp</c> instead.
    /// </summary>
    private void RequestOffer(SharePartitions partitions, PartitionId partitionId)
    {
        (Partition? partition, KafkaError error) = partitions.Find(partitionId);
        if (partition is null)
        {
            Refuse(partitionId, error);
            return;
        }

        PartitionView view = partition.View;
        if (view.Shares.Find(_session.GroupId)?.CountOpen(view.LogStartOffset, view.HighWatermark) == 0)
        {
            _caughtUp.Add(new CaughtUpPartition(partitionId, partition, view.HighWatermark));
            return;
        }

        ShareReader reader = CreateReader(partitionId, partition);
        reader.AwaitsFirstOffer = true;
        _pendingFirstOffers++;
        reader.RequestOffer(_config);
    }

    private ShareReader CreateReader(PartitionId partitionId, Partition partition)
    {
        _readers.Add(new ShareReader(partitionId, partition, _session, _offers.Writer));
        return _readers[^1];
    }

    /// <summary>Waits for an offer, and handles all that have arrived. False when the fetch has ended.</summary>
    private async Task<bool> HandleOffersAsync()
    {
        if (!await _offers.Reader.WaitToReadAsync().ConfigureAwait(false)) return false;
        while (_offers.Reader.TryRead(out ShareOffer offer)) await HandleOfferAsync(offer).ConfigureAwait(false);
        return true;
    }

    private void EndWait()
    {
        _isTimedOut = true;
        _offers.Writer.TryWrite(default); // Wakes the loop.
    }

    private async Task HandleOfferAsync(ShareOffer offer)
    {
        if (offer.Reader is not { } reader) return; // The empty offer from EndWait.
        if (reader.AwaitsFirstOffer) _pendingFirstOffers--;
        reader.AwaitsFirstOffer = false;
        if (reader.IsWatchingLog)
        {
            reader.RequestOffer(_config); // New records have arrived.
            return;
        }

        if (offer.Error != KafkaError.None)
        {
            Refuse(reader.PartitionId, offer.Error);
            return;
        }

        // Nothing to read if the leader has no available record yet, or if the reader no longer wants an offer.
        if (offer.From is not { } from || !reader.HasRequestedOffer) return;
        if (HasRoom) await ReadAsync(reader, from).ConfigureAwait(false);
        else reader.Withdraw();
    }

    private async Task ReadAsync(ShareReader reader, KafkaOffset from)
    {
        try
        {
            // This may wait for the disk, which the connection's thread must not do.
            FoundBatches records = await Task.Run(() => FoundBatches.ReadAsync(
                _services.Node.RemoteReader, reader.Partition, from, _bytesLeft, _recordsLeft, _config.ReadsCommitted))
                .ConfigureAwait(false);
            if (!_request.Connection.Quota.TryChargeFetch(_request, records.Length))
            {
                _bytesLeft = 0;
                _mustAnswer = true; // The client asks again after its pause.
                reader.Withdraw();
                return;
            }

            bool isRecordLimit = _body.ShareAcquireMode == RecordLimitMode;
            IReadOnlyList<ShareRange>? acquired =
                await reader.AcquireAsync(records.Found, _recordsLeft, isRecordLimit).ConfigureAwait(false);
            if (acquired is null) Refuse(reader.PartitionId, KafkaError.NotLeaderOrFollower);
            else if (acquired.Count == 0) reader.RequestOffer(_config); // These batches had no records for members.
            else AddToResponse(reader, records, acquired);
        }
        catch (StorageException e)
        {
            Log.HandlerFailed(_services.Log, e, _request.Api, _request.Version);
            Refuse(reader.PartitionId, KafkaError.KafkaStorageError);
            reader.Withdraw();
        }
    }

    private void AddToResponse(ShareReader reader, FoundBatches records, IReadOnlyList<ShareRange> acquired)
    {
        _mustAnswer = true;
        ReadOnlyMemory<byte> batches = records.Slice(acquired);
        _bytesLeft -= batches.Length;
        ShareFetchResponse.PartitionData data = _responseFor(reader.PartitionId);
        data.Records = new MemoryRecords(batches);
        foreach (ShareRange range in acquired)
        {
            _recordsLeft -= (int)(range.Next - range.First);
            data.AcquiredRecords.Add(
                new() { FirstOffset = range.First.Value, LastOffset = range.Next.Value - 1, DeliveryCount = range.Deliveries });
        }

        _session.MoveToEnd(reader.PartitionId);
    }

    private void Refuse(PartitionId partitionId, KafkaError error)
    {
        _mustAnswer = true;
        _responseFor(partitionId).ErrorCode = (short)error;
    }

    /// <summary>A partition in which the group has finished all records before <paramref name="End"/>.</summary>
    private readonly record struct CaughtUpPartition(PartitionId PartitionId, Partition Partition, KafkaOffset End);
}
