using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>Checks that the files are there which the WAL and the logs refer to.</summary>
internal static class ReferenceChecker
{
    /// <summary>Records in a file without a name would be lost at the next start.</summary>
    public static void RequireFiles(ReplicaHost host)
    {
        foreach (Segment segment in host.Log.Segments)
            if (!host.Node.Disk.Current.FileExists(segment.LogPath))
                throw new SimulationFailure($"node {host.Node.Id} has deleted {segment.LogPath}, which its log still uses");
    }

    /// <summary>At the start of a node, every batch in its WAL must be readable, also where the WAL only refers to it.</summary>
    /// <returns>The size of all entries after the checkpoints.</returns>
    public static long ReadAll(NodeStorage storage)
    {
        long bytes = 0;
        foreach ((PartitionId partitionId, RecoveredGroup found) in storage.Recovered)
        {
            foreach (LogEntry entry in found.Entries)
            {
                BufferSlice payload = storage.Wal.Read(partitionId, entry.Index);
                bytes += payload.Length;
                payload.Release();
            }
        }

        return bytes;
    }
}
