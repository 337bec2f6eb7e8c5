using Chronik.Model;

namespace Chronik.Raft;

/// <summary>How a leader sends entries to a peer.</summary>
internal enum ReplicationState : byte
{
    Probe = 0, // One message at a time, to find where the logs agree.
    Replicate = 1, // Several messages at once, within the window.
    Snapshot = 2, // Nothing: the peer needs a snapshot.
}

/// <summary>A leader's present knowledge of another member.</summary>
/// <param name="Match">The last entry that is known to be durable there.</param>
/// <param name="NextOffset">The log end offset that it last reported.</param>
/// <param name="IsRecovering">True if it lost its disk, and does not count yet.</param>
/// <param name="SilentTicks">
/// Ticks since its last accepted reply, or since its progress was reset or the group woke; 0 while asleep.
/// </param>
internal readonly record struct PeerProgress(
    LogIndex Match, KafkaOffset NextOffset, ReplicationState State, bool IsLost, bool IsRecovering, long SilentTicks);
