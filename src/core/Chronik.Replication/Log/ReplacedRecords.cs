using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Sets records aside before the leader's log replaces them. Raft replaces only uncommitted entries, unless a voter was started from an
/// old backup of its folder. A replica cannot tell these cases apart: it learns of commits late, and forgets them in a restart.
/// </summary>
internal sealed class ReplacedRecords(GroupContext group, StateMachine machine)
{
    /// <summary>Call before the WAL drops the entries from an index on.</summary>
    public void BeforeTruncation(LogIndex from) => SetAside(() => from);

    /// <summary>Call before a snapshot replaces the entries. Its epochs show which records the leader lacks.</summary>
    /// <exception cref="InvalidDataException">The leader lacks records that this replica has applied.</exception>
    public void BeforeSnapshot(SnapshotPoint point, EpochHistory epochs)
    {
        if (group.Core.LastIndex >= point.Index && group.Core.TermAt(point.Index) == point.Term) return;
        SetAside(FindFirstReplaced);
        KafkaOffset last = new(machine.AppliedNext.Value - 1);
        if (Differs(last, machine.Epochs.EpochAt(last)))
            throw new InvalidDataException($"the committed record at offset {last} was lost by a majority: the leader has another one");

        LogIndex? FindFirstReplaced()
        {
            foreach (LogEntry entry in group.Node.Storage.Wal.ReadBatches(group.Id, group.Core.AppliedIndex.Next))
                if (IsReplaced(entry)) return entry.Index;
            return null;
        }

        bool IsReplaced(LogEntry entry)
        {
            RecordBatchView batch = new(entry.Payload.Span);
            return Differs(batch.LastOffset, batch.LeaderEpoch);
        }

        bool Differs(KafkaOffset offset, LeaderEpoch own)
        {
            if (offset >= point.LogEnd) return true;
            LeaderEpoch theirs = epochs.EpochAt(offset);
            bool areBothKnown = own != LeaderEpoch.Unknown && theirs != LeaderEpoch.Unknown;
            return offset >= point.LogStartOffset && areBothKnown && own != theirs;
        }
    }

    private void SetAside(Func<LogIndex?> findFirst)
    {
        if (group.Has(ReplicaFault.DiscardReplaced)) return;
        try
        {
            if (findFirst() is { } first && group.Node.Storage.SetAside.CopyEntries(group.Id, first) is { } folder)
                group.Effects.Report(new RecordsReplaced(group.Name, $"they are set aside in {folder}"));
        }
        catch (StorageException failure) when (failure.IsShortage || failure.IsConfirmedDamage)
        {
            // The replica must not wait: on a full disk, only the leader's next entries can delete records.
            group.Effects.Report(new RecordsReplaced(group.Name, $"they could not be set aside ({failure.Message})"));
        }
    }
}
