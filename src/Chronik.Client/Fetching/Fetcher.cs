using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>
/// Fetches the records of a topic, for all readers (docs/decisions/client.md). Each leader has its own pending request, so an idle,
/// throttled or lost one does not delay the others. The caller keeps the positions: the next offset of each partition.
/// Calls must not overlap.
/// </summary>
/// <param name="patience">How long a partition may fail before the caller is told; null for the cluster's timeout.</param>
internal sealed class Fetcher(KafkaCluster cluster, string topic, TimeSpan? patience = null)
{
    public const int NoEpoch = -1;

    private const short VersionWithIds = 13;

    public static readonly RequestVersions Versions = new(5, 11); // Version 5 is the first that tells where a log starts.
    private static readonly TimeSpan MaxCallTime = TimeSpan.FromMilliseconds(600);

    private readonly TopicLeaders _leaders = new(cluster, topic, patience ?? TimeSpan.FromMilliseconds(cluster.TimeoutMs));
    private readonly List<PendingFetch> _pending = []; // Oldest first, so that no leader's answer is passed over for long.
    private readonly Dictionary<int, long> _lastServedAt = []; // By partition: the value of _servedCount when it last got records.
    private long _servedCount; // Counts how often any partition has got records.

    /// <summary>The most bytes for one partition. The first batch of an answer may be larger.</summary>
    public int PartitionBytes { get; set; } = 1 << 20;

    public int AnswerBytes { get; init; } = 1 << 20;

    /// <summary>How long a leader waits for new records.</summary>
    public int MaxWaitMs { get; init; } = 500;

    /// <summary>False also reads open transactions, but then no batch counts as aborted.</summary>
    public bool ReadsCommitted { get; init; } = true;

    public FetchEnd WantedEnd { get; init; } = FetchEnd.Shown;

    /// <summary>
    /// By partition: the leader epoch of the batch before the position. With it, a leader notices that its log lacks that batch, although
    /// the offset is valid (KIP-595). See <see cref="FetchedPartition.EpochEnd"/>.
    /// </summary>
    public IReadOnlyDictionary<int, int>? LastEpochs { get; init; }

    /// <inheritdoc cref="TopicLeaders.TopicId"/>
    public Guid TopicId => _leaders.TopicId;

    /// <summary>Rises within seconds when partitions are added; 0 before the first fetch.</summary>
    public int PartitionCount => _leaders.PartitionCount;

    /// <summary>
    /// Returns the next answer of any leader. Returns nothing after a moment without one, so the caller can do other work.
    /// </summary>
    /// <param name="positions">The next offset, by partition. Answers for other offsets are dropped.</param>
    /// <exception cref="PartitionsUnavailableException">Some partitions have failed for too long.</exception>
    /// <exception cref="TopicRecreatedException">The positions belong to a deleted topic.</exception>
    /// <exception cref="ClientException">A broker refuses, or none answers.</exception>
    public async Task<IReadOnlyList<FetchedPartition>> FetchAsync(IReadOnlyDictionary<int, long> positions)
    {
        await AskIdleLeadersAsync(positions);
        if (positions.Count == 0) return []; // Pending answers stay for the next call.
        Task answered = _pending.Count > 0 ? Task.WhenAny(_pending.Select(one => one.Answer)) : Task.Delay(MaxCallTime);
        Deadline waitEnd = Deadline.Earlier(_leaders.NextRefresh, Deadline.In(MaxCallTime));
        await answered.WaitAsync(waitEnd.Left, cluster.Stop).Quietly();
        cluster.Stop.ThrowIfCancellationRequested();
        if (_pending.Find(one => one.Answer.IsCompleted) is not { } finished) return [];
        _pending.Remove(finished);
        try
        {
            (ClientConnection connection, FetchResponse response) = await finished.Answer;
            cluster.Pool.Return(connection);
            if (finished.TopicId != _leaders.TopicId) return []; // The topic's id has changed since the request was sent.
            Dictionary<int, long> stillWanted = finished.Positions.Intersect(positions).ToDictionary();
            return await ReadAsync(response, stillWanted);
        }
        catch (ConnectionLostException lost)
        {
            if (lost.Connection is { } connection) cluster.ChangeBroker(suspect: connection.Address);
            _leaders.OnFailure([.. finished.Positions.Keys.Where(positions.ContainsKey)], lost.Message);
            return [];
        }
    }

    /// <summary>Waits for the answer about one partition. It has no batch only at the partition's end.</summary>
    /// <inheritdoc cref="FetchAsync(IReadOnlyDictionary{int, long})" path="/exception"/>
    public async Task<FetchedPartition> FetchAsync(int partition, long offset)
    {
        Dictionary<int, long> position = new() { [partition] = offset };
        while (true)
            if (await FetchAsync(position) is [var answer]) return answer;
    }

    /// <summary>Sends one request, with topic ids if the broker knows them.</summary>
    public static Task<FetchResponse> SendAsync(ClientConnection leader, FetchRequest request, FetchEnd end = FetchEnd.Shown)
    {
        request.WantedEnd = (sbyte)end;
        bool hasIds = request.Topics.TrueForAll(one => one.TopicId != Guid.Empty);
        return leader.AskAsync(request, Versions with { Preferred = hasIds ? VersionWithIds : null });
    }

