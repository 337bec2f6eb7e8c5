using System.Diagnostics;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Journal;

/// <summary>The connections of one reader or writer of a topic. One call at a time.</summary>
/// <remarks>
/// A client that has recovered from a failure tells the shared dialer which broker gave it the metadata: a failover. The journal's other
/// clients follow to that broker, so that they need not wait for the lost one too.
/// </remarks>
internal sealed class TopicClient : IDisposable
{
    public const int Partition = 0; // A journal's topics have one partition.

    private const int RequestsPerTimeout = 4; // A request gets this fraction of the timeout, to leave time for other brokers.
    private const int FetchBytes = 256 << 10;

    private readonly JournalDialer _dialer;
    private readonly string _topic;
    private readonly TimeSpan _timeout;
    private readonly Fetcher _fetcher;
    private MetadataResponse.MetadataResponseTopic? _metadata;
    private Failover? _knownFailover;

    public TopicClient(JournalDialer dialer, string topic, TimeSpan timeout, CancellationToken stop)
    {
        _dialer = dialer;
        _topic = topic;
        _timeout = timeout;
        Cluster = new KafkaCluster(dialer, timeout / RequestsPerTimeout, stop);
        Keys = new KeyReader(Cluster, topic);
        _fetcher = new Fetcher(Cluster, topic)
        {
            PartitionBytes = FetchBytes,
            MaxWaitMs = Cluster.TimeoutMs / 2, // So that an empty answer arrives in time.
            WantedEnd = FetchEnd.Real, // A query learns its end from a read by key, and fetches until it is there.
        };
    }

    public KafkaCluster Cluster { get; }

    public KeyReader Keys { get; private set; }

    /// <summary>Retries after temporary problems, each time with the metadata of another broker.</summary>
    /// <param name="since">The Stopwatch timestamp at which the timeout starts; null for now.</param>
    /// <exception cref="ChronikJournalException">The problem is permanent, or lasts too long.</exception>
    public Task<T> RetryAsync<T>(Func<Task<T>> attempt, long? since = null) =>
        RetryAsync(attempt, new RetryTimeout(_timeout, since ?? Stopwatch.GetTimestamp()));

    private async Task<T> RetryAsync<T>(Func<Task<T>> attempt, RetryTimeout retries)
    {
        int losses = 0;
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                if (isRetry) await ChangeBrokerAsync();
                else if (_dialer.LastFailover is { } failover && failover != _knownFailover) await FollowFailoverAsync(failover);
                long started = Stopwatch.GetTimestamp();
                T result = await attempt();
                // KeyReader retries by itself. An attempt that took longer than one request may take can hide such a retry.
                bool mayHaveChangedBroker = Stopwatch.GetElapsedTime(started) > _timeout / RequestsPerTimeout;
                if (isRetry || mayHaveChangedBroker) await ShareFailoverAsync();
                return result;
            }
            catch (ClientException e) when (!e.IsRetriable())
            {
                throw new ChronikJournalException(e.Message);
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException)
            {
                if (e is ConnectionLostException lost) Cluster.DropConnection(lost);
                losses = e is ConnectionLostException ? losses + 1 : 0;
                if (_dialer.IsStopping) throw new ChronikJournalException($"{_topic}: the application is stopping.");
                if (!retries.AllowsRetry()) throw TimeoutError(e.Message);
            }

            await Task.Delay(RetryTimeout.BackoffAfter(losses), Cluster.Stop);
        }
    }

    public ChronikJournalException TimeoutError(string problem) =>
        new($"{_topic}: the journal has given up after {_timeout.TotalSeconds} s (its option Timeout): {problem}") { IsTimeout = true };

    public async ValueTask<(int Leader, TopicId Topic)> LocateAsync()
    {
        _metadata ??= await Cluster.TopicAsync(_topic, withId: true);
        int leader = _metadata.Partitions[Partition].LeaderId;
        return leader >= 0 ? (leader, new(_metadata.TopicId)) : throw Refusal.Of(_topic, KafkaError.LeaderNotAvailable);
    }

    /// <summary>The leader answers as soon as it has records. They are valid until the next call.</summary>
    /// <exception cref="ChronikJournalException">The topic lacks the offset, is a new one, or cannot be read.</exception>
    public async Task<FetchedPartition> FetchAsync(long offset)
    {
        // The timeout begins with the first failure, because a quota may delay an answer for longer.
        FetchedPartition answer = await RetryAsync(() => _fetcher.FetchAsync(Partition, offset), new RetryTimeout(_timeout));
        if (answer.RestartAt is not { } start) return answer;
        if (start <= offset) throw OutOfRange(_topic, offset);
        throw new ChronikJournalException(
            $"{_topic}: the offset {offset} cannot be read: the records before {start} were deleted. "
            + "To query the remaining events, start at Offset.NoOffset().")
        {
            TopicStart = start,
        };
    }

    public static ChronikJournalException OutOfRange(string topic, long offset) =>
        new(Refusal.Of(topic, KafkaError.OffsetOutOfRange, $"the offset {offset} cannot be read").Message);

    /// <summary>Returns the wanted records before an offset, and the offset to fetch next.</summary>
    public static (List<T> Items, long Next) Select<T>(FetchedPartition fetched, long end, RecordSelector<T> select)
    {
        List<T> items = [];
        long next = fetched.Read((in _, in record) =>
        {
            if (record.Offset.Value >= end) return false;
            if (select(record) is { } item) items.Add(item);
            return true;
        });
        return (items, next);
    }

    public void Dispose() => Cluster.Dispose();

    /// <summary>Forgets the leader, and takes the next metadata from another broker.</summary>
    /// <param name="keptAddress">If the current broker has this address, the client stays with it.</param>
    private async Task ChangeBrokerAsync(string? keptAddress = null)
    {
        _metadata = null;
        Keys = new KeyReader(Cluster, _topic);
        ClientConnection current = await Cluster.AnyBrokerAsync();
        if (current.Address != keptAddress) Cluster.ChangeBroker();
    }

    private Task FollowFailoverAsync(Failover failover)
    {
        _knownFailover = failover;
        return ChangeBrokerAsync(failover.Address);
    }

    // The attempt has just read the metadata, so that connection is open.
    private async Task ShareFailoverAsync()
    {
        ClientConnection connection = await Cluster.AnyBrokerAsync();
        _knownFailover = new Failover(connection.Address);
        _dialer.LastFailover = _knownFailover;
    }
}
