namespace Chronik.Storage;

/// <summary>Rules of the log that a test switches off, to show that the simulator notices. Never set outside of tests.</summary>
internal enum StorageFault
{
    None,
    ReferBeforeSync, // A reference is written although its segment was not synced.
    ReferBeforeName, // A reference is written although the name of its segment was not synced.
    ReadSyncEndLate, // Batches that are placed during a sync count as synced.
    OvertakeDirect, // A write does not wait for an earlier direct write of its partition.
    OverwritePlaced, // After a truncation, the log continues in the same file.
    DeleteReferenced, // A checkpoint deletes files that later entries refer to.
    PublishUnchecked, // Placed batches are published although others were committed.
    CutReferenced, // A start removes all bytes that no checkpoint lists.
    CopyReferenced, // A start writes referenced batches a second time.
    IgnoreReferenced, // Referenced bytes do not count towards the size of the WAL.
    IgnoreFailedSync, // A failed sync of a segment is repeated.
    RemoveEmptySegment, // A deletion removes an empty last segment, whose name the next append uses again.
    EraseLaterVersions, // A deletion mark also erases the versions above its number.
    KeepEarlierVersions, // A deletion mark spares high versions from before the key's tombstone.
    KeepSpareFiles, // A purge of the WAL leaves its spare files.
    TrustIndexEnd, // A start does not check the end of an index, which no checkpoint has synced.
    SyncWithoutTail, // A segment is synced while its tail is still in memory.
    DropUnwrittenTail, // A tail that the disk has refused counts as written.
}
