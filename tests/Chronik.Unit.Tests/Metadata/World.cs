using Chronik.Model;

namespace Chronik.Metadata.Tests;

/// <summary>A metadata image for decisions on commands, with predictable ids.</summary>
internal sealed class World
{
    private int _ids;

    public World(int brokers = 1, BrokerSettings? settings = null, int level = FeatureLevel.Oldest)
    {
        Context = new DecisionContext
        {
            Self = new NodeId(0),
            Settings = settings ?? new BrokerSettings(),
            NewTopicId = () => new TopicId(new Guid(++_ids, 7, 7, [0, 0, 0, 0, 0, 0, 0, 1])),
        };
        Apply([new LevelChanged(level)]);
        for (int id = 0; id < brokers; id++) Register(id);
    }

    public MetadataImage Image { get; private set; } = MetadataImage.Empty;

    public DecisionContext Context { get; set; }

    public List<MetadataRecord> Log { get; } = [];

    public Decision Do(MetadataCommand command)
    {
        Decision decision = MetadataMachine.Decide(Image, command, Context);
        Apply(decision.Records);
        return decision;
    }

    public void Apply(IEnumerable<MetadataRecord> records)
    {
        foreach (MetadataRecord record in records)
        {
            Image = Image.Apply(record, new KafkaOffset(Log.Count));
            Log.Add(record);
        }
    }

    public ItemResult Register(int id, string? rack = null, Guid directory = default, string? center = null) => Do(
        new RegisterBroker(new NodeId(id), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092 + id)], rack)
        {
            Directory = directory,
            DataCenter = center,
        }).Results.Single();

    public void Fence(int id) => Granted(Do(new ChangeLiveness(new NodeId(id), IsLive: false)).Results.Single());

    public TopicResult Create(string name, int partitions = -1, int factor = -1, params (string Key, string? Value)[] configs) =>
        Create(new NewTopic { Name = name, PartitionCount = partitions, ReplicationFactor = factor, Configs = Pairs(configs) });

    public TopicResult Create(NewTopic topic) => (TopicResult)Do(new CreateTopics([topic])).Results.Single();

    public TopicResult Delete(string name) => (TopicResult)Do(new DeleteTopics([TopicReference.ByName(name)])).Results.Single();

    public TopicResult Extend(string name, int total, params int[][] assignments)
    {
        MorePartitions more = new(name, total, assignments.Length == 0 ? null : [.. assignments.Select(Nodes)]);
        return (TopicResult)Do(new CreatePartitions([more])).Results.Single();
    }

    public ConfigResult Change(ConfigResource resource, params (string Key, ConfigOperation Operation, string? Value)[] changes)
    {
        ConfigAlteration alteration =
            new(resource, [.. changes.Select(change => new ConfigChange(change.Key, change.Operation, change.Value))]);
        return (ConfigResult)Do(new IncrementalAlterConfigs([alteration])).Results.Single();
    }

    public ConfigResult Replace(ConfigResource resource, params (string Key, string? Value)[] configs) =>
        (ConfigResult)Do(new AlterConfigs([new ConfigReplacement(resource, Pairs(configs))])).Results.Single();

    public TopicConfig Config(string topic) => TopicConfigs.Parse(Image, Image.Topics[topic], Context.Self, Context.Settings);

    public static NodeId[] Nodes(params int[] ids) => [.. ids.Select(id => new NodeId(id))];

    public static NewTopic Assigned(string name, params int[][] replicas) => new()
    {
        Name = name,
        Assignments = [.. replicas.Select((nodes, partition) => new PartitionAssignment(partition, Nodes(nodes)))],
    };

    public static void Refused(ItemResult result, KafkaError error, params string[] words)
    {
        Assert.Equal(error, result.Error);
        foreach (string word in words) Assert.Contains(word, result.Message);
    }

    public static void Granted(ItemResult result)
    {
        Assert.Null(result.Message);
        Assert.Equal(KafkaError.None, result.Error);
    }

    private static KeyValuePair<string, string?>[] Pairs((string Key, string? Value)[] configs) =>
        [.. configs.Select(config => KeyValuePair.Create(config.Key, config.Value))];
}
