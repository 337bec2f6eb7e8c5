namespace Chronik.ObjectStore;

/// <summary>How far a restore goes back.</summary>
internal enum RestoreTarget
{
    /// <summary>Transactions, offsets and positions go back to the restore point. Other records come back as copied.</summary>
    Point,

    /// <summary>Every partition goes back to the restore point.</summary>
    Exact,

    /// <summary>All that the store has, regardless of the restore point.</summary>
    Latest,
}
