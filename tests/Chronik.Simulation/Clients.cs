using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>
/// Producers, readers and administrators. They know only the nodes. Most requests go to the leader; some, and most reads, go to any node.
/// </summary>
internal sealed class Clients(Simulation sim, SimRandom random)
{
    private const int ShortLived = 1_000; // Added to the ids of producers that stop soon.
    private const int PassingIds = 1_000_000; // Each cluster has a range of this size for producers that send only a few batches.

    private bool _stopped;
    private int _topics;
    private int _passingProducers;
    private long _restUntil;

    private List<Group> Partitions => sim.Topics.OfClients;

    public void Begin()
    {
        Repeat(sim.Parameters.ProduceEvery, Produce);
        sim.Topics.ForEach(BeginProducers);
        Repeat(sim.Parameters.ReadEvery, Read);
        Repeat(sim.Parameters.CommandEvery, Administer);
        Repeat(sim.Parameters.DeleteEvery, Delete);
    }

    public void Stop() => _stopped = true;

    /// <summary>Writes one record to a group; false when it has no leader.</summary>
    public bool Probe(int group)
    {
        if (sim.Leader(group) is not { } leader) return false;
        bool taken = false;
        leader.Node.Do(() => taken = sim.Groups[group].IsMetadata
            ? leader.Commands.Submit(new AllocateProducerIds(1)) : leader.Produce(1, 16) is not null);
        return taken;
    }

    public void Produce()
    {
        if (Partitions.Count == 0) return;
        int group = random.Pick(Partitions).Index;
        if (sim.Groups[group].Topic == Topics.Events && random.Chance(0.9)) return; // Its own writers keep it busy.
        int records = (int)random.Between(1, sim.Parameters.RecordsMax);
        int bytes = (int)random.Between(8, sim.Parameters.ValueBytesMax);
        if (Someone(group) is { } replica) replica.Node.Do(() => replica.Produce(records, bytes));
    }

    /// <summary>Writes a batch to a partition that a node leads. The replica proposes it before this returns.</summary>
    public void ProduceAtOnce(Node node)
    {
        if (_stopped || sim.Now < _restUntil || Partitions.Count == 0) return;
        if (node.Replicas[random.Pick(Partitions).Index] is not { IsLeading: true, IsHanging: false } replica) return;
        replica.Produce(1, (int)random.Between(8, sim.Parameters.ValueBytesMax));
        replica.Input(() => replica.Replica.TaskDue(ReplicaTask.Propose));
    }

    /// <summary>Deletes all records, which is the usual way to make room on a full disk.</summary>
    public void DeleteAll()
    {
        foreach (Group group in Partitions) Delete(group.Index, part: 1);
    }

    private void BeginProducers(Group group)
    {
        if (sim.Parameters.IdempotentEvery == 0 || !Partitions.Contains(group)) return;
        int id = ((sim.Former?.Number ?? 0) * 2 * ShortLived) + group.Index; // A new cluster assigns new ids.
        SimProducer producer = new(group.Check, random, id);
        Repeat(sim.Parameters.IdempotentEvery, () => Send(producer, group.Index));

        // Its records may be deleted long before its id is forgotten.
        SimProducer brief = new(group.Check, random, id + ShortLived);
        long end = random.Between(0, sim.Parameters.Duration / 4);
        Repeat(sim.Parameters.IdempotentEvery, () =>
        {
            if (sim.Now < end) Send(brief, group.Index);
        });
        BeginPassingProducers(group);
    }

    /// <summary>Producers start at any time, so their first batches meet all faults.</summary>
    private void BeginPassingProducers(Group group)
    {
        SimProducer? producer = null;
        Repeat(sim.Parameters.IdempotentEvery, () =>
        {
            if (producer is null && random.Chance(0.03))
                producer = new SimProducer(group.Check, random, (((sim.Former?.Number ?? 0) + 1) * PassingIds) + _passingProducers++);
            if (producer is null) return;
            Send(producer, group.Index);
            if (random.Chance(0.1)) producer = null;
        });
    }

