using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>
/// Asks one cluster's leaders about partitions of many topics, with one request for each leader. It retries nothing: an error is noted in
/// its <see cref="PartitionCopy"/>, which later calls then leave out. Calls must not overlap; their callbacks may run side by side.
/// </summary>
internal sealed class LeaderRequests(KafkaCluster cluster, string place, Func<ImportRoute, PartitionLeader> leaderOf) : IDisposable
{
    private const short ImportVersion = 0;
    private const sbyte ReadCommitted = 1;
    private const int StoredWaitMaxMs = 10_000;

    private readonly ConnectionPool _connections = new(cluster.OpenAsync);
    private long _pausedMs;

    /// <summary>How long quotas may pause the fetches in all, before <see cref="IsOverQuota"/> is true; null for no limit.</summary>
    public TimeSpan? PauseMax { get; set; }

    public bool IsOverQuota => TimeSpan.FromMilliseconds(Interlocked.Read(ref _pausedMs)) > PauseMax;

    /// <summary>
    /// The wait of a fetch for records that exist. They may be only in an object store, and Kafka 3.6 and 3.7 cancel such a read when the
    /// wait is over.
    /// </summary>
    public int StoredWaitMs => Math.Min(StoredWaitMaxMs, cluster.TimeoutMs / 2);

    public static LeaderRequests ToSource(ImportClusters clusters) => new(clusters.Source, "the source", route => route.Source);

    public static LeaderRequests ToTarget(ImportClusters clusters) => new(clusters.Target, "this cluster", route => route.Target);

    public void Dispose() => _connections.Dispose();

    /// <inheritdoc cref="PartitionOffsets.ListAsync" path="/param"/>
    public Task ListOffsetsAsync(
        IEnumerable<PartitionCopy> copies, long timestamp, Action<PartitionCopy, long> take, bool isCommitted = false) =>
        AskAsync(copies, async (leader, led) =>
        {
            Dictionary<TopicPartition, PartitionCopy> asked = led.ToDictionary(copy => copy.Name);
            IEnumerable<ListedOffset> listed =
                await PartitionOffsets.AskLeaderAsync(leader, asked.Keys, timestamp, isCommitted, name => EpochOf(asked[name]));
            foreach (ListedOffset one in listed)
                if (Succeeds(asked[one.Name], one.ErrorCode)) take(asked[one.Name], one.Offset);
        });

    /// <summary>Fetches committed batches. A leader fills its answer in the order of the copies.</summary>
    /// <param name="take">Gets bytes that are valid until the next call. A throttled answer names no partition.</param>
    public Task FetchAsync(
        IEnumerable<PartitionCopy> copies, Func<PartitionCopy, (long Offset, int Bytes)> wanted, int answerBytes, int waitMs,
        Action<PartitionCopy, FetchResponse.PartitionData> take) => AskAsync(copies, async (leader, led) =>
        {
            FetchRequest request = new() { MaxWaitMs = waitMs, MinBytes = 1, MaxBytes = answerBytes, IsolationLevel = ReadCommitted };
            Dictionary<Guid, string> names = [];
            foreach (PartitionCopy copy in led)
            {
                (string topic, int partition) = copy.Name;
                Guid id = leaderOf(copy.Route).TopicId;
                names[id] = topic;
                if (request.Topics.LastOrDefault()?.Topic != topic) request.Topics.Add(new() { Topic = topic, TopicId = id });
                (long offset, int bytes) = wanted(copy);
                request.Topics[^1].Partitions.Add(
                    new() { Partition = partition, FetchOffset = offset, PartitionMaxBytes = bytes, CurrentLeaderEpoch = EpochOf(copy) });
            }

            FetchResponse answer = await Fetcher.SendAsync(leader, request);
            Interlocked.Add(ref _pausedMs, answer.ThrottleTimeMs);
            foreach (PartitionCopy copy in led) Succeeds(copy, answer.ErrorCode);
            Dictionary<TopicPartition, PartitionCopy> asked = led.ToDictionary(copy => copy.Name);
            foreach (FetchResponse.FetchableTopicResponse topic in answer.Responses)
            {
                foreach (FetchResponse.PartitionData data in topic.Partitions)
                {
                    PartitionCopy copy = asked[new(topic.Topic.Length > 0 ? topic.Topic : names[topic.TopicId], data.PartitionIndex)];
                    if (Succeeds(copy, data.ErrorCode)) take(copy, data);
                }
            }
        });

