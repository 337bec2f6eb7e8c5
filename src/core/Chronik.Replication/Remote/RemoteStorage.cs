using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Writes changes in the object store into the partition's log. On a leader that restores the partition, it also appends the batches from
/// the store. The partition serves no clients before that has ended.
/// </summary>
internal sealed class RemoteStorage(GroupContext group, StateMachine machine, IStepper raft)
{
    private bool CanRestore => machine.IsRestoring && group.Core.HasCommittedInTerm && !machine.HasShortage;

    /// <summary>Gives all later elections terms above those of the cluster that a restored or imported topic comes from.</summary>
    public void AdoptTerm()
    {
        Term used = new(Math.Max(group.Config.RestoredEpoch, group.Config.ImportedEpoch));
        if (used > group.Core.Term) raft.Step(RaftInput.AdoptTerm(used));
    }

    /// <returns>True if it was proposed. The change is valid once the view shows it.</returns>
    public bool ChangeLog(RemoteLogChange change)
    {
        // A second completion would set share groups and the schedule back after they have begun.
        bool mayChange = change.CompletesRestore ? CanRestore && !IsPending(EntryKind.Remote) : group.Core.HasCommittedInTerm;
        if (!mayChange) return false;
        if (machine.Remote.IsEmpty && change.MayBeFirst)
        {
            if (IsPending(EntryKind.LogStart)) return false; // The partition's start is not known yet.
            change = change with { LocalStart = StartAfter(change) };
        }

        List<ProposedEntry> entries = [];
        if (change.LogStart > KafkaOffset.Zero) Add(EntryKind.LogStart, LogStartEntry.ToBytes(change.LogStart));
        KafkaOffset logStart = StartAfter(change); // A group that began earlier would count the offsets before it as dropped.
        foreach ((string id, KafkaOffset start) in change.ShareStarts)
            Add(EntryKind.Share, new ShareChange(ShareChangeKind.Start, id) { Start = start > logStart ? start : logStart }.ToBytes());
        if (change.Cursor is { } cursor)
            Add(EntryKind.Move, new DeliveryChange(DeliveryChange.Schedule, null) { Cursor = cursor }.ToBytes());
        Add(EntryKind.Remote, change.ToBytes());
        bool accepted = raft.Step(RaftInput.Propose(entries));
        foreach (ProposedEntry entry in entries) entry.Payload.Release();
        return accepted;

        void Add(EntryKind kind, byte[] payload) =>
            entries.Add(new ProposedEntry(kind, group.Core.NextOffset, group.Node.Buffers.Copy(payload)));
    }

    /// <summary>Appends batches from the store. They have their offsets and epochs already.</summary>
    /// <param name="batches">The caller keeps its reference.</param>
    /// <returns>The new end of the log; null if this member does not restore the partition, or the batches do not follow its log.</returns>
    public KafkaOffset? RestoreBatches(BufferSlice batches)
    {
        if (!CanRestore) return null;
        List<ProposedEntry> entries = [];
        BatchWalk walk = new(batches.Span, group.Core.NextOffset);
        while (walk.MoveNext())
        {
            int size = walk.Current.Bytes.Length;
            entries.Add(new ProposedEntry(
                EntryKind.Batch, walk.Next, new BufferSlice(batches.Buffer, batches.Start + walk.Bytes - size, size)));
        }

        if (walk.Damage is not null) return null;
        return entries.Count == 0 || raft.Step(RaftInput.Propose(entries)) ? group.Core.NextOffset : null;
    }

    private bool IsPending(EntryKind kind) => group.Core.UnappliedTo(group.Core.LastIndex).Any(entry => entry.Kind == kind);

    /// <summary>Where the partition begins once a change is applied.</summary>
    private KafkaOffset StartAfter(RemoteLogChange change)
    {
        long restored = Math.Max(change.LogStart.Value, change.CompletesRestore ? change.AddedStart.Value : 0);
        return new KafkaOffset(Math.Max(machine.LogStartOffset.Value, Math.Min(restored, group.Core.NextOffset.Value)));
    }
}
