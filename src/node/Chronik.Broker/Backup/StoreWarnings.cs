using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Tests how the store behaves when this node becomes the controller, and then once an hour. It warns in the log and in the
/// status, and refuses nothing: such a store is better than none. Only the scheduler's thread calls it.
/// </summary>
internal sealed class StoreWarnings(BackupContext context)
{
    private (LeaderEpoch Epoch, long CheckedSince)? _probedFor;
    private StoreTraits? _traits;

    /// <summary>
    /// A probe is due whenever this pair changes: the controller's epoch, and the timestamp at which the latest hourly check of the store
    /// began. Null unless this node is the controller.
    /// </summary>
    private (LeaderEpoch Epoch, long CheckedSince)? WantedProbe =>
        context.Partitions.Find(PartitionId.Metadata)?.PublishedView is { IsLeader: true } view ? (view.Epoch, context.CheckedSince) : null;

    /// <summary>Updates the warnings. Call it in each scan of the scheduler, because a topic may get key.erase.ms at any time.</summary>
    public void Observe()
    {
        List<string> warnings = WantedProbe is null || _traits is null ? [] : [.. WarningsOf(_traits)];
        if (WantedProbe is not null && context.Backups.Points.ControllerReport.DescribeLeftOut() is { } leftOut) warnings.Add(leftOut);
        foreach (string warning in warnings.Except(context.Status.Warnings)) context.Logger.Warning("{0}", warning);
        context.Status.Warnings = warnings;
    }

    public Job? NextProbe()
    {
        if (WantedProbe is not { } wanted || wanted == _probedFor) return null;
        return new Job(cancellation =>
        {
            StoreTraits found = StoreProbe.Run(context.Options.Store, $"{context.Node.Self}", cancellation);
            return JobResult.Done(() => (_traits, _probedFor) = (found, wanted));
        });
    }

    private IEnumerable<string> WarningsOf(StoreTraits traits)
    {
        if (!traits.HonoursConditionalWrites)
        {
            yield return $"{context.Store.Name} ignores conditional writes (If-None-Match), so two clusters could both take it, and "
                + "overwrite each other's objects. Use a server that supports them.";
        }

        if (traits.KeepsVersions && context.Node.Metadata.Image.Topics.Values.Any(Erases))
        {
            yield return $"{context.Store.Name} keeps old versions of objects, so records that key.erase.ms has erased stay readable "
                + "there. Turn versioning off, or let a lifecycle rule delete old versions in time.";
        }
        else if (traits.DeletesSoftly && context.Node.Metadata.Image.Topics.Values.Any(Erases))
        {
            yield return $"{context.Store.Name} has soft delete, so records that key.erase.ms has erased can be recovered there until "
                + "its retention ends. Turn soft delete for blobs off, or add its days to the time that an erasure takes.";
        }
    }

    private bool Erases(TopicImage topic) => KeyIndexConfigs.EraseMsOf(topic.Configs) is not null
        && RemoteConfigs.IsRemote(context.Node.Metadata.Image, topic, context.Node.Self, context.Node.Settings);
}
