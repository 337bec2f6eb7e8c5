using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Hosting;
using Chronik.Server.Configuration;

namespace Chronik.Journal;

/// <summary>The keys of a journal's HOCON section. Its snapshot store and its queries name that section with write-plugin.</summary>
/// <param name="Servers">Null for the cluster of WithChronik or WithRemoteChronik.</param>
internal sealed record JournalSettings(string Name, string? Servers, TimeSpan Timeout, short? Replicas)
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(20);
    public static readonly TimeSpan ShortestTimeout = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan LongestTimeout = TimeSpan.FromHours(1);

    private static readonly string[] ConnectionKeys = ["user", "password", "sasl-mechanism", "tls", "ca-file"];

    /// <summary>erase-within; null if deleted events stay readable.</summary>
    public long? EraseMs { get; private init; }

    public IReadOnlySet<long> SkippedOffsets => SkippedText.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(OffsetOf).ToHashSet();

    /// <summary>The skipped offsets as text: settings are the key of their store, and a set would not compare by value.</summary>
    private string SkippedText { get; init; } = "";

    private ConnectionSettings Connection { get; init; }

    public static string WritePluginOf(Config section) => section.GetString("write-plugin", ChronikJournal.Identifier);

    /// <exception cref="ConfigurationException">The section is missing, or a value is not understood.</exception>
    public static JournalSettings ReadAtPath(ActorSystem system, string path) => system.Settings.Config.HasPath(path)
        ? Read(system.Settings.Config.GetConfig(path))
        : throw new ConfigurationException($"write-plugin must name the section of a Chronik journal, but {path} does not exist.");

    /// <exception cref="ConfigurationException">A value is not understood.</exception>
    public static JournalSettings Read(Config section)
    {
        string name = Text("name") ?? throw Invalid("needs the key name. Its topics are NAME-events and NAME-snapshots");
        TimeSpan timeout = section.GetTimeSpan("timeout", DefaultTimeout);
        if (timeout < ShortestTimeout || timeout > LongestTimeout) throw Invalid($"has timeout = {Text("timeout")}. Use 1s to 1h");
        short? replicas = null;
        if (Text("replication-factor") is { } factor)
            replicas = short.TryParse(factor, out short count) ? count : throw Invalid($"has replication-factor = {factor}. Use a number");
        string? servers = Text("bootstrap-servers");
        if (servers is null && Array.Find(ConnectionKeys, section.HasPath) is { } key) throw Invalid($"needs bootstrap-servers for {key}");
        if (Text("sasl-mechanism") == "PLAIN" && !section.HasPath("tls")) throw Invalid("needs tls = on or off for PLAIN passwords");
        long? eraseMs = section.HasPath("erase-within") ? (long)section.GetTimeSpan("erase-within").TotalMilliseconds : null;
        if (eraseMs < TimeSpan.MillisecondsPerSecond) throw Invalid($"has erase-within = {Text("erase-within")}. Use at least 1s");
        return new JournalSettings(name, servers, timeout, replicas)
        {
            EraseMs = eraseMs,
            SkippedText = Text("skipped-offsets") ?? "",
            Connection = new(Text("user"), Text("password"), Text("sasl-mechanism"), section.GetBoolean("tls"), Text("ca-file")),
        };

        string? Text(string path) => section.HasPath(path) && section.GetValue(path).IsArray()
            ? string.Join(',', section.GetStringList(path))
            : section.GetString(path);
    }

    /// <summary>Null if the journal uses the actor system's cluster.</summary>
    /// <exception cref="ChronikStartException">The keys for the connection do not fit together.</exception>
    public ExternalCluster? OwnCluster()
    {
        if (Servers is null) return null;
        RemoteChronikOptions options = new() { User = Connection.User, Password = Connection.Password, Tls = Connection.Tls };
        options.SaslMechanism = Connection.Mechanism ?? options.SaslMechanism;
        options.CaFile = Connection.CaFile;
        options.Check(Servers);
        return new ExternalCluster(Servers, options);
    }

    private static long OffsetOf(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
        ? offset
        : throw Invalid($"has {text} in skipped-offsets. Use numbers from 0");

    private static ConfigurationException Invalid(string problem) => new($"A Chronik journal {problem}.");

    private readonly record struct ConnectionSettings(string? User, string? Password, string? Mechanism, bool Tls, string? CaFile);
}
