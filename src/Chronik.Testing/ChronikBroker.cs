using Chronik.Server;
using Chronik.Server.Configuration;

namespace Chronik.Testing;

/// <summary>
/// A Kafka broker in the process of a test. Stores everything in memory, and has a port of its own for any Kafka client. Thread-safe.
/// </summary>
/// <remarks>
/// Dispose of your clients before the broker. A Kafka client that has lost its broker keeps looking for it, and takes long to end.
/// </remarks>
public sealed class ChronikBroker : IAsyncDisposable
{
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(30);

    private readonly TestNode _node;
    private readonly TestCertificates? _certificates;
    private readonly TestClock _clock;
    private readonly AnswerFaults _faults;
    private volatile bool _isDisposed;

    private ChronikBroker(TestNode node, TestCertificates? certificates, TestClock clock, AnswerFaults faults)
    {
        _faults = faults;
        _node = node;
        _certificates = certificates;
        _clock = clock;
        BootstrapServers = node.Endpoint.ToString();
    }

    /// <summary>The address for Kafka clients (bootstrap.servers), as HOST:PORT.</summary>
    public string BootstrapServers { get; }

    /// <summary>The address of the schema registry (schema.registry.url).</summary>
    /// <exception cref="InvalidOperationException"><see cref="ChronikBrokerOptions.SchemaRegistry"/> is not set.</exception>
    public string SchemaRegistryUrl => _node.RegistryUrl;

    /// <summary>The certificate of the authority that clients must trust (ssl.ca.pem), as PEM.</summary>
    /// <exception cref="InvalidOperationException">The broker was started without <see cref="ChronikBrokerOptions.Tls"/>.</exception>
    public string CaPem => TestCertificates.Require(_certificates).AuthorityPem;

    /// <summary>
    /// The requests of clients in the order of their answers, at most the last 10,000. Write them to the output of a test to see why it
    /// failed.
    /// </summary>
    public IReadOnlyList<BrokerRequest> Requests => _node.Requests.All;

    internal ChronikHost Host => _node.Host;

    /// <summary>Starts a broker. The task completes when the broker serves clients.</summary>
    /// <param name="configure">Changes the options of the broker.</param>
    /// <exception cref="ChronikStartException">The broker cannot start. The message says what to change.</exception>
    public static async Task<ChronikBroker> StartAsync(Action<ChronikBrokerOptions>? configure = null)
    {
        ChronikBrokerOptions options = new();
        configure?.Invoke(options);
        TestClock clock = new();
        AnswerFaults faults = new();
        TestCertificates? certificates = options.Tls ? new TestCertificates() : null;
        TestNode node = new(1, options, certificates, clock, faults);
        try
        {
            await node.StartAsync().ConfigureAwait(false);
            await node.ReadyAsync(OperationTimeout).ConfigureAwait(false);
            return new ChronikBroker(node, certificates, clock, faults);
        }
        catch
        {
            await node.StopAsync().ConfigureAwait(false);
            certificates?.Dispose();
            throw;
        }
    }

    /// <summary>Creates a certificate for a client, which the broker accepts.</summary>
    /// <param name="name">The name of the client. With the name erin, the client is the user <c>User:CN=erin</c>.</param>
    /// <exception cref="InvalidOperationException">The broker was started without <see cref="ChronikBrokerOptions.Tls"/>.</exception>
    public ClientCertificate CreateClientCertificate(string name) => TestCertificates.IssueToClient(_certificates, name);

    /// <summary>Creates a topic. Clients can use it as soon as the task completes.</summary>
    /// <param name="name">The name of the topic.</param>
    /// <param name="partitions">The number of partitions.</param>
    /// <param name="settings">Kafka's settings for the topic, such as ("cleanup.policy", "compact").</param>
    /// <exception cref="InvalidOperationException">The topic exists already, or a value is wrong. The message says why.</exception>
    public Task CreateTopicAsync(string name, int partitions = 1, params IReadOnlyCollection<(string Key, string Value)> settings)
    {
        if (_isDisposed) throw DisposedError();
        return _node.CreateTopicAsync(name, partitions, settings, OperationTimeout);
    }

