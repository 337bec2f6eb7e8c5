using System.Text;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Security;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Api;

/// <summary>One broker for a collection of tests of the console. Each test has topics and groups of its own.</summary>
[CollectionDefinition(nameof(ConsoleBroker))]
public sealed class ConsoleBroker : IAsyncLifetime, ICollectionFixture<ConsoleBroker>
{
    private const string Anonymous = "ANONYMOUS";

    private TestCluster? _cluster;
    private LoginHost? _secured;

    internal ChronikHost Host => _cluster![1];

    internal ApiClient Api { get; private set; } = null!;

    /// <summary>A Kafka client with the permissions of a user.</summary>
    internal static KafkaCluster Connect(ChronikHost host, string user = Anonymous) =>
        host.Console!.Api.Connect(new Security.Client(Principal.OfUser(user), "127.0.0.1"), Eventually.Timeout, CancellationToken.None);

    internal static NewRecord Record(
        string? key, string? value, long? timestamp = null, params (string Name, string Value)[] headers) => new(
        key is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(key),
        value is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(value),
        [.. headers.Select(one => KeyValuePair.Create(one.Name, (byte[]?)Encoding.UTF8.GetBytes(one.Value)))], timestamp);

    /// <summary>Writes records to a partition, in one batch if they fit.</summary>
    internal static async Task WriteAsync(ChronikHost host, string topic, int partition, params IEnumerable<NewRecord> records)
    {
        using KafkaCluster kafka = Connect(host);
        Producer producer = await Producer.OpenAsync(kafka, await kafka.TopicAsync(topic, [partition]), CompressionType.None);
        foreach (NewRecord record in records) await producer.AddAsync(record, partition);
        await producer.FlushAsync();
    }

    /// <summary>Commits an offset in partition 0, for a group without members.</summary>
    internal static async Task CommitAsync(ChronikHost host, string group, string topic, long offset, string user = Anonymous)
    {
        using KafkaCluster kafka = Connect(host, user);
        await new GroupReset(group, IsShared: false, [new ResetRow(topic, 0, null, offset)]).ApplyAsync(kafka);
    }

    /// <summary>A second broker, with logins and ACLs. Its super user logs in as admin:first. It starts when a test first asks.</summary>
    internal async Task<LoginHost> SecuredAsync()
    {
        if (_secured is not null) return _secured;
        using SecretFile password = new("first");
        return _secured = await LoginHost.StartAsync(
            ("chronik.admin-password-file", password.Name), ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"),
            ("chronik.broker.delegation.token.secret.key", "key-of-tokens"));
    }

    internal Task CreateAsync(string topic, int partitions = 1, params (string Key, string Value)[] settings) =>
        TestCluster.CreateTopicAsync(
        Host.Node!, topic, partitions, 1, [.. settings.Select(one => KeyValuePair.Create(one.Key, (string?)one.Value))]);

    internal Task WriteAsync(string topic, params IEnumerable<NewRecord> records) => WriteAsync(Host, topic, 0, records);

    internal Task CommitAsync(string group, string topic, long offset) => CommitAsync(Host, group, topic, offset);

    /// <summary>Sends a member's request to the coordinator of its group.</summary>
    internal async Task<TResponse> AskAsync<TResponse>(
        string group, IRequestMessage<TResponse> request, short version, Func<TResponse, short> errorOf)
        where TResponse : IResponseMessage
    {
        using KafkaCluster kafka = Connect(Host);
        return await kafka.AskCoordinatorAsync(group, request, version, errorOf);
    }

    public async Task InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            1, ("chronik.console.search-bytes", "1 MiB"), ("chronik.console.search-time", "2 m"),
            ("chronik.groups.initial-rebalance-delay", "0"), ("chronik.registry", "127.0.0.1:0"),
            ("chronik.broker.transaction.state.log.num.partitions", "1"), ("chronik.broker.group.streams.initial.rebalance.delay.ms", "0"));
        Api = new ApiClient(Host);
    }

    public async Task DisposeAsync()
    {
        Api.Dispose();
        if (_secured is not null) await _secured.DisposeAsync();
        await _cluster!.DisposeAsync();
    }
}
