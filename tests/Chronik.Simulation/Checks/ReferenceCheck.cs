using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>Checks at the start of a node that every batch in its WAL can be read, also where the WAL only refers to it.</summary>
internal static class ReferenceCheck
{
    /// <returns>The size of all entries after the checkpoints.</returns>
    public static long ReadAll(NodeStorage storage)
    {
        long bytes = 0;
        foreach ((PartitionId group, RecoveredGroup found) in storage.Recovered)
        {
            foreach (LogEntry entry in found.Entries)
            {
                BufferSlice payload = storage.Wal.Read(group, entry.Index);
                bytes += payload.Length;
                payload.Release();
            }
        }

        return bytes;
    }
}