    /// <summary>Changes settings of a group, which need not exist yet. Its other settings stay.</summary>
    /// <param name="group">The name of the group.</param>
    /// <param name="settings">The settings, such as ("share.auto.offset.reset", "earliest").</param>
    /// <exception cref="InvalidOperationException">A key or a value is wrong. The message says why.</exception>
    public Task ConfigureGroupAsync(string group, params IReadOnlyCollection<(string Key, string Value)> settings)
    {
        if (_isDisposed) throw DisposedError();
        return GroupSettings.ChangeAsync([_node], group, settings, OperationTimeout);
    }

    /// <summary>Writes a record with acks=all, and waits for the answer.</summary>
    /// <param name="topic">An existing topic.</param>
    /// <param name="key">The record's key; null for none.</param>
    /// <param name="value">The record's value.</param>
    /// <param name="partition">The partition to write to.</param>
    /// <returns>The record's offset.</returns>
    /// <exception cref="InvalidOperationException">The broker has refused the record. The message says why.</exception>
    /// <exception cref="ObjectDisposedException">The broker was disposed of before it answered.</exception>
    public async Task<long> ProduceAsync(string topic, string? key, string value, int partition = 0)
    {
        if (_isDisposed) throw DisposedError();
        try
        {
            return await Sender.SendAsync(_node, topic, partition, key, value).ConfigureAwait(false);
        }
        catch (Exception e) when (_isDisposed && e is IOException or InvalidOperationException)
        {
            throw DisposedError(e);
        }
    }

    /// <summary>Reads a topic from its start, as a consumer with read_committed does. Changes no group's offsets.</summary>
    /// <param name="topic">The name of the topic.</param>
    /// <param name="atLeast">If above 0, the call waits until the topic exists and has this many records.</param>
    /// <param name="timeout">How long the call may take; null for 30 seconds.</param>
    /// <returns>All records, even if there are more than <paramref name="atLeast"/>, ordered by partition and then by offset.</returns>
    /// <exception cref="TimeoutException">The records have not come in time. The message says how many have.</exception>
    /// <exception cref="InvalidOperationException">The topic does not exist, or cannot be read. The message says why.</exception>
    public async Task<IReadOnlyList<BrokerRecord>> ReadAsync(string topic, int atLeast = 0, TimeSpan? timeout = null)
    {
        try
        {
            return await new TopicReader([_node], topic, atLeast).ReadAsync(timeout).ConfigureAwait(false);
        }
        catch (InvalidOperationException e) when (_isDisposed)
        {
            throw DisposedError(e);
        }
    }

    /// <summary>
    /// Sets the broker's clock ahead. Everything that is due by then happens within moments: the broker deletes records that exceed their
    /// retention, aborts transactions that time out, and removes group members whose session times out. Clients stay in real time. So
    /// members that are still running join their group again, and records keep the time of their producer, unless the topic has
    /// message.timestamp.type=LogAppendTime.
    /// </summary>
    /// <param name="time">How far to set the clock ahead.</param>
    public void AdvanceTime(TimeSpan time)
    {
        _clock.Advance(time);
        _node.OnClockAdvanced();
    }

    /// <summary>
    /// Drops the answer to the next request of an API. The broker carries out the request, but closes the connection instead of answering.
    /// </summary>
    /// <param name="api">The name of the API as in <see cref="BrokerRequest.Api"/>, such as Produce or OffsetCommit.</param>
    public void DropNextAnswer(string api) => _faults.DropNext(api);

    /// <summary>Slows down the broker's disk.</summary>
    /// <param name="time">How long each write takes; zero for the normal speed.</param>
    public void SlowDisk(TimeSpan time) => _node.SlowDisk(time);

    /// <summary>Makes the broker's disk fail. From now on, the broker cannot store anything, and answers clients with errors.</summary>
    public void FailDisk() => _node.FailDisk();

    /// <summary>Stops the broker, and deletes its data. Dispose of your Kafka clients first.</summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        await _node.StopAsync().ConfigureAwait(false);
        _certificates?.Dispose();
    }

    private static ObjectDisposedException DisposedError(Exception? cause = null) => new(
        "The broker has been disposed of: await every send, and dispose of your Kafka clients, before the broker.", cause);
}
