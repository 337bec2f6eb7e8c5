using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>Asks one coordinator to decide no commit for a moment, so that a restore point can note where all partitions end.</summary>
/// <param name="limitMs">No commit waits beyond this time after the hold has begun, even if the release never comes.</param>
internal sealed class CommitHold(int limitMs)
{
    public int LimitMs => limitMs;

    /// <summary>False for a partition whose marker the restore point can do without, such as one without a copy.</summary>
    public Func<TopicPartition, bool> NeedsMarker { get; init; } = _ => true;

    /// <summary>
    /// True from the moment when all decided commits have their needed markers, until the coordinator may decide the next one. It is never
    /// true again after that. Any thread may read it.
    /// </summary>
    public bool IsQuiet { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The partitions that lack the marker of a decided commit, needed or not. Any thread may read it.</summary>
    public IReadOnlyCollection<TopicPartition> Unmarked { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];
}
