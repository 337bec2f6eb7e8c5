using Chronik.Broker.Backup;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation.Store;

/// <summary>
/// Runs the production restore command, first as a dry run. The production controller decides on it, for a new cluster that has only one
/// broker, and lacks the lost one's defaults.
/// </summary>
internal sealed class OperatorRestore(Simulation lost, string clusterId)
{
    private readonly SimRandom _random = new(lost.Parameters.Seed ^ 0x1057);

    private readonly DecisionContext _context = new()
    {
        Self = new NodeId(0),
        Settings = new BrokerSettings(new Dictionary<string, string>()) { HasObjectStore = true },
        NewTopicId = lost.Decisions.NewTopicId,
    };

    private MetadataImage _image = Formed(clusterId, lost.Parameters.Level);

    private ShellFault Fault => lost.Plant.Shell;

    public RestorePlan Run()
    {
        Decide(new RegisterBroker(_context.Self, [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null));
        RestoreRequest dryRun = new(IsDry: Fault != ShellFault.ClaimInDryRun, IsForced: true, Target: RestoreTarget.Point);
        RestorePlan dry = Repeat(dryRun, isReadOnly: true);
        if (_image.Topics.Count > 0) throw new SimulationFailure("a dry run creates topics");
        if (Fault == ShellFault.RestoreWithoutGap) ClaimWith(dry.MapPartitions((_, partition) => partition with { Skipped = null }));
        bool isExact = lost.Parameters.Store!.RestoresExactly && lost.Store!.Check.Restore.HasPoint;
        RestoreTarget target = isExact ? RestoreTarget.Exact : RestoreTarget.Point;
        RestorePlan plan = Repeat(new RestoreRequest(IsForced: true, Target: target), isReadOnly: false);
        foreach (RestoredTopic topic in plan.Topics) RequireAsBefore(topic.Topic);
        return plan;
    }

    /// <summary>Called without faults. Gives the store to a node that has taken over, unless that node takes it by itself.</summary>
    public static void FollowTakeOver(Simulation sim)
    {
        Node heir = sim.Standby!.Node;
        OperatorStore store = new(sim.Store!.Bucket, random: null, isReadOnly: false);
        sim.Recovery.RequireProgress(sim.Groups[0], "after the take-over");
        if (sim.Plant.Shell != ShellFault.InheritWithoutPlan) sim.RunFor(5 * sim.Parameters.Store!.SignMicros);
        sim.Heal();
        sim.Recovery.RequireProgress(sim.Groups[0], "after the take-over");
        NodeIdentity identity = heir.Storage!.Identity;
        if (StoreKeys.LatestOwner(store, default) == 0) return;
        LastOwner last = LastOwner.ReadFrom(store, default);
        sim.Used.Add(Feature.StoreTakenOver);
        if (last.Owner.ClusterId == identity.ClusterId) return;
        if (sim.Plant.Shell == ShellFault.InheritWithoutPlan)
        {
            last.Replace(identity.ClusterId, plan: null, default);
            return;
        }

        SurvivorLogs logs = new(heir.Services!.Context, heir.Services.Partitions);
        ClusterRestore restore = new(new ObjectStoreOptions(store) { Transfers = 1 }, heir.Services.Context.Metadata, submit: null!)
        {
            Predecessor = identity.Predecessor,
            Logs = logs,
        };
        if (!sim.RunUntil(() => heir.Services.Context.Metadata.Image.ClusterId == identity.ClusterId, sim.Parameters.ProgressWithin))
            throw new SimulationFailure("the node that has taken over does not learn its new cluster");
        if (!sim.RunUntil(() => logs.AreLoaded, sim.Parameters.ProgressWithin))
            throw new SimulationFailure("the node that has taken over does not start its partitions");
        restore.Restore(new RestoreRequest(IsForced: true)).GetAwaiter().GetResult();
    }

    private static MetadataImage Formed(string id, int level) =>
        MetadataImage.Empty.Apply(new LevelChanged(level), KafkaOffset.Zero).Apply(new ClusterFormed(id), KafkaOffset.Zero);

    /// <summary>The restore then counts as a repetition, and follows this plan.</summary>
    private void ClaimWith(RestorePlan plan) =>
        LastOwner.ReadFrom(new OperatorStore(lost.Store!.Bucket, random: null, isReadOnly: false), default)
            .Replace(clusterId, plan, default);

    /// <summary>The operator tries again until the store has answered every request.</summary>
    private RestorePlan Repeat(RestoreRequest request, bool isReadOnly)
    {
        PublishedMetadata metadata = new();
        metadata.Set(_image, new KafkaOffset(1));
        ObjectStoreOptions options = new(new OperatorStore(lost.Store!.Bucket, _random, isReadOnly)) { Transfers = 1 };
        ClusterRestore restore = new(options, metadata, (command, _) => Task.FromResult(Decide(WithPlant((RestoreTopics)command))));
        while (true)
        {
            try
            {
                return restore.Restore(request).GetAwaiter().GetResult().Plan;
            }
            catch (ObjectStoreException failure)
            {
                if (!failure.IsTransient) throw new SimulationFailure($"the restore is refused: {failure.Message}");
            }
        }
    }

    private MetadataCommand WithPlant(RestoreTopics command) => Fault switch
    {
        ShellFault.ForgetRetention => command with { Settings = null },
        ShellFault.RestoreAsNew => new CreateTopics([.. command.Topics.Select(one => one.Topic)]),
        _ => command,
    };

    private CommandDone Decide(MetadataCommand command)
    {
        Decision decision = MetadataMachine.Decide(_image, command, _context);
        foreach (MetadataRecord record in decision.Records) _image = _image.Apply(record, KafkaOffset.Zero);
        return new CommandDone(KafkaOffset.Zero, [.. decision.Results]);
    }

    /// <summary>With other settings, the new cluster could delete restored records.</summary>
    private void RequireAsBefore(StoredTopic stored)
    {
        if (!_image.TopicsById.TryGetValue(new TopicId(stored.Id), out TopicImage? topic) || topic.Partitions.Length != stored.Partitions)
            throw new SimulationFailure($"the topic {stored.Name} does not come back with its {stored.Partitions} partitions");
        SortedDictionary<string, string> defaults = MetadataBackup.TopicDefaultsOf(MetadataImage.Empty, lost.Decisions.Settings);
        foreach (string key in (string[])[TopicConfigs.RetentionMs, TopicConfigs.RetentionBytes, TopicConfigs.CleanupPolicy])
        {
            string before = stored.Configs.GetValueOrDefault(key) ?? defaults[key];
            string now = TopicConfigs.Value(_image, topic, _context.Self, _context.Settings, key);
            if (now != before) throw new SimulationFailure($"the topic {stored.Name} is restored with {key}={now}, it had {before}");
        }
    }
}
