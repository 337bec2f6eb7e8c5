
namespace Chronik.Broker.Partitions;

/// <summary>Determines what consumers may read from a follower (KIP-392).</summary>
public enum FollowerReadPolicy
{
    /// <summary>
    /// Linearizable: the follower asks the leader for the committed offset, waits until it has applied the log up to there, and then
    /// answers. So the reader sees everything that was acknowledged before. If no leader confirms, the answer is empty, never stale.
    /// </summary>
    Safe,

    /// <summary>
    /// The follower answers with the records that it knows to be committed, without asking the leader. They may be stale.
    /// </summary>
    Unsafe,

    /// <summary>Followers serve no consumers and send them to the leader.</summary>
    None,
}
