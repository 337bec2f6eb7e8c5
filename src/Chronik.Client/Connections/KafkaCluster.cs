using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>
/// The cluster that a client works with. Connects to each broker when it is first needed. Until a broker has answered once, a failure ends
/// the work. After that, failures are retried, also with other brokers.
/// </summary>
/// <param name="timeout">How long to wait for an answer, and how long to retry.</param>
internal sealed class KafkaCluster(IDialer dialer, TimeSpan timeout, CancellationToken stop) : IDisposable
{
    public const short MetadataVersionWithIds = 10;

    /// <summary>Before version 4, asking for a topic may create it. Before version 7, each leader epoch is -1.</summary>
    public static readonly RequestVersions MetadataVersions = new(4, 7);

    private static readonly RequestVersions CoordinatorVersions = new(0, 2);

    /// <summary>How long one broker may name no leader before another is asked. Most elections are shorter.</summary>
    public static readonly TimeSpan ElectionTime = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, ClientConnection> _connections = new();
    private readonly ConcurrentDictionary<int, string> _addresses = new();
    private ClientConnection? _anyBroker;
    private bool _hasAnswered;
    private string? _lastFailedAddress; // This address has just failed, so it is tried last.

    public CancellationToken Stop => stop;

    public ConnectionPool Pool => LazyInitializer.EnsureInitialized(ref field, () => new ConnectionPool(OpenAsync));

    /// <summary>A shorter time to wait for an answer, which leaves time to retry when a broker is silent.</summary>
    public TimeSpan? AnswerTimeout { get; init; }

    /// <summary>Whether failures are retried before any broker has answered: an application may start before its cluster.</summary>
    public bool RetriesFromStart { get; init; }

    /// <summary>Opens the connection of <see cref="AnyBrokerAsync"/>.</summary>
    public IDialer AnyBrokerDialer { get => field ?? dialer; init; }

    /// <summary>The time limit that requests name.</summary>
    public int TimeoutMs => (int)timeout.TotalMilliseconds;

    /// <summary>A time limit for retries.</summary>
    /// <param name="since">The Stopwatch timestamp at which the time starts; null to start it with the first failure.</param>
    public RetryTimeout NewRetryTimeout(long? since = null) => new(timeout, since);

    /// <summary>
    /// The connection for requests that any broker can answer. If there is none, tries the bootstrap addresses, then all known brokers.
    /// </summary>
    /// <exception cref="ConnectionLostException">No broker is reachable.</exception>
    /// <exception cref="ClientException">All brokers refuse this client, or those that are reachable refuse its login.</exception>
    public async Task<ClientConnection> AnyBrokerAsync()
    {
        if (_anyBroker is { IsClosed: false }) return _anyBroker;
        ChangeBroker();
        List<Exception> failures = [];
        foreach (string address in dialer.First.Concat(_addresses.Values).Distinct().OrderBy(address => address == _lastFailedAddress))
        {
            try
            {
                _anyBroker = await AnyBrokerDialer.OpenAsync(address, AnswerTimeout ?? timeout, stop);
                return _anyBroker;
            }
            catch (Exception e) when (e is ConnectionLostException or ClientException { IsMisuse: false })
            {
                failures.Add(e);
            }
        }

        // A login holds for the whole cluster. A bad certificate says nothing about a broker that is away.
        if (failures.Find(one => one is ClientException { IsWrongLogin: true }) is { } login) throw login;
        if (failures is [var first, ..] && failures.TrueForAll(one => one is ClientException)) throw first;
        string reasons = string.Join("; ", failures.Select(one => one.Message.TrimEnd('.')));
        throw new ConnectionLostException(null, $"no broker answers. {reasons}. {dialer.AdviceForFirst}");
    }

    /// <summary>Sends a request to any broker, and retries it. Only for requests that change nothing.</summary>
    public Task<TResponse> AskAnyAsync<TResponse>(IRequestMessage<TResponse> request, RequestVersions version)
        where TResponse : IResponseMessage =>
        RetryAsync(subject: string.Empty, async () => (await (await AnyBrokerAsync()).AskAsync(request, version), KafkaError.None));

