using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.World;

/// <summary>
/// The topics that have replicas. Their Raft groups come and go with the committed metadata. All other topics exist only in the metadata.
/// </summary>
internal sealed class Topics
{
    /// <summary>The topic of ordinary clients, and the target of the schedule.</summary>
    public const string Data = "data";

    /// <summary>The topic that an undo makes of <see cref="Data"/>.</summary>
    public const string Undone = "undone";
    public const string Events = "events";
    public const string Later = "later";
    public const string Imported = "imported";
    public const string TransactionLog = TopicNames.TransactionState;
    public const string GroupLog = "group-log";

    /// <summary>In runs with a store: each record stands for a committed offset.</summary>
    public const string Offsets = TopicNames.ConsumerOffsets;

    public static readonly string[] Letters = ["dlq.a", "dlq.b"];

    private const int LaterGroupsMax = 40;
    private const int UndoneGroupsMax = 4;

    private readonly Simulation _sim;
    private readonly Dictionary<PartitionId, Group> _byId = [];
    private Action<Group>? _added;

    public Topics(Simulation sim)
    {
        _sim = sim;
        FirstRecords = new FirstTopics(sim).Records;
        Committed = First = FirstRecords.Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record, KafkaOffset.Zero));
        Membership voters = new([.. Enumerable.Range(0, sim.Parameters.VotingNodes).Select(id => new NodeId(id))]);
        TopicConfig config = GroupContext.UntilConfigured with { SegmentBytes = sim.Parameters.SegmentBytes };
        Add(new Group(0, PartitionId.Metadata, "meta", new RaftGroupChecker("meta", sim.Parameters.Nodes), voters, config));
        foreach (TopicCreated topic in FirstRecords.OfType<TopicCreated>()) AddGroups(topic.Id);
        FirstGroups = All.Count;
        GroupsMax = FirstGroups + (sim.Parameters.OperatorEvery > 0 ? LaterGroupsMax : 0) + (sim.Parameters.HasUndo ? UndoneGroupsMax : 0);
        All[0].Check.Records.Committed += Follow;
    }

    /// <summary>Raised when a change of a setting is committed.</summary>
    public event Action<ConfigChanged>? Configured;

    /// <summary>Raised for each partition when the deletion of its topic is committed.</summary>
    public event Action<Group>? Deleted;

    public IReadOnlyList<MetadataRecord> FirstRecords { get; }

    /// <summary>The topics at the start of the run.</summary>
    public MetadataImage First { get; }

    /// <summary>The topics now, with their settings and their first replicas.</summary>
    public MetadataImage Committed { get; private set; }

    /// <summary>The number of groups that exist from the start.</summary>
    public int FirstGroups { get; }

    public int GroupsMax { get; }

    /// <summary>By their index, with the deleted ones.</summary>
    public List<Group> All { get; } = [];

    public List<Group> Living { get; } = [];

    /// <summary>The living groups that ordinary clients use.</summary>
    public List<Group> OfClients { get; } = [];

    public Group? Find(PartitionId id) => _byId.GetValueOrDefault(id);

    public List<Group> Of(string topic) => Living.FindAll(group => group.Topic == topic);

    /// <summary>The partitions that exist only in the metadata.</summary>
    public IEnumerable<PartitionId> WithoutReplicas(MetadataImage image) => image.Topics.Values
        .SelectMany(topic => topic.Partitions.Select((_, partition) => new PartitionId(topic.Id, partition))).Where(id => Find(id) is null);

    /// <summary>Calls an action for each partition, now and whenever one is added.</summary>
    public void ForEach(Action<Group> action)
    {
        foreach (Group group in Living.Skip(1)) action(group);
        _added += action;
    }

    /// <summary>The production settings, but with segments that are smaller than a broker permits.</summary>
    public TopicConfig ConfigOf(MetadataImage image, TopicImage topic)
    {
        int most = topic.Name is Events or TopicNames.Schemas ? 2 << 10 : int.MaxValue; // Only closed segments are compacted.
        TopicConfig config = TopicConfigs.Parse(image, topic, new NodeId(0), _sim.Decisions.Settings);
        return config with { SegmentBytes = Math.Min(most, _sim.Parameters.SegmentBytes) };
    }

    private void Follow(in RecordBatchView batch)
    {
        if (batch.BaseOffset == KafkaOffset.Zero) return; // The first records.
        foreach (RecordView record in batch.Records()) Follow(MetadataRecordCodec.Read(record.Value), record.Offset);
    }

    private void Follow(MetadataRecord record, KafkaOffset at)
    {
        switch (record)
        {
            case TopicCreated created when First.Topics.ContainsKey(created.Name):
                Apply(Feature.RecreatedTopics);
                AddGroups(created.Id);
                break;
            case TopicCreated { Name: Undone }:
                Committed = Committed.Apply(record, at);
                break;
            case TopicRestored restored when Committed.TopicsById.ContainsKey(restored.Id):
                Committed = Committed.Apply(record, at);
                AddGroups(restored.Id);
                break;
            case PartitionsAdded added when Committed.TopicsById.ContainsKey(added.Id):
                Apply(Feature.AddedPartitions);
                AddGroups(added.Id);
                break;
            case TopicDeleted deleted when Committed.TopicsById.ContainsKey(deleted.Id):
                Apply(Feature.Deletion);
                foreach (Group group in Living.Where(group => group.Id.Topic == deleted.Id)) group.DeletedAt = at;
                foreach (Group group in Living.Where(group => group.IsDeleted)) Deleted?.Invoke(group);
                Living.RemoveAll(group => group.IsDeleted);
                OfClients.RemoveAll(group => group.IsDeleted);
                break;
            case ConfigChanged changed when Committed.Topics.ContainsKey(changed.Resource.Name):
                Apply(changed.Key == ImportConfigs.Source ? Feature.Imports : Feature.Settings);
                Configured?.Invoke(changed);
                break;
        }

        void Apply(Feature feature)
        {
            if (_sim.Trace.IsOn) _sim.Trace.Line(_sim.Now, $"committed: {record}");
            Committed = Committed.Apply(record, at);
            _sim.Used.Add(feature);
        }
    }

    private void AddGroups(TopicId topicId)
    {
        TopicImage topic = Committed.TopicsById[topicId];
        TopicConfig config = ConfigOf(Committed, topic);
        string origin = topic.Name == Undone ? Data : topic.Name;
        bool compacts = ConfigOf(First, First.Topics[origin]).IsCompacted; // The operator may switch that off and on.
        int keys = compacts && origin is Data or Imported ? _sim.Parameters.Keys : 0;
        for (int partition = Of(topic.Name).Count; partition < topic.Partitions.Length; partition++)
        {
            PartitionId id = new(topicId, partition);
            FormerRecords? former = partition >= topic.RestoredPartitions ? null
                : topic.Name == Undone ? _sim.Undo!.RecordsOf(partition)
                : _sim.Former!.RecordsOf(id);
            RaftGroupChecker check = new($"{topic.Name}-{partition}#{All.Count}", _sim.Parameters.Nodes, former);
            check.Records.HasOwnFormat = topic.Name == TopicNames.Schemas;
            check.Records.IsImported = topic.Name == Imported;
            Membership first = new(topic.Partitions[partition].Replicas);
            Add(new Group(All.Count, id, topic.Name, check, first, config) { MayBeCompacted = compacts, SharedKeys = keys });
        }
    }

    private void Add(Group group)
    {
        _byId.Add(group.Id, group);
        All.Add(group);
        Living.Add(group);
        if (!group.IsMetadata && group.Topic is not (TransactionLog or GroupLog or Offsets or TopicNames.Schemas or Undone or Imported))
            OfClients.Add(group);
        _added?.Invoke(group);
    }
}
