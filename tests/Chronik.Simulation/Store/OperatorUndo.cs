using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Store;

/// <summary>
/// Runs the production 'topic restore' once, under faults, for the living or a deleted topic of ordinary clients. The new topic is then
/// checked like one that a new cluster restores.
/// </summary>
internal sealed class OperatorUndo(Simulation sim, SimRandom random)
{
    private const long RetryMicros = 500_000;

    private StoreWorker? _planner; // The node on which the command runs.
    private RestoreTopics? _command;
    private RestoredTopic? _plan;
    private Dictionary<PartitionId, RemoteRange[]> _namedBefore = [];
    private bool _stopped;

    /// <summary>True if a list of the plan has expired before the new topic could keep it.</summary>
    public bool IsTooLate { get; private set; }

    private bool IsDelayed => sim.Parameters.Store!.DelaysUndo;

    private bool IsCreated => sim.Topics.Committed.Topics.ContainsKey(Topics.Undone);

    private bool IsPlanning => _command is null && _planner is not null && sim.Nodes.Any(node => node.Store == _planner);

    public void Begin()
    {
        long beginsIn = IsDelayed ? sim.Parameters.Duration / 2 : random.Between(0, sim.Parameters.Duration);
        sim.After(beginsIn, () => sim.Repeat(random, RetryMicros, () => _stopped || IsCreated, Continue));
        sim.Topics.ForEach(group =>
        {
            // From then on, no deletion is under way that began before the new topic existed.
            if (group.Topic == Topics.Undone) sim.After(sim.Parameters.Store!.DeadlineMicros, () => IsTooLate |= LacksList(group));
        });
    }

    /// <summary>Called without faults. Afterwards, the new topic exists or never will.</summary>
    public void Stop()
    {
        _stopped = true;
        if (_command is null) Continue();
        if (!sim.RunUntil(() => !IsPlanning, sim.Parameters.ProgressWithin)) throw new SimulationFailure("'topic restore' does not end");
        if (_command is null) return;
        sim.Retry(Submit, () => IsCreated, "an undo");
        if (_plan!.Partitions.All(partition => partition.List is null)) return;
        sim.RunFor(sim.Parameters.Store!.DeadlineMicros);
        // The operator follows the advice of the partition's leader.
        if (IsTooLate) sim.Retry(() => Submit(new DeleteTopics([TopicReference.ByName(Topics.Undone)])), () => !IsCreated, "a deletion");
    }

    /// <summary>The plan of a partition of the new topic.</summary>
    public RestoredPartition PlanOf(Group undone) => _plan!.Partitions[undone.Id.Partition];

    /// <summary>The partition whose records a partition of the new topic gets.</summary>
    public Group SourceOf(int partition) => sim.Topics.Find(new PartitionId(new TopicId(_plan!.Topic.Id), partition))!;

    public FormerRecords RecordsOf(int partition)
    {
        Group source = SourceOf(partition);
        RemoteRangeChecker copy = sim.Store!.Check.Of(source);
        KafkaOffset end = _plan!.Partitions[partition].End;

        // The source goes on, and its deleted records may expire before they are restored.
        return new FormerRecords(source.Check, _command!.Epoch, end, () => source.IsDeleted ? end : copy.LogStart);
    }

    /// <summary>Unless they have expired, the new topic must have all records that the store had, also deleted ones.</summary>
    public void RequireKept(Group undone, HashSet<long> restored)
    {
        sim.Used.Add(Feature.Undo);
        Group source = SourceOf(undone.Id.Partition);
        if (!sim.Parameters.Store!.KeepsDeleted || source.MayBeCompacted) return;
        RemoteRange[] named = _namedBefore.GetValueOrDefault(source.Id, []);
        foreach (long offset in sim.Store!.Check.Of(source).History.Lasting.Where(offset => !restored.Contains(offset)))
        {
            if (Array.Exists(named, range => range.First.Value <= offset && offset < range.Next.Value))
                throw new SimulationFailure($"group {undone.Check.Name}: the undo lacks the record at {offset}, which the store had");
        }
    }

    private bool LacksList(Group undone) => PlanOf(undone).List is { } key && sim.Store!.Bucket.Read(key) is null;

    private void Continue()
    {
        if (_command is not null && !IsDelayed) Submit();
        else if (_command is null && !IsPlanning) Plan(random.Pick(sim.Nodes));
    }

    private void Plan(Node node)
    {
        if (node.Services?.Context.Metadata.Image.Level is not >= FeatureLevel.Oldest || !sim.Store!.Check.IsWhole) return;
        List<Group> candidates = sim.Groups.FindAll(group => group.Topic == Topics.Data);
        TopicRestoreRequest request = new(Topics.Data, Topics.Undone) { Id = random.Pick(candidates).Id.Topic.Value };
        _namedBefore = candidates.ToDictionary(group => group.Id, group => sim.Store.Check.Of(group).EverNamed.ToArray());
        _planner = node.Store!;
        ObjectStoreOptions options = _planner.CommandOptions;
        _planner.Start(stopped =>
        {
            try
            {
                int owner = NodeBackup.RequireOwner(options.Store, sim.ClusterId, stopped);
                TopicRestore restore = new(node.Services.Backups, _planner, options, owner, stopped);
                (RestoreTopics command, _plan) = restore.Plan(request, new OperatorNotes());
                _command = command with { Topics = [Repeatable(command.Topics[0])] };
            }
            catch (ObjectStoreException refusal)
            {
                if (sim.Trace.IsOn) node.Log($"the undo is refused: {refusal.Message}");
                _planner = null; // The store has not answered, or has nothing yet. The operator tries again.
            }
        });
    }

    /// <summary>The production id is random.</summary>
    private TopicToRestore Repeatable(TopicToRestore topic) => WithPlant(topic with { Id = sim.Decisions.NewTopicId() });

    private TopicToRestore WithPlant(TopicToRestore topic)
    {
        if (sim.Plant.Shell != ShellFault.UndoWithoutDeleted) return topic;
        return topic with { Source = topic.Source! with { Partitions = [.. _plan!.Partitions.Select(OutlineWithoutDeleted)] } };

        string OutlineWithoutDeleted(RestoredPartition plan, int partition)
        {
            long start = sim.Store!.Check.Of(SourceOf(partition)).LogStart.Value;
            return (plan with { From = Math.Min(Math.Max(start, plan.Begin.Value), plan.End.Value) }).ToOutline();
        }
    }

    private void Submit() => Submit(_command!);

    /// <summary>With fewer brokers, the topic would get too few replicas to survive the run's faults.</summary>
    private void Submit(MetadataCommand command)
    {
        if (sim.Leader(0) is { Commands.IsIdle: true } controller && controller.Metadata!.Image.Brokers.Count == sim.Nodes.Count)
            controller.Node.Do(() => controller.Commands.Submit(command));
    }
}