    private void Send(SimProducer producer, int group)
    {
        if (Someone(group) is not { } replica) return;
        foreach (SimProducer.Batch batch in producer.ToSend(sim.Now, sim.Parameters.RecordsMax))
            replica.Node.Do(() => replica.Produce(batch));
    }

    private void Read()
    {
        int group = random.Pick(sim.Topics.Living).Index;
        if (Someone(group, anybodyChance: 0.7) is { } replica) replica.Node.Do(replica.Read);
    }

    /// <summary>Deletes some of a partition's first records.</summary>
    private void Delete()
    {
        if (Partitions.Count > 0) Delete(random.Pick(Partitions).Index, random.Unit());
    }

    private void Delete(int group, double part)
    {
        if (_stopped) return;
        if (Someone(group) is { IsShownAsLeader: true } replica) replica.Node.Do(() => replica.DeleteRecords(part));
    }

    private void Administer()
    {
        MetadataCommand command = NextCommand();
        if (Someone(0) is { } replica) replica.Node.Do(() => replica.Commands.Submit(command));
    }

    /// <summary>Every other topic is an unfinished copy.</summary>
    private NewTopic NextTopic()
    {
        bool isCopy = _topics % 2 == 0;
        NewTopic topic = new() { Name = $"topic{_topics++}", PartitionCount = 1 + random.Next(4), ReplicationFactor = 1 };
        return isCopy ? topic with { Configs = [new(ImportConfigs.Source, "elsewhere")] } : topic;
    }

    private MetadataCommand? RestartOf(string name)
    {
        TopicImage? topic = sim.Leader(0)?.Metadata?.Image.Topics.GetValueOrDefault(name);
        if (topic is null || ImportConfigs.SourceOf(topic.Configs) is null) return null;
        sim.Used.Add(Feature.RestartedImports);
        return new RestartImport(name, topic.Id);
    }

    private MetadataCommand NextCommand()
    {
        string topic = $"topic{random.Next(_topics + 1)}";
        return random.Next(6) switch
        {
            0 or 1 => new CreateTopics([NextTopic()]),
            2 => RestartOf(topic) ?? new DeleteTopics([TopicReference.ByName(topic)]),
            3 => new CreatePartitions([new MorePartitions(topic, 1 + random.Next(8))]),
            4 => new IncrementalAlterConfigs([new ConfigAlteration(
                ConfigResource.OfTopic(topic),
                [new ConfigChange("retention.ms", ConfigOperation.Set, $"{random.Between(1_000, 1_000_000)}")])]),
            _ => random.Chance(0.5)
                ? new AllocateProducerIds(1 + random.Next(1_000))
                : new RegisterBroker(
                    new NodeId(random.Next(sim.Nodes.Count)), [new BrokerEndpoint("PLAINTEXT", "localhost", 9092 + random.Next(9))], null),
        };
    }

    /// <summary>A node that leads, or believes so; sometimes any node.</summary>
    private ReplicaHost? Someone(int group, double anybodyChance = 0.2)
    {
        int start = random.Next(sim.Nodes.Count);
        bool anybody = random.Chance(anybodyChance);
        for (int i = 0; i < sim.Nodes.Count; i++)
        {
            Node node = sim.Nodes[(start + i) % sim.Nodes.Count];
            if (node.Replicas[group] is not { IsHanging: false } replica) continue;
            if (anybody || replica.IsLeading) return replica;
        }

        return null;
    }

    private void Repeat(long mean, Action action) => sim.Repeat(random, mean, () => _stopped, () =>
    {
        if (sim.Now < _restUntil) return;
        action();
        // All clients pause now and then, so that groups fall asleep.
        if (sim.Parameters.RestMax > 0 && random.Chance(0.003)) _restUntil = sim.Now + random.Between(0, sim.Parameters.RestMax);
    });
}
