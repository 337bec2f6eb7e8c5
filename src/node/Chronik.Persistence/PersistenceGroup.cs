using System.Security.Cryptography;
using System.Text;
using Chronik.Model;

namespace Chronik.Persistence;

/// <summary>
/// The storage group of a persistence id: a topic id that is derived from the persistence id, and a partition number that no partition has.
/// Both are part of the storage format and must never change.
/// </summary>
internal static class PersistenceGroup
{
    /// <summary>The partition number of all event logs.</summary>
    public const int EventsPartition = -1;

    /// <summary>The partition number of all snapshots.</summary>
    public const int SnapshotsPartition = -2;

    /// <summary>True if a recovered group belongs to the journal or the snapshot store, and not to a partition.</summary>
    public static bool Contains(PartitionId group) => group.Partition is EventsPartition or SnapshotsPartition;

    internal static PartitionId PartitionIdOf(string persistenceId, int partition)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(persistenceId), hash);
        return new PartitionId(new TopicId(new Guid(hash[..16], bigEndian: true)), partition);
    }
}
