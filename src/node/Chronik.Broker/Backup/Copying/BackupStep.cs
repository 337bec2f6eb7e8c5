using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

internal enum BackupStep
{
    /// <summary>Compares the store with the log, because the leader does not know what the store has.</summary>
    Reconcile,

    /// <summary>Stores a start of the log that the <see cref="DeletionGate"/> has let through.</summary>
    NoteDeletion,

    Upload,

    /// <summary>Makes the log name the object that was written last.</summary>
    Confirm,

    /// <summary>Writes a missing object again.</summary>
    Repair,

    Rewrite,

    /// <summary>Writes one object in place of small ones.</summary>
    Join,

    /// <summary>Deletes objects that are no longer needed.</summary>
    Clean,

    /// <summary>Compares the store with the log again: once an hour, and after a verification has found a fault.</summary>
    Recheck,
}

/// <summary>All that the job of a step knows of its partition. The view and the state are those at the job's start.</summary>
internal sealed record StepInput(Partition Partition, PartitionView View, CopyState State)
{
    public PartitionId Id => Partition.Id;
}

/// <param name="HasAdvanced">False if the next step has to wait.</param>
/// <param name="Change">The scheduler applies it to the present state, in which deletions may have been released meanwhile.</param>
internal readonly record struct StepResult(bool HasAdvanced, Func<CopyState, CopyState>? Change = null)
{
    public static StepResult Waits => new(HasAdvanced: false);

    public static StepResult Done(Func<CopyState, CopyState> change) => new(HasAdvanced: true, change);
}
