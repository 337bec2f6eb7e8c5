using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>
/// To the controller, from other nodes through /user/chronik/rpc: decide a command. Answered with <see cref="CommandDone"/> or
/// <see cref="CommandRefused"/>.
/// </summary>
/// <param name="Command">The command.</param>
/// <param name="Timeout">How long the answer waits for the leaders of new partitions.</param>
internal sealed record Submit(MetadataCommand Command, TimeSpan Timeout) : IRpcMessage;

/// <summary>A command was decided, and its changes are committed.</summary>
/// <param name="End">A node that has applied the metadata up to this offset sees the change.</param>
/// <param name="Results">One for each item.</param>
internal sealed record CommandDone(KafkaOffset End, IReadOnlyList<ItemResult> Results) : IRpcMessage;

/// <summary>A command was refused, or its result is unknown.</summary>
/// <param name="Error">NOT_CONTROLLER when nothing was done because another node is the controller.</param>
/// <param name="Message">Details for people.</param>
internal sealed record CommandRefused(KafkaError Error, string Message) : IRpcMessage;

/// <summary>
/// To /user/chronik/rpc of the metadata's leader: describe the metadata's group. Answered with <see cref="QuorumDescribed"/>.
/// </summary>
internal sealed class DescribeMetadataQuorum : IRpcMessage
{
    public static readonly DescribeMetadataQuorum Instance = new();
}

internal sealed record QuorumDescribed(QuorumState State) : IRpcMessage;

/// <param name="Node">Shared by the node's actors.</param>
/// <param name="Partitions">This node's replicas.</param>
/// <param name="Registration">This node's registration.</param>
/// <param name="Settings">This node's configuration.</param>
/// <param name="LogRecords">A metadata log with more records is replaced by the current state, if most are outdated.</param>
/// <param name="Others">The other nodes.</param>
/// <param name="Published">Receives every new image.</param>
/// <param name="Failed">Called when the node cannot work, with the reason.</param>
internal sealed record ControllerSetup(
    NodeContext Node,
    LocalPartitions Partitions,
    RegisterBroker Registration,
    BrokerSettings Settings,
    long LogRecords,
    PeerRegistry Others,
    PublishedMetadata Published,
    Action<Exception> Failed)
{
    public NodeRpcClient Rpc { get; } = new(Node.Peers, Others);

    /// <summary>An unreachable broker is recorded as down after this time.</summary>
    public TimeSpan FenceAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Called when this node cannot be in this cluster, with the reason.</summary>
    public Action<string> Refused { get; init; } = _ => { };

    public ControllerMonitor Watch { get; init; } = new(Node.Time, TimeSpan.FromSeconds(3));

    /// <summary>True when the balancer works by itself while this node is the controller.</summary>
    public bool Balances { get; init; }

    /// <inheritdoc cref="ChronikNodeOptions.ServesSavedMetadata"/>
    public bool ServesSavedMetadata { get; init; } = true;

    public OperatorMoves OperatorMoves { get; } = new(Node.Time);

    /// <summary>The data directory, and the space on its disk.</summary>
    public Func<StorageStatus> StorageStatus { get; init; } = () => new StorageStatus("", -1, -1, null);

    /// <summary>Called when this node has no replicas left and was removed from the cluster.</summary>
    public Action Left { get; init; } = () => { };

    /// <summary>Makes the credentials that a new cluster begins with.</summary>
    public Func<IReadOnlyList<ScramChanged>> FirstUsers { get; init; } = () => [];

    /// <summary>How often the controller checks brokers and moves.</summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(1);
}

/// <summary>A change of the metadata was refused, or its result is unknown.</summary>
internal sealed class MetadataAppendException : Exception
{
    internal MetadataAppendException(KafkaError error, string message)
        : base($"the metadata was not changed: {error}, {message}") => Error = error;

    /// <summary>The error for clients. They retry it.</summary>
    public KafkaError Error { get; }
}

/// <summary>To /groups, and from there to every coordinator: topics were created, extended or deleted.</summary>
/// <param name="Metadata">The metadata after the change.</param>
/// <param name="Gone">Deleted topics, whose committed offsets must go, too.</param>
internal sealed record TopicsChanged(MetadataImage Metadata, IReadOnlyList<TopicImage> Gone)
{
    /// <summary>True if 'topic restore' may have created a topic since the last message.</summary>
    public bool MayHaveUndo { get; init; }
}
