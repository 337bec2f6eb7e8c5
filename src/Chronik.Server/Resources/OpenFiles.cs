using Chronik.Server.Configuration;
using Chronik.Storage;

namespace Chronik.Server.Resources;

/// <summary>
/// Divides the files that the process may open between the program itself, its HTTP port, partitions and clients. A connection counts as a
/// file. Without these shares, clients that leak connections would stop writes to partitions.
/// </summary>
/// <param name="limit">How many files the process may open (ulimit -n).</param>
internal sealed class OpenFiles(int limit, IDisk disk)
{
    private const int ForProgram = 288; // Mostly libraries; also the write-ahead log, and connections to other nodes.
    private const int PerPartition = 2; // The active segment and its index.
    private const int Closing = 16; // Refused connections that are being closed.
    private const int ClientReserve = 64; // Reserved for clients, up to a quarter of the shared files.

    public int Limit => limit;

    /// <summary>The limit of connections to all HTTP ports.</summary>
    public int HttpConnections => Math.Clamp(limit / 16, 16, 1000);

    /// <summary>
    /// How many files the storage may open now. Storage and clients together never use all files: the write-ahead log sometimes needs a new
    /// one, and every partition waits until it gets it.
    /// </summary>
    /// <param name="clients">The number of client connections.</param>
    public int ForStorage(long clients) => (int)Math.Max(1, Shared - Math.Max(clients, Math.Min(ClientReserve, Shared / 4)));

    /// <summary>How many client connections are allowed now. A quarter of the shared files is reserved for the storage.</summary>
    public int ForClients => Math.Max(1, Shared - Math.Max(disk.OpenFiles, Shared / 4));

    /// <summary>How many connections are allowed now on all ports together, including those that are being refused.</summary>
    public int ForPorts => ForClients + HttpConnections + Closing;

    /// <summary>The files that the storage and clients share. At least 4, so that a quarter is at least 1.</summary>
    private int Shared => Math.Max(4, limit - ForProgram - HttpConnections);

    /// <summary>Refuses to start if the process cannot open the files of all its partitions. Changes nothing on disk.</summary>
    /// <exception cref="ChronikStartException">The limit of open files is too low.</exception>
    public void RequireEnoughFor(string data)
    {
        DirectoryInfo logs = new(Path.Combine(data, "logs"));
        if (!logs.Exists) return;
        if (Needed(logs.EnumerateDirectories().Count()) <= limit) return;

        // Empty folders need no files. Finding them is slower, so it is done only if the count of all folders is too high.
        int partitions = logs.EnumerateDirectories().Count(log => log.EnumerateFiles().Any());
        if (Needed(partitions) <= limit) return;
        throw new ChronikStartException(
            $"chronik.data = {data}: its {partitions} partitions need {Needed(partitions)} open files, and the limit of this process is "
            + $"{limit}. Raise it: ulimit -n, LimitNOFILE of a systemd unit, or --ulimit nofile of docker");
    }

    private static int Needed(int partitions) => ForProgram + (PerPartition * partitions);
}