    /// <summary>Appends to the copies. An empty append changes nothing, and only asks where a copy begins and ends.</summary>
    /// <param name="isFollowed">True to tell the leaders that an importer keeps these copies current.</param>
    public Task ImportAsync(
        IEnumerable<PartitionCopy> copies, Func<PartitionCopy, CopyAppend> appendOf,
        Action<PartitionCopy, ImportResponse.ImportResult> take, bool isFollowed = false) => AskAsync(copies, async (leader, led) =>
        {
            ImportRequest request = new();
            foreach (PartitionCopy copy in led)
            {
                CopyAppend append = appendOf(copy);
                request.Partitions.Add(new()
                {
                    Topic = copy.Name.Topic,
                    Partition = copy.Name.Partition,
                    Source = copy.Route.SourceId,
                    EndOffset = copy.End,
                    LogStartOffset = append.Start,
                    Batches = append.Batches.IsEmpty ? null : new MemoryRecords(append.Batches),
                    IsFollowed = isFollowed,
                });
            }

            ImportResponse answer = await leader.AskAsync(request, ImportVersion);
            foreach ((PartitionCopy copy, ImportResponse.ImportResult result) in led.Zip(answer.Partitions))
                if (Succeeds(copy, result.ErrorCode, result.ErrorMessage)) take(copy, result);
        });

    /// <summary>A leader of another epoch refuses the request. So no change of leadership, which may truncate a log, is missed.</summary>
    private int EpochOf(PartitionCopy copy) => leaderOf(copy.Route).Epoch;

    private bool Succeeds(PartitionCopy copy, short code, string? message = null)
    {
        if (code == 0) return true;
        KafkaError error = Refusal.OfLeader(code);
        if (error == KafkaError.ClusterAuthorizationFailed) message = "an import needs the permission Alter on the cluster";
        string problem = Refusal.Of(place, error, message).Message;

        // After OffsetOutOfRange, the next check finds out what has changed.
        if (error.IsRetriable() || error is KafkaError.OffsetOutOfRange or KafkaError.UnknownServerError) copy.Fail(problem);
        else copy.Stop(problem);
        return false;
    }

    private Task AskAsync(IEnumerable<PartitionCopy> copies, Func<ClientConnection, PartitionCopy[], Task> ask) => Task.WhenAll(
        copies.Where(copy => copy.IsHealthy).GroupBy(copy => leaderOf(copy.Route).Broker).Select(led => AskAsync(led.Key, [.. led], ask)));

    private async Task AskAsync(int broker, PartitionCopy[] led, Func<ClientConnection, PartitionCopy[], Task> ask)
    {
        ClientConnection? connection = null;
        try
        {
            if (broker < 0) throw new ClientException("a partition has no leader");
            connection = await _connections.BorrowAsync(cluster.AddressOf(broker));
            await ask(connection, led);
            if (IsOverQuota) _connections.Close(connection); // The broker would let the next request on it wait, too.
            else _connections.Return(connection);
        }
        catch (Exception e) when (e is ConnectionLostException or ClientException) // A broker that dies also breaks TLS and logins.
        {
            if (connection is not null) _connections.Close(connection);
            foreach (PartitionCopy copy in led)
            {
                if (e is MissingApiException) copy.Stop($"{place}: {e.Message}");
                else copy.Fail($"{place}: {e.Message}");
            }
        }
    }
}
