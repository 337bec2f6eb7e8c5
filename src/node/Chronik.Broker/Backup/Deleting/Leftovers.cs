using System.Collections.Immutable;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Recognizes the objects of a replaced cluster whose records a recovery (a restore or a take-over) did not bring into the log. They may
/// be the only copy of those records, so they stay while the topic has a copy. The calls block.
/// </summary>
internal sealed class Leftovers(BackupContext context, StepInput input, CancellationToken cancellation)
{
    private readonly PartitionView _view = input.View;

    /// <inheritdoc cref="CleaningRecord.LastEpochs"/>
    public ImmutableDictionary<RemoteRange, LeaderEpoch> LastEpochs { get; private set; } = input.State.Cleaning.LastEpochs;

    /// <summary>If the surviving node lacked the whole partition, the log begins after them although no client has deleted them.</summary>
    public bool Contains(RemoteRange range)
    {
        // For a log that the survivor lacked, epochs and offsets jump much further than usual. Half of that jump tells the cases apart.
        bool survivorLackedLog = _view.Epoch.Value - range.Epoch.Value > RecoveryGaps.EpochsOfLostLog / 2
            && _view.LogStartOffset - range.Next > RecoveryGaps.OffsetsOfLostLog / 2;
        if (range.Epoch.Value > context.Ownership.FormerEpochOf(input.Id, _view)) return false;
        if (range.Next > _view.LogStartOffset && context.Ownership.Plan?.Find(input.Id).HasCutOff(range) == true) return true;
        bool isPart = _view.Remote.FindFrom(range.First) is { IsJoined: true } joined
            && joined.Contains(range) && joined.IsOfSameCluster(range);
        if (isPart) return false;
        return survivorLackedLog || Reconciler.IsBeyondLog(range, _view) || MayEndInGap(range) || HasOtherRecords(range);
    }

    /// <summary>
    /// A surviving node may have had uncommitted records that a later leader of the old cluster has replaced. The object's name does not
    /// show that, but the epoch of its last batch does.
    /// </summary>
    private bool HasOtherRecords(RemoteRange range)
    {
        bool knowsWriter = _view.Epochs.Starts.Any(start => start.Epoch == range.Epoch);
        if (knowsWriter || range.Next <= _view.LocalStartOffset) return false;
        KafkaOffset last = new(range.Next.Value - 1);
        if (LastEpochs.TryGetValue(range, out LeaderEpoch epoch)) return epoch != _view.Epochs.EpochAt(last);
        try
        {
            if (RangeObject.Read(context.Store, input.Id, range, cancellation) is not { } content) return false;
            epoch = new RecordBatchView(content.Batches.Span[content.PositionOf(last)..]).LeaderEpoch;
        }
        catch (InvalidDataException)
        {
            return true; // An operator may put an intact copy in its place.
        }

        LastEpochs = LastEpochs.Add(range, epoch);
        return epoch != _view.Epochs.EpochAt(last);
    }

    /// <summary>
    /// True if a recovery's jump may have skipped the range's last records. The log may not know the epochs of records that are only in the
    /// store. So this is assumed if the listed object for the range's last offset is only in the store, and is from a later cluster.
    /// </summary>
    private bool MayEndInGap(RemoteRange range)
    {
        if (range.Next <= _view.LogStartOffset) return false;
        if (_view.Remote.FindFrom(new KafkaOffset(range.Next.Value - 1)) is not { IsRewritten: false } listed) return false;
        return !_view.IsLocal(listed) && range.IsOfClusterBefore(listed.Epoch.Value);
    }
}
