namespace Chronik.Model;

/// <summary>
/// How far numbers jump after a restore or a take-over. The lost cluster may have used numbers that its copy does not show, and clients
/// remember them.
/// </summary>
internal static class RecoveryGaps
{
    /// <summary>A consumer that had read lost records continues after them, and misses no new record.</summary>
    public const int Offsets = 1_000_000_000;

    /// <summary>Clients ignore a leader whose epoch is lower than one that they have seen.</summary>
    public const int Epochs = 1_000;

    /// <summary>
    /// The jump for a partition of which the surviving node has no log: more offsets than a partition uses between two recoveries.
    /// </summary>
    public const long OffsetsOfLostLog = 1_000L * Offsets;

    /// <summary>The same for its epochs.</summary>
    public const int EpochsOfLostLog = 1_000 * Epochs;

    /// <summary>
    /// More producer ids than a cluster ever hands out. So the next producer id, divided by this jump, counts the recoveries.
    /// </summary>
    public const long ProducerIds = 1_000_000_000_000;

    /// <summary>Records name their schema by its id, and producers cache it.</summary>
    public const int SchemaIds = 1_000_000;

    /// <summary>An election raises the epoch by little, so half of a recovery's jump tells the two apart.</summary>
    public static bool IsRecoveryBetween(int earlierEpoch, int laterEpoch) => laterEpoch - earlierEpoch >= Epochs / 2;

    /// <summary>Rises with each recovery of a cluster or of its predecessors; 0 if there was none.</summary>
    public static int CountRecoveries(long nextProducerId) => (int)(nextProducerId / ProducerIds);
}
