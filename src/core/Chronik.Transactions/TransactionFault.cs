namespace Chronik.Transactions;

/// <summary>Bugs that a coordinator could make. Tests plant them to prove that their simulation notices.</summary>
internal enum TransactionFault
{
    None,

    /// <summary>The record of the next transaction replaces a decision whose markers are not all committed.</summary>
    BeginBeforeMarkers,

    /// <summary>The next transaction begins before the record that replaces the decision is committed.</summary>
    BeginBeforeRecord,
}
