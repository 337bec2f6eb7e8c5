namespace Chronik.Replication;

/// <summary>Rules that a test switches off, to show that the simulator notices. Never set outside of tests.</summary>
internal enum ReplicaFault
{
    None,
    ReplyBeforeWrite, // Replies leave before the write that they promise is durable.
    AnswerBeforeCommit, // Producers get their answer once the leader has the records on disk, not when they are committed.
    AnswerBeforeWrite, // With acks=1, producers get their answer before the leader's write is durable.
    IgnoreMinInsync, // min.insync.replicas is ignored.
    ReadBeforeApplied, // Reads are answered before their index is applied.
    ForgetVote, // A restart forgets this node's vote.
    RelaxVotes, // With relaxed durability, votes are not synced either.
    SkipLogStart, // Followers keep the records that their leader deletes.
    InstallAtOnce, // A snapshot becomes durable before the entries that contradict it are gone.
    KeepProducers, // A snapshot does not replace the producers.
    BeginWithAnyBatch, // An unknown producer begins with the first batch that arrives, even if an earlier one is late.
    TrustOneFollower, // A sleeping leader trusts a single follower instead of a majority.
    TrustAllVoters, // A sleeping leader also trusts voters that never agreed to sleep.
    KeepContact, // A follower stops following its sleeping leader, but its node's pings go on renewing that leader's lease.
    DropTombstones, // Compaction drops tombstones although other members may still have the deleted records.
    ForgetAborted, // A snapshot's receiver forgets aborted transactions that the sender has compacted away.
    CompactUncopied, // Compaction removes records although the records that replace them are not in the object store yet.
    DeliverHeld, // A share group's member gets records that another one holds.
    DeliverWithoutLease, // A leader that may have been replaced delivers records to share groups.
    AcceptBeforeCommit, // Members of share groups get their answer before it is committed.
    ArchiveAtOnce, // A record that a share group's member gives back is never delivered again.
    CountUnsent, // A delivery counts although its response has not left the node.
    BeginAgain, // A share group that is told to begin again forgets its progress.
    AppendAnywhere, // A change of the schema registry is appended after changes that its decision has not seen.
    IgnoreProposedVersions, // A leader judges versions by the committed records alone.
    KeepProposedVersions, // A leader counts versions that it has proposed in an earlier term.
    JudgeBeforeIndexed, // A leader judges versions before its index has the whole log.
    ReadBeforeIndexed, // A read by key is answered before the index has the committed records.
    KeepStaleKeys, // An index reads on, although compaction has removed tombstones that it has not seen.
    IndexAborted, // The index has the records of aborted transactions.
    TrustSavedIndex, // A start believes that a saved index has the whole log.
    DeliverBeforeCommit, // A sender sends a batch whose entry is not committed.
    RenumberDelivery, // A new leader repeats the open delivery with a new producer id.
    ForgetOpenDelivery, // A new leader does not repeat the open delivery.
    DropRefusedDelivery, // A delivery counts as done although its target has refused it.
    DeliverEarly, // A delivery also takes the records that will soon be due.
    DeliverBeforeRead, // A schedule delivers before it has read all cancellations.
    DeliverAborted, // A schedule delivers the records of aborted transactions.
    SkipBehind, // A record counts as delivered because the cursor had passed its time when it appeared.
    DeleteWaiting, // Retention deletes records that wait.
    DeleteUnfinished, // A retention that was not chosen deletes unfinished jobs.
    FinishDeadApart, // The entry with a share group's dead letter does not mark the original record as finished; a later one does.
    SkipPause, // A record that a member gives back is free at once.
    DiscardReplaced, // Records that the leader's log replaces are not set aside.
    IgnoreLeadersTimeout, // A voter refuses other candidates only for its own election timeout, even if its leader's is longer.
    TransferWithoutLocks, // A leader hands over before the log has the newest locks of share groups.
    ProposeSharesLate, // The changes of share groups wait before they are proposed, so an ordered queue crawls.
    ForgetLocks, // A new leader delivers the records that members hold.
    KeepLocksForever, // The locks that a new leader finds in the log never end.
    ForgetKeys, // A new leader does not learn the keys of the records that were delivered before.
    FreeKeysBeforeCommit, // A key's next record is delivered before the end of the last one is committed.
    IgnoreRemovedKeys, // A record that compaction has removed blocks nothing, although another replica has it.
    FreeKeysSilently, // A commit that frees a key wakes no reader.
}
