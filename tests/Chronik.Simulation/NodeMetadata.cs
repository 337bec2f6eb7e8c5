using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>Applies the metadata on a node, maybe late: registers the node, places its replicas, and reports what it leads.</summary>
internal sealed class NodeMetadata(Simulation sim, Node node)
{
    private const int TicksPerReport = 10;

    /// <summary>The first record that the node has not applied.</summary>
    public KafkaOffset FollowedTo { get; private set; }

    /// <summary>The node starts without any metadata.</summary>
    public void Start()
    {
        if (!Speaks.Includes(Level)) throw new SimulationFailure($"node {node.Id} speaks {Speaks}, and its directory is of level {Level}");
        _isLoaded = false;
        _isRegistered = false;
        _followPlanned = false;
        _followsAt = 0;
        FollowedTo = KafkaOffset.Zero;
        KnownTo = KafkaOffset.Zero;
        Followed = MetadataImage.Empty;
    }

    /// <summary>The disk was replaced, so the stored level is lost.</summary>
    public void ForgetLevel() => Level = FeatureLevel.Oldest;

    /// <summary>The feature levels of the node's version. Changed while the node is down.</summary>
    public ProtocolVersions Speaks { get; set; } = new(FeatureLevel.Oldest, sim.Parameters.Level);

    /// <summary>The cluster's level in the node's data directory.</summary>
    public int Level { get; private set; } = FeatureLevel.Oldest;

    /// <summary>The metadata that the node has applied, which may be late.</summary>
    public MetadataImage Followed { get; private set; } = MetadataImage.Empty;

    /// <summary>The first record that is not in <see cref="Followed"/>.</summary>
    public KafkaOffset KnownTo { get; private set; }

    /// <summary>Identifies this process.</summary>
    private Guid Process => new(node.Incarnation, (short)node.Id, 1, [0, 0, 0, 0, 0, 0, 0, 1]);

    private PublishedMetadata Published => node.Services!.Context.Metadata;

    /// <summary>A group's settings, as far as this node knows them.</summary>
    public TopicConfig ConfigOf(Group group)
    {
        if (group.IsMetadata || !sim.Parameters.FollowsSettings) return group.FirstConfig;
        TopicImage? topic = Published.Image.TopicsById.GetValueOrDefault(group.Id.Topic);
        return topic is null ? GroupContext.UntilConfigured : sim.Topics.ConfigOf(Published.Image, topic);
    }

    /// <summary>Call after a change of the image or of the metadata's leader. The change is processed after the current work.</summary>
    public void Changed()
    {
        if (_followPlanned) return;
        _followPlanned = true;
        node.Plan(0, () =>
        {
            _followPlanned = false;
            ReplicaHost metadata = node.Replicas[0]!;
            MetadataImage image = metadata.Metadata!.Image;
            KafkaOffset next = metadata.Metadata.Next;
            bool isLeading = metadata.IsLeading;
            Level = Math.Max(Level, image.Level);
            _followsAt = Math.Max(_followsAt, sim.Now + _lag);
            if (_followsAt == sim.Now) Follow(image, next, isLeading);
            else node.Plan(_followsAt - sim.Now, () => Follow(image, next, isLeading));
        });
    }

    /// <summary>Delays the metadata on this node by this time.</summary>
    public void Lag(long micros)
    {
        if (sim.Trace.IsOn) node.Log($"follows the metadata {micros / 1000} ms late");
        _lag = micros;
    }

    /// <summary>Sends a command to the controller, on any node, without waiting for the result.</summary>
    public void Submit(MetadataCommand command)
    {
        if (node.Replicas[0] is not { } metadata) return;
        if (metadata.IsLeading) node.Plan(0, () => metadata.Commands.Submit(command));
        else if (metadata.Core.Leader is { IsSome: true } leader && leader != node.Self)
            node.Contacts.Send(new Envelope { From = node.Id, To = leader.Value, Command = command });
    }

    /// <summary>Repeats messages until their content is in the metadata: the node's registration, and the reports of its leaders.</summary>
    public void Report()
    {
        if (++_ticks % TicksPerReport != 0) return;
        if (!_isRegistered) Submit(Registration());
        List<PartitionIsr> inSync = [];
        for (int group = 1; group < node.Replicas.Length; group++)
        {
            if (node.Replicas[group] is not { IsLeading: true } replica) continue;
            if (replica.Leadership.InSyncNews(Followed) is { } news) inSync.Add(news);
            if (replica.Leadership.Completion is { } completion) Submit(completion);
        }

        if (inSync.Count > 0) Submit(new ChangeIsr(node.Self, inSync));
    }

    private bool _isLoaded; // True when the image contains everything that this node knew before its restart.
    private bool _isRegistered;
    private bool _followPlanned;
    private long _lag; // The current delay.
    private long _followsAt; // When the node will have applied its whole image.
    private long _ticks;

    private void Follow(MetadataImage image, KafkaOffset next, bool isLeading)
    {
        if (next < KnownTo) return; // The node's replica of the metadata is being filled again.
        if (_lag > 0) sim.Used.Add(Feature.LateMetadata);
        if (image.Security != MetadataImage.Empty.Security) sim.Used.Add(Feature.Acls);
        Followed = image;
        KnownTo = next;
        sim.Acls?.Checker.Require(node, image.Security, next);
        _isRegistered |= image.Brokers.GetValueOrDefault(node.Self)?.Incarnation == Process;
        _isLoaded |= isLeading || _isRegistered;
        if (!_isLoaded) return;
        Published.LastRead = (image, next);
        Published.Set(image, next);
        if (!sim.Parameters.IsPlaced && !sim.Parameters.FollowsSettings) return;
        for (int group = 1; group < sim.Groups.Count; group++) Follow(image, sim.Groups[group]);
        FollowedTo = next;
    }

    private void Follow(MetadataImage image, Group group)
    {
        if (group.DeletedAt < KnownTo && node.Hosted.Hosts(group.Index)) node.Hosted.Remove(group.Index);
        if (image.Find(group.Id) is not { } partition) return;
        node.Hosted.Learn(group.Index);
        if (sim.Parameters.FollowsSettings) node.Replicas[group.Index]?.Configure(ConfigOf(group));
        if (sim.Parameters.IsPlaced) Place(group.Index, partition);
    }

    private void Place(int group, PartitionImage partition)
    {
        bool isHere = partition.Replicas.Contains(node.Self);
        if (isHere && !node.Hosted.Hosts(group)) node.Hosted.Place(group, partition);
        if (!isHere && node.Hosted.Hosts(group)) node.Hosted.Remove(group);
        if (!isHere) return;
        if (!partition.IsMoving) node.Hosted.BeginWith(group, new Membership(partition.Replicas));
        node.Replicas[group]?.Want(partition);
    }

    private RegisterBroker Registration() => new(node.Self, [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null)
    {
        Incarnation = Process,
        Protocol = Speaks,
    };
}
