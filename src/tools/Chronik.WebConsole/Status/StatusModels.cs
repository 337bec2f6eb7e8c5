using System.Text.Json.Serialization;
using Chronik.Broker.Partitions;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>A request to a node. The console of any node may ask it.</summary>
internal sealed record NodeRequest
{
    public const string Self = "self";
    public const string Partitions = "partitions";
    public const string Groups = "groups";
    public const string Heard = "heard";
    public const string Logs = "logs";
    public const string Blocked = "blocked";
    public const string AbandonedCopies = "abandoned-copies";
    public const string Clients = "clients";
    public const string Rates = "rates";
    public const string Tunnel = "relay";

    /// <summary>The subject: one of the constants.</summary>
    public required string About { get; init; }

    /// <summary>The partitions to describe; null for the first ones in an order.</summary>
    public IReadOnlyList<PartitionKey>? Keys { get; init; }

    /// <summary>The order of partitions, lag or size, or that of clients.</summary>
    public string? Order { get; init; }

    /// <summary>A part of the name; empty for all.</summary>
    public string Filter { get; init; } = "";

    /// <summary>The most partitions, groups or clients to return.</summary>
    public int Most { get; init; }

    /// <summary>How many of the newest samples to return; null for all.</summary>
    public int? Newest { get; init; }

    /// <summary>The topics whose logs to describe; null for all.</summary>
    public IReadOnlyCollection<string>? Topics { get; init; }

    /// <summary>For lists of logs and groups that need several answers: the last name of the previous answer; empty at first.</summary>
    public string? After { get; init; }

    public TunnelPiece? Piece { get; init; }
}

internal enum TunnelAction
{
    Write,

    /// <summary>Write, and then return the next piece of the answer.</summary>
    Read,
    Close,
}

/// <summary>A step of a Kafka connection that a console has to another node.</summary>
/// <param name="Id">Names the connection.</param>
/// <param name="Bytes">The next bytes of a request.</param>
/// <param name="User">The user of the console. Only the first piece has it, and opens the connection.</param>
/// <param name="Host">That user's address.</param>
/// <param name="IsOfNode">In place of a user: the other node opens the connection for itself.</param>
internal sealed record TunnelPiece(
    Guid Id, TunnelAction Action, byte[] Bytes, string? User = null, string? Host = null, bool IsOfNode = false);

internal readonly record struct PartitionKey(Guid Topic, int Partition);

/// <summary>A node's answer. Only the part that was asked for is set.</summary>
internal sealed record NodeAnswer
{
    /// <summary>A list ends at about this size, because nodes refuse answers of more than 1 MiB.</summary>
    public const int BytesMax = 600_000;

    /// <summary>The most partitions, groups or clients of one answer.</summary>
    public const int RowsMax = 500;

    public NodeReport? Self { get; init; }

    public IReadOnlyList<LedReport>? Partitions { get; init; }

    public GroupList? Groups { get; init; }

    /// <summary>The samples that the node has collected from all nodes.</summary>
    public IReadOnlyList<HeardNode>? Heard { get; init; }

    public LogList? Logs { get; init; }

    public BlockedList? Blocked { get; init; }

    /// <summary>The names of topics.</summary>
    public IReadOnlyList<string>? AbandonedCopies { get; init; }

    public ClientList? Clients { get; init; }

    public RateList? Rates { get; init; }

    /// <summary>The next bytes of a tunnelled connection.</summary>
    public byte[]? Relayed { get; init; }
}

/// <param name="Next">The last topic, if more follow.</param>
internal sealed record LogList(IReadOnlyList<TopicLogs> Topics, string? Next);

/// <param name="Figures">Four numbers for each partition that the node leads: the partition, its start, its end and its bytes.</param>
internal sealed record TopicLogs(string Name, IReadOnlyList<long> Figures);

internal sealed record NodeReport
{
    public required string Version { get; init; }

    public required long UptimeSeconds { get; init; }

    /// <summary>The node's clock, in seconds since 1970.</summary>
    public long Clock { get; init; }