    // A leader fills its answer in the order of the request, so partitions that have just got records come last (KIP-74).
    private async ValueTask AskIdleLeadersAsync(IReadOnlyDictionary<int, long> positions)
    {
        foreach (IGrouping<int, int> led in await _leaders.GroupByLeaderAsync([.. positions.Keys]))
        {
            if (_pending.Exists(one => one.Leader == led.Key)) continue;
            FetchRequest request = RequestFor(led.OrderBy(partition => _lastServedAt.GetValueOrDefault(partition)), positions);
            Dictionary<int, long> asked = led.ToDictionary(partition => partition, partition => positions[partition]);
            _pending.Add(new PendingFetch(led.Key, _leaders.TopicId, asked, AskAsync(led.Key, request)));
        }
    }

    private FetchRequest RequestFor(IEnumerable<int> partitions, IReadOnlyDictionary<int, long> positions)
    {
        FetchRequest.FetchTopic asked = new() { Topic = topic, TopicId = _leaders.TopicId };
        foreach (int partition in partitions)
        {
            asked.Partitions.Add(new()
            {
                Partition = partition,
                FetchOffset = positions[partition],
                LastFetchedEpoch = LastEpochOf(partition),
                PartitionMaxBytes = PartitionBytes,
            });
        }

        sbyte isolation = ReadsCommitted ? (sbyte)1 : (sbyte)0;
        return new() { MaxWaitMs = MaxWaitMs, MinBytes = 1, MaxBytes = AnswerBytes, IsolationLevel = isolation, Topics = [asked] };
    }

    private async Task<(ClientConnection, FetchResponse)> AskAsync(int leader, FetchRequest request)
    {
        ClientConnection connection = await cluster.Pool.BorrowAsync(cluster.AddressOf(leader));
        try
        {
            return (connection, await SendAsync(connection, request, WantedEnd));
        }
        catch
        {
            cluster.Pool.Close(connection);
            throw;
        }
    }

    // The result may lack wanted partitions: a throttled answer, for example, names none (KIP-219).
    private async Task<List<FetchedPartition>> ReadAsync(FetchResponse response, Dictionary<int, long> wanted)
    {
        if (response.ErrorCode != 0) Fail([.. wanted.Keys], topic, response.ErrorCode);
        List<FetchedPartition> fetched = [];
        ILookup<short, FetchResponse.PartitionData> byError = response.Responses.SelectMany(one => one.Partitions)
            .Where(one => wanted.ContainsKey(one.PartitionIndex)).ToLookup(ErrorOf);
        foreach (IGrouping<short, FetchResponse.PartitionData> sameError in byError)
        {
            int[] partitions = [.. sameError.Select(one => one.PartitionIndex)];
            if (sameError.Key == 0) fetched.AddRange(sameError.Select(one => AcceptAnswer(one, wanted[one.PartitionIndex])));
            else if (sameError.Key == (short)KafkaError.OffsetOutOfRange) fetched.AddRange(await FindStartsAsync(partitions, wanted));
            else Fail(partitions, $"{topic}-{partitions[0]}", sameError.Key);
        }

        return fetched;
    }

    private int LastEpochOf(int partition) => LastEpochs?.GetValueOrDefault(partition, NoEpoch) ?? NoEpoch;

    // A replaced leader lacks the records of its successor, which proves no loss.
    private short ErrorOf(FetchResponse.PartitionData data)
    {
        if (data.ErrorCode != (short)KafkaError.OffsetOutOfRange) return data.ErrorCode;
        bool mayBeReplaced = _leaders.MayBeReplaced(data.PartitionIndex, LastEpochOf(data.PartitionIndex));
        return mayBeReplaced ? (short)KafkaError.NotLeaderOrFollower : data.ErrorCode;
    }

    private FetchedPartition AcceptAnswer(FetchResponse.PartitionData data, long from)
    {
        ReadOnlyMemory<byte> bytes = (data.Records as MemoryRecords)?.Memory ?? default;
        _leaders.OnSuccess(data.PartitionIndex);
        if (!bytes.IsEmpty) _lastServedAt[data.PartitionIndex] = ++_servedCount;
        return new(data.PartitionIndex, from, bytes)
        {
            Aborted = data.AbortedTransactions,
            StableEnd = data.LastStableOffset,
            EpochEnd = data.DivergingEpoch.Epoch == NoEpoch ? null : data.DivergingEpoch.EndOffset,
        };
    }

    // Kafka does not name the first offset of a partition in an OFFSET_OUT_OF_RANGE answer, so this asks for it.
    private async Task<IEnumerable<FetchedPartition>> FindStartsAsync(int[] partitions, Dictionary<int, long> wanted) =>
        (await PartitionOffsets.ListAsync(cluster, topic, partitions, PartitionOffsets.Start))
            .Select(start => new FetchedPartition(start.Key, wanted[start.Key], Bytes: default) { RestartAt = start.Value });

    private void Fail(int[] partitions, string subject, short error)
    {
        ClientException refusal = Refusal.Of(subject, Refusal.OfLeader(error));
        if (!refusal.IsRetriable()) throw refusal;
        _leaders.OnFailure(partitions, refusal.Message);
    }

    private sealed record PendingFetch(
        int Leader, Guid TopicId, Dictionary<int, long> Positions, Task<(ClientConnection, FetchResponse)> Answer);
}
