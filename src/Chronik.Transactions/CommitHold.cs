namespace Chronik.Transactions;

/// <summary>Asks one coordinator to decide no commit for a moment, so that a restore point can note where all partitions end.</summary>
/// <param name="limitMs">No commit waits beyond this time after the hold has begun, even if the release never comes.</param>
internal sealed class CommitHold(int limitMs)
{
    public int LimitMs => limitMs;

    /// <summary>
    /// True from the moment when all decided commits have their markers, until the coordinator may decide the next one. It is never true
    /// again after that. Any thread may read it.
    /// </summary>
    public bool IsQuiet { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
