namespace Chronik.Broker.Partitions;

/// <summary>Deliberate bugs in the copying to the object store. Only the simulator sets one, to show that it finds the bug.</summary>
internal enum BackupFault
{
    None,

    /// <summary>A leader copies a partition that no description names yet.</summary>
    CopyUndescribed,

    /// <summary>A missing object is made again from a log that has dropped tombstones since.</summary>
    CopyCompactedAgain,

    /// <summary>A new start of the log counts for a restore before the store has the records that were written earlier.</summary>
    DeleteBeforeCopy,

    /// <summary>The same for the deletion of a topic.</summary>
    DropTopicBeforeCopy,

    /// <summary>The parts of a joined object are deleted before the log lists that object in their place.</summary>
    DeleteBeforeJoin,
}
