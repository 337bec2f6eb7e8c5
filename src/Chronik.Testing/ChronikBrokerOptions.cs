using System.Globalization;
using Chronik.Server.Configuration;

namespace Chronik.Testing;

/// <summary>The options of a test's broker. The defaults suit nearly every test.</summary>
public sealed class ChronikBrokerOptions
{
    // Tests cannot change these settings.
    private static readonly Dictionary<string, string> Reserved = new()
    {
        ["chronik.kafka.listeners"] = $"set {nameof(Port)} instead, or leave it at 0 for a free one",
        ["chronik.http"] = "leave it out: the port is always a free one",
        ["chronik.registry"] = $"set {nameof(SchemaRegistry)} instead",
        ["chronik.data"] = "leave it out: everything is kept in memory",
        ["chronik.node-id"] = "leave it out: nodes are numbered from 1",
    };

    /// <summary>The port for Kafka clients on 127.0.0.1. 0 chooses a free port, so that tests can run at the same time.</summary>
    public int Port { get; set; }

    /// <summary>
    /// Users with their passwords. With at least one, clients must log in, with SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN. Without, everybody
    /// can connect.
    /// </summary>
    public IDictionary<string, string> Users { get; } = new Dictionary<string, string>();

    /// <summary>
    /// The names of users that may do everything. With at least one, the broker checks ACLs: other users may do
    /// only what a super user has allowed. Without, every client may do everything.
    /// </summary>
    public ICollection<string> SuperUsers { get; } = new List<string>();

    /// <summary>
    /// Encrypts the connections of clients. The authority of the broker's certificate is made for this test: clients need
    /// <see cref="ChronikBroker.CaPem"/>.
    /// </summary>
    public bool Tls { get; set; }

    /// <summary>Serves the schema registry on a free port: see <see cref="ChronikBroker.SchemaRegistryUrl"/>.</summary>
    public bool SchemaRegistry { get; set; }

    /// <summary>
    /// Further settings, such as <c>chronik.broker.auto.create.topics.enable</c>. docs/reference/configuration.md lists all keys.
    /// </summary>
    public IDictionary<string, string> Settings { get; } = new Dictionary<string, string>();

    /// <summary>Receives each line of the broker's log, on any thread. Exceptions that it throws are ignored.</summary>
    public Action<string>? Log { get; set; }

    /// <summary>Combines the defaults, the settings of a node and those of the user.</summary>
    /// <exception cref="ChronikStartException">Two settings contradict each other, or one does not exist.</exception>
    internal ChronikOptions Load(int node, int port, params IEnumerable<(string Key, string Value)> more)
    {
        foreach (string key in Settings.Keys)
            if (Reserved.TryGetValue(key, out string? advice))
                throw new ChronikStartException($"{nameof(Settings)} has {key}, which this broker chooses itself: {advice}.");
        if (port is < 0 or > ushort.MaxValue)
            throw new ChronikStartException($"{nameof(Port)} = {port} is not a port: use 0 for a free one, or a number up to 65535.");
        if (Users.Any(user => user.Key.Length == 0 || string.IsNullOrEmpty(user.Value)))
            throw new ChronikStartException($"{nameof(Users)} has an empty name or password: give each user both.");
        // With TLS and no users, a certificate identifies the client, so a super user needs no password.
        if ((Users.Count > 0 || !Tls) && SuperUsers.FirstOrDefault(name => !Users.ContainsKey(name)) is { } unknown)
            throw new ChronikStartException($"{nameof(SuperUsers)} has {unknown}, who needs a password: add one to {nameof(Users)}.");
        string protocol = (Users.Count > 0, Tls) switch
        {
            (false, false) => "PLAINTEXT",
            (false, true) => "SSL",
            (true, false) => "SASL_PLAINTEXT",
            (true, true) => "SASL_SSL",
        };
        ChronikOptions options = ChronikOptions.Load(
        [
            ("chronik.node-id", node.ToString(CultureInfo.InvariantCulture)),
            ("chronik.data", Path.Combine(Path.GetTempPath(), "in-memory")), // Nothing is written to this folder.
            ("chronik.kafka.listeners", $"[\"{protocol}://127.0.0.1:{port.ToString(CultureInfo.InvariantCulture)}\"]"),
            ("chronik.http", "127.0.0.1:0"),
            .. Logins(),
            .. AclSettings(),
            ("chronik.groups.initial-rebalance-delay", "0"),
            ("chronik.broker.offsets.topic.num.partitions", "1"),
            ("chronik.broker.transaction.state.log.num.partitions", "1"),
            .. more,
            .. Settings.Select(setting => (setting.Key, setting.Value)),
        ]);

        // A file in memory takes its full size from the start, so the write-ahead log gets small files.
        return options with { Storage = options.Storage with { WalFileBytes = 1 << 20, WalFillAheadBytes = 0 } };
    }

    private IEnumerable<(string Key, string Value)> Logins() =>
        Users.Count == 0 ? [] : [("chronik.broker.sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN")];

    private IEnumerable<(string Key, string Value)> AclSettings() => SuperUsers.Count == 0 ? [] :
    [
        ("chronik.kafka.acls", "on"),
        ("chronik.broker.super.users", string.Join(';', SuperUsers.Select(name => $"User:{name}"))),
    ];
}
