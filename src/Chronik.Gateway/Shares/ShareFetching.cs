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
/// Finds records for a member of a share group. Asks the leaders of partitions with unfinished records, a few at first, until the answer is
/// full. If there is nothing, waits for the first partition that has something. Disposing it ends the wait.
/// </summary>
internal sealed class ShareFetching : IDisposable
{
    private const sbyte ExactMode = 1;
    private const int FirstQuestions = 4;

    private readonly GatewayServices _services;
    private readonly ShareFetchRequest _body;
    private readonly Request _request;
    private readonly ShareSession _session;
    private readonly ShareTerms _terms;
    private readonly Func<PartitionId, ShareFetchResponse.PartitionData> _answerFor;
    private readonly Channel<ShareNews> _news = Channel.CreateUnbounded<ShareNews>(new UnboundedChannelOptions { SingleReader = true });
    private readonly List<ShareReader> _readers = [];
    private readonly List<(PartitionId At, Partition Partition, KafkaOffset End)> _finished = [];
    private int _bytesLeft;
    private int _recordsLeft;
    private int _new;
    private bool _mustAnswer;
    private volatile bool _isTimeUp;

    /// <param name="answerFor">Returns a partition's part of the answer, and adds it if necessary.</param>
    public ShareFetching(
        GatewayServices services, ShareFetchRequest body, Request request, ShareSession session, ShareTerms terms,
        Func<PartitionId, ShareFetchResponse.PartitionData> answerFor)
    {
        _services = services;
        _body = body;
        _request = request;
        _session = session;
        _terms = terms;
        _answerFor = answerFor;
        _bytesLeft = request.Connection.Quota.LimitFetch(request, Math.Min(body.MaxBytes, services.Limits.MaxFetchBytes));
        _recordsLeft = body.MaxRecords;
    }

    private bool HasRoom => _recordsLeft > 0 && _bytesLeft > 0;

    /// <summary>Ends the wait.</summary>
    public void Dispose() => _news.Writer.TryComplete();

    public async Task RunAsync(SharePartitions partitions)
    {
        Queue<PartitionId> unasked = new(_session.Partitions);
        TimeSpan wait = TimeSpan.FromMilliseconds(_body.MinBytes <= 0 ? 0 : Math.Max(0, _body.MaxWaitMs));
        await using ITimer timer = _services.Time.CreateTimer(_ => EndWait(), null, wait, Timeout.InfiniteTimeSpan);
        try
        {
            // Even without patience, each partition that is asked answers once.
            for (int most = FirstQuestions; unasked.Count > 0 && HasRoom; most *= 2)
            {
                while (_new < most && unasked.TryDequeue(out PartitionId at)) Ask(partitions, at);
                while (_new > 0)
                    if (!await TakeNewsAsync().ConfigureAwait(false)) return;
            }

            if (_mustAnswer || _isTimeUp) return;
            foreach ((PartitionId at, Partition partition, KafkaOffset end) in _finished) ReaderOf(at, partition).Watch(end);
            while (!_mustAnswer && !_isTimeUp)
                if (!await TakeNewsAsync().ConfigureAwait(false)) return;
        }
        finally
        {
            foreach (ShareReader reader in _readers) reader.Withdraw();
        }
    }

    /// <summary>Asks a partition's leader, unless the group has finished all its records.</summary>
    private void Ask(SharePartitions partitions, PartitionId at)
    {
        (Partition? partition, KafkaError error) = partitions.Find(at);
        if (partition is null)
        {
            Refuse(at, error);
            return;
        }

        PartitionView view = partition.View;
        if (view.Shares.Find(_session.GroupId)?.CountOpen(view.LogStartOffset, view.HighWatermark) == 0)
        {
            _finished.Add((at, partition, view.HighWatermark));
            return;
        }

        ShareReader reader = ReaderOf(at, partition);
        reader.IsNew = true;
        _new++;
        reader.Ask(_terms);
    }

    private ShareReader ReaderOf(PartitionId at, Partition partition)
    {
        _readers.Add(new ShareReader(at, partition, _session, _news.Writer));
        return _readers[^1];
    }

    /// <summary>Waits for news, and takes all that have come. False when the fetch has ended.</summary>
    private async Task<bool> TakeNewsAsync()
    {
        if (!await _news.Reader.WaitToReadAsync().ConfigureAwait(false)) return false;
        while (_news.Reader.TryRead(out ShareNews news)) await TakeAsync(news).ConfigureAwait(false);
        return true;
    }

    private void EndWait()
    {
        _isTimeUp = true;
        _news.Writer.TryWrite(default); // Wakes the loop.
    }

    private async Task TakeAsync(ShareNews news)
    {
        if (news.Reader is not { } reader) return;
        if (reader.IsNew) _new--;
        reader.IsNew = false;
        if (reader.Watches) reader.Ask(_terms);
        else if (news.Error != KafkaError.None) Refuse(reader.At, news.Error);
        else if (news.From is { } from && reader.Waits)
        {
            if (HasRoom) await ReadAsync(reader, from).ConfigureAwait(false);
            else reader.Withdraw();
        }
    }

    private async Task ReadAsync(ShareReader reader, KafkaOffset from)
    {
        try
        {
            // This may wait for the disk, which the connection's thread must not do.
            FoundBatches records = await Task.Run(() => FoundBatches.ReadAsync(
                _services.Node.RemoteReader, reader.Partition, from, _bytesLeft, _recordsLeft, _terms.ReadsCommitted))
                .ConfigureAwait(false);
            if (!_request.Connection.Quota.MaySend(_request, records.Length))
            {
                (_bytesLeft, _mustAnswer) = (0, true); // The client asks again after its pause.
                reader.Withdraw();
                return;
            }

            IReadOnlyList<ShareRange>? taken =
                await reader.AcquireAsync(records.Found, _recordsLeft, _body.ShareAcquireMode == ExactMode).ConfigureAwait(false);
            if (taken is null) Refuse(reader.At, KafkaError.NotLeaderOrFollower);
            else if (taken.Count == 0) reader.Ask(_terms); // These batches had no records for members.
            else Add(reader, records, taken);
        }
        catch (StorageException e)
        {
            Log.HandlerFailed(_services.Log, e, _request.Api, _request.Version);
            Refuse(reader.At, KafkaError.KafkaStorageError);
            reader.Withdraw();
        }
    }

    private void Add(ShareReader reader, FoundBatches records, IReadOnlyList<ShareRange> taken)
    {
        _mustAnswer = true;
        ReadOnlyMemory<byte> batches = records.Of(taken);
        _bytesLeft -= batches.Length;
        ShareFetchResponse.PartitionData data = _answerFor(reader.At);
        data.Records = new MemoryRecords(batches);
        foreach (ShareRange range in taken)
        {
            _recordsLeft -= (int)(range.Next - range.First);
            data.AcquiredRecords.Add(
                new() { FirstOffset = range.First.Value, LastOffset = range.Next.Value - 1, DeliveryCount = range.Deliveries });
        }

        _session.MoveToEnd(reader.At);
    }

    private void Refuse(PartitionId at, KafkaError error)
    {
        _mustAnswer = true;
        _answerFor(at).ErrorCode = (short)error;
    }
}
