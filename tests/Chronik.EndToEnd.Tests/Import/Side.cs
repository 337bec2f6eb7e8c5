using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Tls;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>A record as kcat prints it.</summary>
internal sealed record KcatRecord(int Partition, long Offset, string TsType, long Ts, string? Key, string? Payload, string?[]? Headers)
{
    public override string ToString() => JsonSerializer.Serialize(this);
}

/// <summary>
/// The addresses of one cluster in a migration. The import and the applications use TLS and SCRAM. The test prepares and inspects the
/// cluster through a plain listener, whose clients are super users.
/// </summary>
internal sealed class Side
{
    public const int Nodes = 3;
    public const string Password = NodeProcess.AdminPassword;

    private readonly int _firstPort = FreePort.Next(2 * Nodes);
    private readonly string _caFile;

    public Side(string folder, string name)
    {
        _caFile = Path.Combine(folder, $"{name}-ca.pem");
        Keystore = Path.Combine(folder, $"{name}.pem");
        using TestAuthority authority = new(name);
        using X509Certificate2 certificate = authority.Sign("CN=broker", ["127.0.0.1"]);
        File.WriteAllText(_caFile, authority.Root);
        File.WriteAllText(Keystore, authority.Pem(certificate));
        Client = new ClusterClient([.. Ids.Select(node => new Address("127.0.0.1", PlainPort(node)))]);
    }

    public static IEnumerable<int> Ids => Enumerable.Range(1, Nodes);

    public string Keystore { get; }

    public ClusterClient Client { get; }

    public string PlainBrokers => string.Join(',', Ids.Select(node => $"127.0.0.1:{PlainPort(node)}"));

    public int PlainPort(int node) => _firstPort + node - 1;

    public int SecurePort(int node) => PlainPort(node) + Nodes;

    /// <summary>New settings for a client of the user shop, who has only what the ACLs allow.</summary>
    public ClientConfig Shop() => new()
    {
        BootstrapServers = string.Join(',', Ids.Select(node => $"127.0.0.1:{SecurePort(node)}")),
        SecurityProtocol = SecurityProtocol.SaslSsl,
        SslCaLocation = _caFile,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = "shop",
        SaslPassword = Password,
        TopicMetadataRefreshIntervalMs = 2_000,
        MetadataMaxAgeMs = 900_000,
    };

    /// <param name="command">The words after "chronik".</param>
    public Task<string> RunAsync(string command) => Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", PlainBrokers]);

    /// <summary>A client that asks only one node.</summary>
    public ClusterClient ClientOf(int node) => new([new Address("127.0.0.1", PlainPort(node))]);

    /// <summary>Waits until each node has an ACL for the user and the operation: a change reaches some nodes later.</summary>
    public async Task AllKnowAsync(string user, AclOperation operation)
    {
        DescribeAclsRequest request = new()
        {
            ResourceTypeFilter = (sbyte)ResourceType.Any,
            ResourceNameFilter = null,
            PatternTypeFilter = (sbyte)ResourcePatternType.Any,
            PrincipalFilter = $"User:{user}",
            HostFilter = null,
            Operation = (sbyte)operation,
            PermissionType = (sbyte)AclPermissionType.Any,
        };
        foreach (int node in Ids) await Eventually.GetAsync(() => ClientOf(node).AskAnyAsync(request, 2), all => all.Resources.Count > 0);
    }

    /// <summary>The offset after a partition's last record.</summary>
    public async Task<long> EndAsync(string topic, int partition)
    {
        string answer = await Shell.RunAsync("kcat", "-b", PlainBrokers, "-Q", "-t", $"{topic}:{partition}:-1");
        return long.Parse(answer.Split(' ')[^1], CultureInfo.InvariantCulture);
    }

    /// <summary>The committed records, sorted by partition and offset.</summary>
    public async Task<KcatRecord[]> ReadAsync(string topic)
    {
        string json = await Shell.RunAsync(
            "kcat", "-b", PlainBrokers, "-C", "-t", topic, "-e", "-q", "-J", "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10");
        IEnumerable<KcatRecord> records = json.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonSerializer.Deserialize<KcatRecord>(line, JsonSerializerOptions.Web)!);
        return [.. records.OrderBy(record => record.Partition)];
    }
}
