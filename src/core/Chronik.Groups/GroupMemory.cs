using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Counts the memory for group members: their ids, metadata and assignments. All coordinators of a node share it, because clients choose
/// which coordinator they use. Thread-safe.
/// </summary>
/// <remarks>
/// One group may use a quarter, so that a single group cannot lock out the others. The last committed record of each group is not counted;
/// it has at most about the same size.
/// </remarks>
/// <param name="maxBytes">For all groups together; default 128 MiB.</param>
public sealed class GroupMemory(long maxBytes = 128L << 20)
{
    public const string Key = "chronik.groups.max-member-memory";

    private const int RebalancesShare = 16;

    private long _bytes;
    private long _rebalanceBytes;

    /// <summary>For all groups together.</summary>
    public long MaxBytes => maxBytes;

    public long MaxBytesPerGroup => maxBytes / 4;

    /// <summary>Used by all groups now.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Used for the groups' last rebalances. They give way to members, so no member is refused because of them.</summary>
    internal long RebalanceBytes => Interlocked.Read(ref _rebalanceBytes);

    internal bool HasTooManyRebalances => RebalanceBytes > Math.Min(maxBytes / RebalancesShare, maxBytes - Bytes);

    internal void AddRebalances(long bytes) => Interlocked.Add(ref _rebalanceBytes, bytes);

    internal void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Returns an error and its reason when the group may not use this many more bytes.</summary>
    internal KafkaError CheckRoom(Membership group, long bytes, out string? refusal)
    {
        refusal = null;
        if (bytes <= 0) return KafkaError.None;
        if (group.Bytes + bytes > MaxBytesPerGroup)
        {
            refusal = $"the members of group {group.Id} use {group.Bytes} bytes and need {bytes} more, but the limit for one group is "
                + $"{MaxBytesPerGroup}, a quarter of {Key} = {MaxBytes}";
            return KafkaError.GroupMaxSizeReached;
        }

        if (Bytes + bytes <= MaxBytes) return KafkaError.None;
        refusal = $"the members of group {group.Id} need {bytes} more bytes, but all groups together use {Bytes} of {Key} = {MaxBytes}";
        return KafkaError.CoordinatorNotAvailable;
    }
}