    /// <summary>Why the node does not serve clients, or refuses writes; null if it is well.</summary>
    public string? Problem { get; init; }

    /// <summary>The problem's <see cref="NodeProblem.Symptom"/>.</summary>
    public string? Symptom { get; init; }

    /// <summary>The address of the node's console; null if the system has chosen the port.</summary>
    public string? Console { get; init; }

    /// <summary>Of the partitions that the node leads; null without an object store.</summary>
    public BackupStatus? Backup { get; init; }

    public required string Directory { get; init; }

    public required long DiskTotal { get; init; }

    public required long DiskFree { get; init; }

    public required long WalBytes { get; init; }

    public CompactionNote? Compaction { get; init; }

    /// <summary>Days until the first certificate of the node's ports expires; null without TLS.</summary>
    public int? CertificateDays { get; init; }

    public required long Connections { get; init; }

    public required int Replicas { get; init; }

    public required int Leading { get; init; }

    public required SampleSeries Samples { get; init; }

    public required IReadOnlyList<TransferReport> Transfers { get; init; }
}

/// <param name="DirtyBytes">Bytes written since the last compaction, in all compacted logs.</param>
/// <param name="Running">The partition that is being compacted.</param>
/// <param name="Last">The partition that was compacted last.</param>
/// <param name="LastEnd">When that compaction ended, in seconds since 1970.</param>
internal sealed record CompactionNote(long DirtyBytes, string? Running, string? Last, long? LastEnd);

/// <summary>A snapshot that is being sent or received.</summary>
internal sealed record TransferReport(
    string Partition, int Peer, bool Sending, bool Waiting, long Done, long Total, double? RemainingSeconds);

/// <summary>A partition, as its leader describes it.</summary>
internal sealed record LedReport(
    Guid Topic, string Name, int Partition, long Start, long End, long Size, IReadOnlyList<FollowerReport> Followers)
{
    [JsonIgnore]
    public long Lag => Followers.Count == 0 ? 0 : Followers.Max(follower => follower.Lag);
}

/// <summary>A follower's lag, in records.</summary>
internal sealed record FollowerReport(int Node, long Lag);

/// <param name="Total">How many partitions there are on all pages.</param>
/// <param name="Offset">How many were skipped.</param>
/// <param name="Rows">The partitions of this page.</param>
/// <param name="Hidden">How many partitions of internal topics were left out.</param>
internal sealed record PartitionPage(int Total, int Offset, IReadOnlyList<PartitionRow> Rows, int Hidden)
{
    /// <summary>The partitions of all pages with the most bytes in and out; null without Describe on the cluster.</summary>
    public IReadOnlyList<BusyPartition>? Busiest { get; init; }
}

internal sealed record PartitionRow
{
    public required string Topic { get; init; }

    public required int Partition { get; init; }

    /// <summary>-1 if no leader is known.</summary>
    public required int Leader { get; init; }

    public required int Epoch { get; init; }

    public required IReadOnlyList<int> Replicas { get; init; }

    public required IReadOnlyList<int> Isr { get; init; }

    public required PartitionProblem Trouble { get; init; }

    /// <summary>True if the partition has its trouble only because it is new.</summary>
    public bool IsStarting { get; init; }

    /// <summary>The problem in words; null if there is none.</summary>
    public string? Why { get; init; }

    /// <summary>The leader's report; null if the leader did not answer.</summary>
    public LedReport? Led { get; init; }

    /// <summary>Null if the leader did not answer, and without Describe on the cluster.</summary>
    public TrafficRates? PerSecond { get; init; }

    /// <summary>True if the partition gets far more bytes than the others of its topic.</summary>
    public bool IsHot { get; init; }
}

/// <summary>The JSON between the console and nodes, and between nodes.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true)]
[JsonSerializable(typeof(NodeRequest))]
[JsonSerializable(typeof(NodeAnswer))]
[JsonSerializable(typeof(ClusterReport))]
[JsonSerializable(typeof(PartitionPage))]
[JsonSerializable(typeof(GroupPage))]
internal sealed partial class StatusJson : JsonSerializerContext;
