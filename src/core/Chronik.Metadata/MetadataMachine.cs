using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on commands. Pure: the same image, command and context give the same decision.</summary>
/// <remarks>
/// Decides on the items of a command in order, and applies the records of each before the next one. A refused item adds no records and does
/// not stop the others. The rules are in the classes named <c>...Commands</c>.
/// </remarks>
internal static class MetadataMachine
{
    /// <summary>
    /// Returns the records that carry out a command, and the results for the client. The image must include all records of earlier
    /// decisions, also uncommitted ones, so that concurrent commands cannot contradict each other.
    /// </summary>
    public static Decision Decide(MetadataImage image, MetadataCommand command, DecisionContext context)
    {
        Draft draft = new(image, context);
        List<ItemResult> results = [];
        bool dropsRecords = false;
        switch (command)
        {
            case FormCluster form:
                results.Add(ClusterCommands.Form(draft, form));
                break;
            case ChangeLevel change:
                dropsRecords = change.ValidateOnly;
                results.Add(ClusterCommands.ChangeLevel(draft, change));
                break;
            case CreateTopics create:
                dropsRecords = create.ValidateOnly;
                results.AddRange(TopicCommands.Create(draft, create));
                break;
            case RestoreTopics restore:
                dropsRecords = restore.ValidateOnly;
                results.Add(RestoreCommands.Restore(draft, restore));
                dropsRecords |= results[0].Error != KafkaError.None;
                break;
            case DeleteTopics delete:
                results.AddRange(TopicCommands.Delete(draft, delete));
                break;
            case RestartImport restart:
                results.Add(ImportCommands.Restart(draft, restart));
                break;
            case CreatePartitions extend:
                dropsRecords = extend.ValidateOnly;
                results.AddRange(TopicCommands.AddPartitions(draft, extend));
                break;
            case AlterConfigs alter:
                dropsRecords = alter.ValidateOnly;
                results.AddRange(ConfigCommands.Alter(draft, alter));
                break;
            case IncrementalAlterConfigs alter:
                dropsRecords = alter.ValidateOnly;
                results.AddRange(ConfigCommands.Alter(draft, alter));
                break;
            case AllocateProducerIds allocate:
                results.Add(ClusterCommands.AllocateProducerIds(draft, allocate));
                break;
            case RegisterBroker register:
                results.Add(BrokerCommands.Register(draft, register));
                break;
            case ChangeIsr change:
                results.AddRange(change.Partitions.Select(partition => IsrCommands.Change(draft, change.Leader, partition)));
                break;
            case ChangeLiveness change:
                results.Add(BrokerCommands.ChangeLiveness(draft, change));
                break;
            case DrainBroker drain:
                results.Add(BrokerCommands.Drain(draft, drain));
                dropsRecords = results[0].Error != KafkaError.None;
                break;
            case DemoteBroker demote:
                dropsRecords = demote.ValidateOnly;
                results.Add(BrokerCommands.Demote(draft, demote));
                break;
            case AlterReassignments alter:
                results.AddRange(ReassignmentCommands.Alter(draft, alter));
                break;
            case ChangeReplicationFactor change:
                results.Add(FactorCommands.Change(draft, change));
                dropsRecords = change.ValidateOnly || results[0].Error != KafkaError.None;
                break;
            case CompleteReassignment complete:
                results.Add(ReassignmentCommands.Complete(draft, complete));
                break;
            case UnregisterBroker unregister:
                results.Add(BrokerCommands.Unregister(draft, unregister));
                break;
            case SecurityCommand security:
                dropsRecords = security is AlterQuotas { ValidateOnly: true };
                results.AddRange(SecurityCommands.Decide(draft, security));
                break;
            default:
                throw new ArgumentException($"no rule for {command.GetType().Name}", nameof(command));
        }

        return new Decision(dropsRecords ? [] : draft.Records, results);
    }
}
