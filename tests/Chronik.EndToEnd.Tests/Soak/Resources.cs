using Chronik.EndToEnd.Tests.Clusters.Processes;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>The resources that the soak watches, on Linux.</summary>
internal static class Resources
{
    public static List<Growth> Of(NodeProcess node, string store) =>
    [
        new("memory in MiB", 64, () => Status(node, "RssAnon:") >> 10),
        new("threads", 20, () => Status(node, "Threads:")),
        new("handles", 100, () => Handles(node)),
        new("files", 100, () => Files(node.Data).Count()),
        new("logs and checkpoints in MiB", 16, () => MiB(Path.Combine(node.Data, "logs")) + MiB(Path.Combine(node.Data, "checkpoints"))),
        // The WAL grows until it has its spare files, of 128 MiB each.
        new("WAL in MiB", 3 * 128, () => MiB(Path.Combine(node.Data, "wal"))),
        new("object store in MiB", 16, () => MiB(store)),
    ];

    public static long Handles(NodeProcess node) => Directory.GetFileSystemEntries($"/proc/{node.ProcessId}/fd").Length;

    public static long Status(NodeProcess node, string name)
    {
        string found = File.ReadLines($"/proc/{node.ProcessId}/status").First(line => line.StartsWith(name, StringComparison.Ordinal));
        return long.Parse(found[name.Length..].Trim().Split(' ')[0], null);
    }

    // The node deletes files meanwhile. Exists also reads the length, so Length cannot fail after it.
    public static IEnumerable<FileInfo> Files(string folder) =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Where(file => file.Exists);

    private static long MiB(string folder) => Files(folder).Sum(file => file.Length) >> 20;
}
