using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>Deletes a part of a log: on request, by retention, or by compaction.</summary>
internal static class LogMaintenance
{
    /// <summary>Deletes a part of the records, if this replica leads.</summary>
    public static void DeleteRecords(this ReplicaHost host, double part)
    {
        if (!host.IsLeading) return;
        long records = host.Replica.View.HighWatermark.Value - host.Log.LogStartOffset.Value;
        host.DeleteRecords(host.Log.LogStartOffset + (long)(records * part));
    }

    public static void DeleteRecords(this ReplicaHost host, KafkaOffset start)
    {
        host.Group.GivenUpTo = Math.Max(host.Group.GivenUpTo, start.Value);
        host.Input(() => host.Replica.DeleteRecords(start, result =>
        {
            if (result.Error == KafkaError.None && !host.HasEnded) host.Check.Deleted(result.LowWatermark);
        }));
    }

    public static void ApplyRetention(this ReplicaHost host) => host.Input(host.Replica.ApplyRetention);

    /// <summary>Does the next step towards key.erase.ms, as a node's compactor does.</summary>
    public static void Erase(this ReplicaHost host)
    {
        ErasureStep step = host.Partition.Erasure.AdvanceRounds(host.Node.Services!.Context, host.View);
        if (host.Sim.Trace.IsOn && step != ErasureStep.Wait) host.Line($"erases: {step}");
        if (step == ErasureStep.CloseSegment) host.Input(host.Replica.CloseSegment);
        if (step == ErasureStep.Checkpoint) host.StartCheckpoint();
        if (step == ErasureStep.Clean) host.Compact();
    }

    /// <summary>Compacts a small part of the log.</summary>
    public static void Compact(this ReplicaHost host)
    {
        if (host.HasEnded || host.Replica.FindCleaningTerms() is not { } terms) return;
        if (host.Sim.Trace.IsOn) host.Line($"compacts; {host.Log.Cleaning}, tombstones may go to {terms.TombstonesTo}");
        if (!host.View.Config.IsCopied) host.Sim.Store?.Check.Of(host.Group).History.CompactedWithoutCopy(terms.Limit.Value);
        host.Group.HasDroppedUncopiedTombstones |=
            !terms.FollowsMarks && host.Log.Cleaning.RemovableTombstonesTo(terms) > host.View.Remote.End;
        using CleaningPass pass = host.Log.Clean(terms with { MemoryBytes = host.Sim.Random.Between(100, 10_000) });
        try
        {
            foreach (RewrittenSegments rewritten in pass.Run())
                using (rewritten) host.Input(() => host.Replica.ReplaceSegments(rewritten));
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            return; // The next pass tries again.
        }

        if (pass.Result is { } result) host.Input(() => host.Replica.CompactionEnded(result));
        if (host.Log.Cleaning.CleanedTo > KafkaOffset.Zero && host.Group.SharedKeys > 0) host.Sim.Used.Add(Feature.Compaction);
        if (!host.Node.Disk.IsSuspect) host.CheckValues();
    }
}
