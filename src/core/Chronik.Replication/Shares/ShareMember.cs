namespace Chronik.Replication;

/// <summary>A member of a share group, on one connection. Its locks end when it closes or loses the connection.</summary>
internal sealed record ShareMember(string Id, long Connection)
{
    /// <summary>Holds the locks that a new leader finds in the log, which does not name their members.</summary>
    internal static readonly ShareMember OfEarlierLeader = new("", Connection: -1) { KeepsLocks = true };

    /// <summary>True if the member takes its locks to the next leader, so the log must have them. Kafka's clients do not.</summary>
    internal bool KeepsLocks { get; init; }
}
