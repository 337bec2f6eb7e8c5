using System.Net;
using System.Net.Sockets;
using Chronik.Gateway;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Chronik.Storage.Testing;

namespace Chronik.Testing;

/// <summary>One node of a test. Keeps its disk, its port and its list of requests when it is killed and started again.</summary>
internal sealed class TestNode(int id, ChronikBrokerOptions options, TestCertificates? certificates, TestClock clock, AnswerFaults faults)
{
    private MemoryDisk _disk = new();
    private volatile ChronikHost? _host;
    private IPEndPoint? _endpoint;
    private Uri? _registry;

    public int Id => id;

    public RequestLog Requests { get; } = new();

    public bool IsRunning => _host is not null;

    public ChronikHost? RunningHost => _host;

    public ChronikHost Host => _host ?? throw new InvalidOperationException($"Node {id} does not run.");

    /// <summary>The address for clients. Known after the first start.</summary>
    public IPEndPoint Endpoint => _endpoint!;

    /// <summary>Known after the first start.</summary>
    public string RegistryUrl => _registry?.GetLeftPart(UriPartial.Authority)
        ?? throw new InvalidOperationException($"There is no schema registry: set {nameof(options.SchemaRegistry)} in the options.");

    public bool Leads(string topic, int partition) =>
        _host?.Node?.Find(new TopicPartition(topic, partition)) is { View.IsLeader: true };

    /// <summary>Starts the node. <see cref="ReadyAsync"/> completes when it serves clients.</summary>
    /// <exception cref="ChronikStartException">The node cannot start. The message says what to change.</exception>
    public async Task StartAsync(params IEnumerable<(string Key, string Value)> settings)
    {
        int port = _endpoint?.Port ?? options.Port;
        string registry = options.SchemaRegistry ? $"127.0.0.1:{_registry?.Port ?? 0}" : "";
        ChronikOptions loaded = options.Load(id, port, [.. certificates?.Settings ?? [], ("chronik.registry", registry), .. settings]);
        TextWriter log = options.Log is { } line ? new LogWriter(line) : TextWriter.Null;
        HostParts parts = new() { Disk = _disk, Time = clock, HasMetrics = false, Users = options.Users, Answered = LogAndDecideAnswer };
        try
        {
            ChronikHost host = await ChronikHost.StartAsync(loaded, log, parts).ConfigureAwait(false);
            _endpoint = host.KafkaEndpoints[0];
            _registry = host.RegistryAddress;
            _host = host;
        }
        catch (ChronikStartException e) when (port != 0 && e.InnerException is SocketException or IOException)
        {
            throw new ChronikStartException(
                $"Port {port} is not available: leave {nameof(ChronikBrokerOptions.Port)} at 0 to take a free one, or stop the program "
                + $"that listens there. ({e.Message})", e);
        }
    }

    /// <summary>Completes when the node serves clients, and knows the users.</summary>
    /// <exception cref="ChronikStartException">The node cannot start. The message says what to change.</exception>
    /// <exception cref="TimeoutException">That takes too long.</exception>
    public async Task ReadyAsync(TimeSpan timeout)
    {
        long began = TimeProvider.System.GetTimestamp();
        await Host.Ready.WaitAsync(timeout).ConfigureAwait(false);
        while (options.Users.Count > 0 && Host.Node!.Metadata.Security.Credentials.Count == 0)
        {
            if (TimeProvider.System.GetElapsedTime(began) > timeout) throw new TimeoutException($"node {id} does not know its users");
            await Task.Delay(5).ConfigureAwait(false);
        }
    }

    /// <summary>Kills the node. As after the kill of a process, its disk keeps all written data.</summary>
    public async Task LoseAsync()
    {
        if (_host is null) return;
        _disk = _disk.Kill();
        await StopAsync().ConfigureAwait(false);
    }

    /// <summary>Stops the node without transferring its leaderships.</summary>
    public async Task StopAsync()
    {
        if (_host is not { } host) return;
        await host.AbandonAsync().ConfigureAwait(false);
        _host = null;
    }

    /// <summary>Lets each write to the disk take some time.</summary>
    public void SlowDisk(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        _disk.SyncTime = time;
    }

    /// <summary>Refuses every write to the disk, until the node is lost and brought back.</summary>
    public void FailDisk() => _disk.Fault = (_, _, path) => new IOException($"{path}: the disk fails, as the test wants it");

    /// <summary>Cuts or restores the network to another node, but only on this node's side.</summary>
    public void SetLink(TestNode other, bool isBroken)
    {
        string address = $"127.0.0.1:{other.Host.AkkaPort}";
        if (isBroken) Host.BrokenLinks.Break(address);
        else Host.BrokenLinks.Mend(address);
    }

    /// <summary>Tells the node that its clock was set ahead.</summary>
    public void OnClockAdvanced() => _host?.OnClockAdvanced();

    /// <summary>Creates a topic. Completes when its partitions have leaders.</summary>
    public async Task CreateTopicAsync(
        string name, int partitions, IReadOnlyCollection<(string Key, string Value)> settings, TimeSpan timeout)
    {
        NewTopic topic = new()
        {
            Name = name,
            PartitionCount = partitions,
            Configs = [.. settings.Select(setting => KeyValuePair.Create(setting.Key, (string?)setting.Value))],
        };
        bool isNew = !Host.Node!.Metadata.Topics.ContainsKey(name);
        await MetadataChanges.RetryAsync(CreateAsync, timeout).ConfigureAwait(false);

        async Task CreateAsync(bool isRepetition)
        {
            ItemResult result = (await Host.Node!.SubmitAsync(new CreateTopics([topic]), timeout).ConfigureAwait(false))[0];
            bool wasCreatedEarlier = isNew && isRepetition && result.Error == KafkaError.TopicAlreadyExists;
            if (result.Error != KafkaError.None && !wasCreatedEarlier)
                throw new InvalidOperationException($"The topic {name} was not created: {result.Error}. {result.Message}".TrimEnd());
        }
    }

    /// <summary>Adds the request to <see cref="Requests"/>. Returns false if the test wants its answer dropped.</summary>
    private bool LogAndDecideAnswer(AnsweredRequest request)
    {
        bool isDropped = faults.ShouldDrop(request);
        Requests.Add(request, isDropped);
        return !isDropped;
    }
}