    /// <exception cref="ConnectionLostException">The broker is not reachable.</exception>
    public Task<ClientConnection> BrokerAsync(int id) => ConnectAsync(AddressOf(id));

    /// <exception cref="ConnectionLostException">No metadata has named the broker.</exception>
    public string AddressOf(int id) =>
        _addresses.GetValueOrDefault(id) ?? throw new ConnectionLostException(null, $"broker {id} is not in the cluster at the moment");

    public async Task<IReadOnlyList<int>> BrokerIdsAsync() => [.. (await MetadataAsync([])).Brokers.Select(broker => broker.NodeId)];

    /// <summary>Asks any broker for metadata, and stores the brokers' addresses for <see cref="AddressOf"/>.</summary>
    /// <param name="topics">The names of the topics; null for all.</param>
    /// <param name="create">Whether the broker may create missing topics.</param>
    /// <param name="withIds">Whether to ask for the topics' ids, if the broker has any.</param>
    public async Task<MetadataResponse> MetadataAsync(IEnumerable<string>? topics, bool create = false, bool withIds = false)
    {
        MetadataRequest request = new()
        {
            Topics = topics?.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name }).ToList(),
            AllowAutoTopicCreation = create,
        };
        MetadataResponse answer = await AskAnyAsync(request, MetadataVersions with { Preferred = withIds ? MetadataVersionWithIds : null });
        foreach (MetadataResponse.MetadataResponseBroker broker in answer.Brokers)
            _addresses[broker.NodeId] = dialer.AddressOf(broker.NodeId, broker.Host, broker.Port);
        return answer;
    }

    /// <param name="used">Partitions that must have a leader; waits until they do.</param>
    /// <exception cref="ClientException">The topic does not exist, or a partition still has no leader.</exception>
    public Task<MetadataResponse.MetadataResponseTopic> TopicAsync(
        string name, IReadOnlyCollection<int>? used = null, bool withId = false) =>
        RetryAsync(name, async () =>
        {
            MetadataResponse.MetadataResponseTopic topic = (await MetadataAsync([name], withIds: withId)).Topics[0];
            if (topic.ErrorCode != 0) return (topic, (KafkaError)topic.ErrorCode);
            Dictionary<int, MetadataResponse.MetadataResponsePartition> all = topic.Partitions.ToDictionary(one => one.PartitionIndex);
            foreach (int number in used ?? [])
            {
                MetadataResponse.MetadataResponsePartition? partition = all.GetValueOrDefault(number);
                if (partition is { LeaderId: >= 0 }) continue;
                return (topic, partition is null or { ErrorCode: 0 } ? KafkaError.LeaderNotAvailable : (KafkaError)partition.ErrorCode);
            }

            return (topic, KafkaError.None);
        });

    /// <summary>The address of a group's coordinator.</summary>
    public Task<string> FindCoordinatorAsync(string group) => RetryAsync(group, async () =>
    {
        FindCoordinatorResponse found =
            await (await AnyBrokerAsync()).AskAsync(new FindCoordinatorRequest { Key = group }, CoordinatorVersions);
        return (found.ErrorCode == 0 ? dialer.AddressOf(found.NodeId, found.Host, found.Port) : "", (KafkaError)found.ErrorCode);
    });

    /// <exception cref="ConnectionLostException">The coordinator is not reachable.</exception>
    public async Task<ClientConnection> CoordinatorAsync(string group) => await ConnectAsync(await FindCoordinatorAsync(group));

    /// <summary>Sends a request to a group's coordinator, and retries it.</summary>
    /// <param name="errorOf">Finds the error in an answer.</param>
    public Task<TResponse> AskCoordinatorAsync<TResponse>(
        string group, IRequestMessage<TResponse> request, RequestVersions version, Func<TResponse, short> errorOf)
        where TResponse : IResponseMessage => RetryAsync(group, async () =>
        {
            TResponse answer = await (await CoordinatorAsync(group)).AskAsync(request, version);
            return (answer, (KafkaError)errorOf(answer));
        });

    /// <summary>Retries while the error is temporary, or the broker is not reachable.</summary>
    /// <param name="subject">The topic, partition or group, for error messages.</param>
    /// <param name="attempt">Returns an answer and its error.</param>
    /// <exception cref="ClientException">The error is permanent, or lasts too long.</exception>
    public async Task<T> RetryAsync<T>(string subject, Func<Task<(T Answer, KafkaError Error)>> attempt, Func<T, string?>? messageOf = null)
    {
        RetryTimeout retries = NewRetryTimeout();
        RetryTimeout sameBroker = new(ElectionTime);
        for (int losses = 0; ; await Task.Delay(RetryTimeout.BackoffAfter(losses), stop))
        {
            try
            {
                (T answer, KafkaError error) = await attempt();
                _hasAnswered = true;
                losses = 0;
                if (error == KafkaError.None) return answer;
                ClientException refusal = Refusal.Of(subject, error, messageOf?.Invoke(answer));
                if (!error.IsRetriable()) throw refusal;
                retries.ThrowIfExpired(refusal.Message); // Throws once the time for retries is over.
                if (error.MayComeFromOldMetadata() && !sameBroker.AllowsRetry())
                {
                    ChangeBroker();
                    sameBroker.Reset();
                }
            }
            catch (ConnectionLostException lost)
            {
                DropConnection(lost);
                if (!_hasAnswered && !RetriesFromStart) throw;
                retries.ThrowIfExpired(lost.Message);
                losses++;
            }
        }
    }

    /// <summary>Drops a lost connection. The next request opens a new one.</summary>
    public void DropConnection(ConnectionLostException lost)
    {
        if (lost.Connection is not { } connection) return;
        _connections.TryRemove(KeyValuePair.Create(connection.Address, connection));
        if (_anyBroker == connection || connection.IsShared) ChangeBroker(connection.Address);
        connection.Dispose();
    }

    /// <summary>
    /// Closes the connection of <see cref="AnyBrokerAsync"/>, so that the next metadata comes from another broker. A broker that is cut off
    /// from the others would never report a new leader.
    /// </summary>
    /// <param name="suspect">If given, the connection is closed only if it goes to this address.</param>
    public void ChangeBroker(string? suspect = null)
    {
        _lastFailedAddress = suspect ?? _anyBroker?.Address ?? _lastFailedAddress;
        if (_anyBroker is not { } current || current.Address != _lastFailedAddress) return;
        _anyBroker = null;
        current.Dispose();
    }

    /// <summary>Takes the next metadata from another broker than this one, which has failed as a leader.</summary>
    public void AvoidBroker(int id)
    {
        if (_addresses.TryGetValue(id, out string? address)) ChangeBroker(address);
    }

    public void Dispose()
    {
        _anyBroker?.Dispose();
        Pool.Dispose();
        foreach (ClientConnection connection in _connections.Values) connection.Dispose();
    }

    private async Task<ClientConnection> ConnectAsync(string address)
    {
        if (_connections.TryGetValue(address, out ClientConnection? existing) && !existing.IsClosed) return existing;
        ClientConnection opened = await OpenAsync(address);
        _connections[address] = opened;
        return opened;
    }

    /// <summary>Opens a connection that the caller owns. Thread-safe.</summary>
    public async Task<ClientConnection> OpenAsync(string address)
    {
        try
        {
            return await dialer.OpenAsync(address, AnswerTimeout ?? timeout, stop);
        }
        catch (ConnectionLostException e)
        {
            throw WithAdvice(e);
        }
    }

    /// <summary>Adds what the user can do about a broker that the cluster names, and that is not reachable.</summary>
    public ConnectionLostException WithAdvice(ConnectionLostException lost) => new(null, $"{lost.Message}. {dialer.AdviceForNamed}");
}
