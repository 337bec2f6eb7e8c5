using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Simulation.World;

/// <summary>
/// Changes settings, adds partitions, and deletes and creates topics. It asks without care, and the production controller decides. At the
/// end, it takes back the changes that are meant to stop records.
/// </summary>
internal sealed class Operator(Simulation sim, SimRandom random)
{
    private const int PartitionsMax = 4;
    private const int GroupsForRepairs = 30;

    /// <summary>Settings with a value that may stop deliveries or uploads.</summary>
    private static readonly (string Key, string Value)[] Obstacles =
    [
        (SchemaConfigs.ValueValidation, "true"),
        (DeadLetterConfigs.Consent, "false"),
        (TopicConfigs.MaxMessageBytes, "300"),
        (TopicConfigs.RemoteCopyDisable, "true"),
        ("schedule.max.records", "5"),
    ];

    private readonly TopicImage[] _topics = [.. sim.Topics.OfClients.Select(group => group.Topic).Distinct()
        .Where(name => !TopicNames.IsInternal(name)).Select(name => sim.Topics.First.Topics[name])];

    private bool _stopped;

    private MetadataImage Image => sim.Topics.Committed;

    private bool HasSpareGroups => sim.Groups.Count + GroupsForRepairs < sim.Topics.GroupsMax;

    /// <param name="value">Null removes the setting.</param>
    public static IncrementalAlterConfigs Setting(ConfigResource resource, string key, string? value) =>
        new([new ConfigAlteration(resource, [new ConfigChange(key, value is null ? ConfigOperation.Delete : ConfigOperation.Set, value)])]);

    public void Begin()
    {
        sim.Repeat(random, sim.Parameters.OperatorEvery, () => _stopped, () => Submit(NextChange));
        sim.Repeat(random, 700_000, () => _stopped, () => Submit(NextRepair));
    }

    /// <summary>Called without faults. Afterwards, all topics exist and take records, and no change is on its way.</summary>
    public void Repair()
    {
        _stopped = true;
        sim.Recovery.RequireProgress(sim.Groups[0], "before the operator's repairs");
        for (long end = sim.Now + sim.Parameters.ProgressWithin; !IsRepaired(); sim.RunFor(200_000))
        {
            if (sim.Now > end) throw new SimulationFailure($"the operator's repair is not carried out: {NextRepair()}");
            Submit(NextRepair);
        }

        bool IsRepaired() => sim.Leader(0) is { Commands.IsIdle: true } && NextRepair() is null;
    }

    private static IncrementalAlterConfigs Setting(string topic, string key, string? value) =>
        Setting(ConfigResource.OfTopic(topic), key, value);

    private void Submit(Func<MetadataCommand?> next)
    {
        if (sim.Leader(0) is { Node.IsPaused: false, Commands.IsIdle: true } controller && next() is { } command)
            controller.Node.Do(() => controller.Commands.Submit(command));
    }

    private MetadataCommand? NextChange()
    {
        TopicImage first = random.Pick(_topics);
        string name = first.Name;
        (string key, string value) = random.Pick(Obstacles);
        return random.Next(10) switch
        {
            0 when HasSpareGroups => new DeleteTopics([TopicReference.ByName(name)]),
            1 when HasSpareGroups => AddPartition(name),
            2 => Setting(name, TopicConfigs.KeyIndex, random.Pick(["on", "on", "off", "versions"])),
            3 => Setting(name, TopicConfigs.RetentionBytes, $"{random.Logarithmic(1 << 10, 64 << 10)}"),
            4 when first.Configs.GetValueOrDefault(TopicConfigs.CleanupPolicy) == "compact,delete" =>
                Setting(name, TopicConfigs.CleanupPolicy, random.Pick(["compact", "delete", "compact,delete"])),
            5 when sim.Parameters.HasLetters =>
                Setting(ConfigResource.OfGroup(ShareClient.GroupId), DeadLetterConfigs.Topic, random.Pick(Topics.Letters)),
            6 or 7 when sim.Former is null => Resume(sim.Clocks.TrueMs - random.Next(20_000)),
            _ => Setting(name, key, value),
        };
    }

    private MetadataCommand? NextRepair()
    {
        foreach (TopicImage first in _topics)
        {
            if (!Image.Topics.TryGetValue(first.Name, out TopicImage? topic)) return CreateAgain(first);
            foreach ((string key, string value) in Obstacles)
                if (topic.Configs.GetValueOrDefault(key) == value) return Setting(topic.Name, key, first.Configs.GetValueOrDefault(key));
            bool awaitsResume = topic is { Name: Topics.Later, RestoredPartitions: > 0 }
                && !topic.Configs.ContainsKey(ScheduleConfigs.ResumeAt) && sim.Topics.Of(Topics.Later).Exists(LacksCursor);
            if (awaitsResume) return Resume(WallClocks.FirstDay.AddDays(-1).ToUnixTimeMilliseconds());
        }

        return null;
    }

    private bool LacksCursor(Group group) =>
        sim.Former!.Plan.Find(group.Id) is { Ranges.Count: > 0, Positions: null or { Schedule: null } };

    private static IncrementalAlterConfigs Resume(long timeMs) => Setting(Topics.Later, ScheduleConfigs.ResumeAt, $"{timeMs}");

    private CreatePartitions? AddPartition(string name) =>
        sim.Leader(0)!.Metadata!.Image.Topics.GetValueOrDefault(name) is { Partitions.Length: < PartitionsMax } topic
            ? new([new MorePartitions(name, topic.Partitions.Length + 1, [Replicas(topic.ReplicationFactor)])])
            : null;

    private CreateTopics CreateAgain(TopicImage first)
    {
        int former = sim.Groups.Last(group => group.Topic == first.Name).Id.Partition + 1;
        IEnumerable<int> partitions = Enumerable.Range(0, 1 + random.Next(former));
        NewTopic topic = new()
        {
            Name = first.Name,
            Assignments = [.. partitions.Select(partition => new PartitionAssignment(partition, Replicas(sim.Parameters.Replicas)))],
            Configs = [.. first.Configs.Select(config => new KeyValuePair<string, string?>(config.Key, config.Value))],
        };
        return new CreateTopics([topic]);
    }

    private NodeId[] Replicas(int count) => [.. random.Shuffled(sim.Parameters.VotingNodes).Take(count).Select(id => new NodeId(id))];
}
