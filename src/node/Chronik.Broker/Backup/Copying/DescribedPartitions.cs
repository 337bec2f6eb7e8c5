using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// The partitions that the store's description names. A restore finds no others, so their leaders wait before they copy. Only the
/// scheduler's thread calls it.
/// </summary>
internal sealed class DescribedPartitions(BackupContext context)
{
    private readonly HashSet<PartitionId> _wanted = [];
    private Description _known = new([], long.MinValue, Format: 0);
    private bool _wantsNewerFormat;

    public void BeginScan()
    {
        _wanted.Clear();
        _wantsNewerFormat = false;
    }

    /// <summary>True once the description has a format that older programs refuse. Otherwise has it read again.</summary>
    public bool AllowsJoins()
    {
        _wantsNewerFormat = _known.Format < StoredJson.FormatWithJoins;
        return !_wantsNewerFormat;
    }

    /// <summary>
    /// True if a recently read description names the partition. Otherwise also makes <see cref="NextRead"/> read it again.
    /// </summary>
    public bool Contains(PartitionId id)
    {
        if (context.Options.PlantedFault == BackupFault.CopyUndescribed) return true;
        bool isKnown = _known.ReadAt >= context.CheckedSince && _known.Has(id);
        if (!isKnown) _wanted.Add(id);
        return isKnown;
    }

    public Job? NextRead()
    {
        if (_wanted.Count == 0 && !_wantsNewerFormat) return null;
        PartitionId[] wanted = [.. _wanted];
        return new Job(cancellation =>
        {
            long began = context.Node.Time.GetTimestamp();
            StoredCluster? cluster = StoredCluster.ReadLatest(context.Store, context.Ownership.Number, cancellation);
            Description read =
                new(cluster?.Topics.ToDictionary(topic => topic.Id, topic => topic.Partitions) ?? [], began, cluster?.Format ?? 0);
            return new JobResult(Array.Exists(wanted, read.Has), () => _known = read);
        });
    }

    private sealed record Description(Dictionary<Guid, int> PartitionCounts, long ReadAt, int Format)
    {
        public bool Has(PartitionId id) => id.Partition < PartitionCounts.GetValueOrDefault(id.Topic.Value);
    }
}
