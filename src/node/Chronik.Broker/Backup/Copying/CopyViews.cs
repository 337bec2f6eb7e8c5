using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>What a partition's log says about its copy in the store.</summary>
internal static class CopyViews
{
    /// <summary>
    /// Where the next range begins. The log of a standby that took over during a snapshot may begin after the last range. Records that were
    /// deleted before their upload leave a gap.
    /// </summary>
    public static KafkaOffset CopyEnd(this PartitionView view) =>
        new(Math.Max(view.Remote.End.Value, Math.Max(view.LogStartOffset.Value, view.LocalStartOffset.Value)));

    /// <summary>The first record that the store lacks. A copy that was turned off and on again begins with the local log.</summary>
    public static KafkaOffset UncopiedFrom(this PartitionView view) =>
        view.Remote.IsForgotten(view.LogStartOffset) ? view.LocalStartOffset : view.CopyEnd();

    /// <summary>False if some of a range's records are only in the store.</summary>
    public static bool IsLocal(this PartitionView view, RemoteRange range) =>
        range.First >= view.LocalStartOffset || view.LocalStartOffset <= view.LogStartOffset;

    /// <summary>The end of the last rewritten range; 0 without one. The store's newest list names the ranges before it.</summary>
    public static KafkaOffset RewrittenTo(this PartitionView view) => view.Remote.Listed.LastOrDefault(range => range.IsRewritten).Next;

    /// <summary>True if the store has objects of this partition for a restore, or will get them.</summary>
    public static bool HasCopy(this PartitionView view) => view.Remote.Listed.IsEmpty
        ? view.Config.IsRemote && !view.Remote.IsForgotten(view.LogStartOffset)
        : !view.Config.IsCopyDeleted;
}
