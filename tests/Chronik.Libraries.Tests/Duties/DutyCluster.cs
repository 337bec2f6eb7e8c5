using Chronik.Cli;
using Chronik.Testing;
using Confluent.Kafka;

namespace Chronik.Hosting.Tests;

/// <summary>A cluster with TLS, short logins and ACLs, for <see cref="DutyTests"/>. Confluent.Kafka prepares its topics.</summary>
public abstract class DutyCluster : IAsyncLifetime
{
    public const string Password = "secret";
    public const int LoginMs = 6000;
    public const int LockMs = 3000;

    protected static readonly string[] Users = ["admin", .. Enum.GetNames<Reader>()];

    protected static readonly Dictionary<string, string> Settings = new()
    {
        ["connections.max.reauth.ms"] = $"{LoginMs}",
        ["allow.everyone.if.no.acl.found"] = "true",
        ["auto.create.topics.enable"] = "false",
        ["group.share.min.record.lock.duration.ms"] = $"{LockMs}",
        ["transaction.state.log.num.partitions"] = "1",
    };

    private IAdminClient? _admin;

    public string Servers { get; protected set; } = "";

    public string CaPem { get; protected set; } = "";

    public IAdminClient Admin => _admin ??= new AdminClientBuilder(Secured(new AdminClientConfig())).SetLogHandler((_, _) => { }).Build();

    /// <summary>The replicas of a topic that survives <see cref="LoseLeaderAsync"/>.</summary>
    public abstract int[] Replicas { get; }

    protected DirectoryInfo Folder { get; } = Directory.CreateTempSubdirectory("duties-");

    /// <summary>Accepts that Apache Kafka keeps no dead letters, and returns the queue's connection.</summary>
    public static RemoteChronikOptions WithoutLetters(ChronikQueueOptions queue)
    {
        queue.GroupSettings["errors.deadletterqueue.topic.name"] = "";
        return queue.Connection;
    }

    public abstract Task InitializeAsync();

    public virtual Task DisposeAsync()
    {
        _admin?.Dispose();
        Folder.Delete(recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>Kills the leader of the first partition, and starts it again after some work.</summary>
    public abstract Task LoseLeaderAsync(string topic, Func<Task> meanwhile);

    /// <summary>One broker leads all partitions.</summary>
    public async Task CreateAsync(string topic, int partitions = 1, int[]? replicas = null, Dictionary<string, string>? settings = null)
    {
        Dictionary<int, List<int>> places = Enumerable.Range(0, partitions).ToDictionary(one => one, _ => (replicas ?? [1]).ToList());
        await Admin.CreateTopicsAsync(
            [new() { Name = topic, NumPartitions = partitions, ReplicasAssignments = places, Configs = settings }]);
        await RunAsync($"group config {topic}-{Reader.Queue} share.auto.offset.reset=earliest share.isolation.level=read_committed");
    }

    public IProducer<string, string> NewProducer(ProducerConfig? config = null) =>
        new ProducerBuilder<string, string>(Secured(config ?? new() { EnableIdempotence = true })).SetLogHandler((_, _) => { }).Build();

    /// <summary>Writes a batch for each value.</summary>
    public async Task WriteAsync(string topic, int partition, IEnumerable<string> values, ProducerConfig? config = null)
    {
        using IProducer<string, string> producer = NewProducer(config);
        foreach (string value in values) await producer.ProduceAsync(new TopicPartition(topic, partition), new() { Value = value });
    }

    public void LogIn(RemoteChronikOptions options, string user = "admin") =>
        (options.User, options.Password, options.Tls, options.CaPem) = (user, Password, true, CaPem);

    /// <summary>Runs a command of chronik. Its failure becomes an exception.</summary>
    public async Task RunAsync(string command, RemoteChronikOptions? login = null, Stream? output = null, CancellationToken stop = default)
    {
        if (login is null) LogIn(login = new());
        string file = Path.Combine(Folder.FullName, $"{Guid.NewGuid()}.properties");
        await File.WriteAllTextAsync(file, $"""
            security.protocol=SASL_SSL
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
              username="{login.User}" password="{login.Password}";
            ssl.truststore.certificates={login.CaPem!.ReplaceLineEndings("\\n")}
            """, stop);
        using StringWriter errors = new();
        using Terminal terminal = new(Stream.Null, output ?? Stream.Null, TextWriter.Synchronized(errors));
        if (await CommandTree.RunAsync([.. command.Split(' '), "-b", Servers, "--command-config", file], terminal, stop) != 0)
            throw new InvalidOperationException($"{command}: {errors}");
    }

    private ClientConfig Secured(ClientConfig config)
    {
        (config.BootstrapServers, config.SecurityProtocol, config.SslCaPem) = (Servers, SecurityProtocol.SaslSsl, CaPem);
        (config.SaslMechanism, config.SaslUsername, config.SaslPassword) = (SaslMechanism.ScramSha512, "admin", Password);
        return config;
    }
}

public sealed class ChronikDutyCluster : DutyCluster
{
    private ChronikCluster _cluster = null!;

    public override int[] Replicas => [2, 1, 3];

    public override async Task InitializeAsync()
    {
        _cluster = await ChronikCluster.StartAsync(configure: options =>
        {
            options.Tls = true;
            options.SuperUsers.Add("admin");
            options.Settings["chronik.balancer.enabled"] = "false"; // It would move the partitions that the tests place.
            foreach (string user in Users) options.Users[user] = Password;
            foreach ((string key, string value) in Settings) options.Settings[$"chronik.broker.{key}"] = value;
        });
        (Servers, CaPem) = (_cluster.BootstrapServers, _cluster.CaPem);
    }

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    public override async Task LoseLeaderAsync(string topic, Func<Task> meanwhile)
    {
        int leader = await _cluster.LeaderOfAsync(topic);
        await _cluster.LoseNodeAsync(leader);
        await meanwhile();
        await _cluster.BringBackAsync(leader);
    }
}
