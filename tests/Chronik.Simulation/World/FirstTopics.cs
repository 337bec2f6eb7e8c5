using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Deliveries;
using Chronik.Simulation.Imports;

namespace Chronik.Simulation.World;

/// <summary>
/// The topics that a run begins with. Each topic asks for all of the run's features in a random order, and gets those that the production
/// controller permits together.
/// </summary>
internal sealed class FirstTopics
{
    private readonly Simulation _sim;
    private readonly Parameters _run;
    private readonly SimRandom _random;
    private MetadataImage _image = MetadataImage.Empty;
    private int _partitions;

    public FirstTopics(Simulation sim)
    {
        (_sim, _run) = (sim, sim.Parameters);
        _random = new SimRandom((uint)_run.Seed); // The same in a restored cluster.
        Apply([new LevelChanged(FeatureLevel.Newest)]);
        Apply(Decide(new RegisterBroker(new NodeId(0), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null)).Records);
        if (_run.Partitions > 0) Add(Topics.Data, _run.Partitions, [], Wishes());
        if (_run.HasTransactions) AddCoordinatorLog(Topics.TransactionLog);
        if (_run.HasMembers) AddCoordinatorLog(Topics.GroupLog);
        if (_run.HasSchemas) Add(TopicNames.Schemas, 1, ["cleanup.policy=compact", "durability=fsync"], []);
        if (_run.HasVersions) AddEvents();
        if (_run.HasSchedule) Add(Topics.Later, 1 + _random.Next(2), [.. ScheduleClient.Settings], Wishes());
        if (_run.HasLetters) AddLetters();
        if (_run.HasConsumer) AddCoordinatorLog(Topics.Offsets);
        if (_run.HasImport) AddImported();
    }

    /// <summary>The records that create the topics.</summary>
    public List<MetadataRecord> Records { get; } = [];

    private List<string> Wishes()
    {
        List<string> wishes = [];
        if (_run.CompactEvery > 0) wishes.Add("cleanup.policy=compact,delete");
        if (_run.HasKeys) wishes.Add("key.index=on");
        if (_run.Store is not null) wishes.Add("remote.storage.enable=true");
        if (_run.Store is { LocalBytes: >= 0 } store) wishes.Add($"local.retention.bytes={store.LocalBytes}");
        return [$"retention.bytes={_run.RetentionBytes}", .. _random.Shuffled(wishes.Count).Select(i => wishes[i])];
    }

    /// <summary>In a real cluster, these topics have cleanup.policy=compact, so no retention applies.</summary>
    private void AddCoordinatorLog(string name) => Add(name, 1, _run.HasDefaultRetention ? ["retention.ms=-1"] : [], []);

    private void AddEvents()
    {
        List<string> wishes = Wishes();
        if (_run.Erases) wishes.Add($"key.erase.ms={_random.Between(1_000, 10_000)}");
        if (_run.Erases && _random.Chance(0.6)) wishes.Remove("cleanup.policy=compact,delete");
        Add(Topics.Events, 1, ["key.index=versions"], wishes);
    }

    private void AddLetters()
    {
        foreach (string name in Topics.Letters.Take(_run.OperatorEvery > 0 ? 2 : 1))
            Add(name, 1, [$"{DeadLetterConfigs.Consent}=true", "cleanup.policy=delete"], Wishes());
        ConfigResource group = ConfigResource.OfGroup(ShareClient.GroupId);
        Records.AddRange(Decide(Operator.Setting(group, DeadLetterConfigs.Topic, Topics.Letters[0])).Records);
        Records.AddRange(Decide(Operator.Setting(group, "errors.deadletterqueue.copy.record.enable", "true")).Records);
    }

    private void AddImported()
    {
        bool isFinished = FindStored(Topics.Imported)?.Configs.ContainsKey(ImportConfigs.Source) == false;
        List<string> wishes = Wishes();
        if (_random.Chance(0.3)) wishes.Add("message.timestamp.type=LogAppendTime");

        // An old source has used more epochs than a recovery skips. A restored topic keeps its setting.
        string? storedEpoch = FindStored(Topics.Imported) is { } stored ? stored.Configs.GetValueOrDefault(ImportConfigs.Epoch, "0") : null;
        wishes.Add($"{ImportConfigs.Epoch}={storedEpoch ?? $"{_run.Seed % 3 * 2 * RecoveryGaps.Epochs}"}");
        Add(Topics.Imported, 1, isFinished ? [] : [$"{ImportConfigs.Source}={SourceLog.Id}"], wishes);
    }

    private StoredTopic? FindStored(string name) =>
        _sim.Former?.Plan.Topics.Select(one => one.Topic).FirstOrDefault(one => one.Name == name);

    private void Add(string name, int partitions, List<string> settings, List<string> wishes)
    {
        foreach (string wish in wishes)
            if (Create(name, [.. settings, wish]).Records.Count > 0) settings.Add(wish);
        Decision decision = Create(name, settings);
        if (decision.Records is not [TopicCreated created, ..]) throw new SimulationFailure($"{name}: {decision.Results[0].Message}");
        Apply([created]);
        StoredTopic? stored = FindStored(name);
        if (stored is not null) (created, partitions) = (created with { Id = new TopicId(stored.Id) }, stored.Partitions);
        Records.Add(created with { Partitions = [.. Enumerable.Range(0, partitions).Select(_ => NextPartition())] });
        if (stored is not null) Records.Add(new TopicRestored(created.Id, _sim.Former!.Plan.Epoch, partitions));
    }

    private PartitionImage NextPartition()
    {
        int first = ++_partitions;
        return new PartitionImage([.. Enumerable.Range(first, _run.Replicas).Select(node => new NodeId(node % _run.VotingNodes))]);
    }

    private Decision Create(string name, List<string> settings)
    {
        KeyValuePair<string, string?>[] configs =
            [.. settings.Select(setting => setting.Split('=')).Select(parts => new KeyValuePair<string, string?>(parts[0], parts[1]))];
        return Decide(new CreateTopics([new NewTopic { Name = name, PartitionCount = 1, ReplicationFactor = 1, Configs = configs }]));
    }

    private Decision Decide(MetadataCommand command) => MetadataMachine.Decide(_image, command, _sim.Decisions);

    private void Apply(IReadOnlyList<MetadataRecord> records)
    {
        foreach (MetadataRecord record in records) _image = _image.Apply(record, KafkaOffset.Zero);
    }
}
