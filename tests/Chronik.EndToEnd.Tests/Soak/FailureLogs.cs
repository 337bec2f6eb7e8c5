using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Keeps the logs of a long test that has failed, because another run may not show the failure again.</summary>
internal static class FailureLogs
{
    /// <summary>Writes them into a folder in TestResults, and returns its path.</summary>
    public static string Keep(string name, TestCluster cluster, CopierLog copier, Findings findings)
    {
        string folder = Directory.CreateDirectory(Path.Combine(Shell.Repository, "TestResults", name)).FullName;
        File.WriteAllLines(Path.Combine(folder, "copier.log"), copier.Lines);
        File.WriteAllLines(Path.Combine(folder, "findings.txt"), findings.All);
        File.WriteAllLines(Path.Combine(folder, "history.txt"), findings.History.Lines);
        foreach (NodeProcess node in cluster.Nodes) File.WriteAllLines(Path.Combine(folder, $"node-{node.Id}.log"), node.Lines);
        return folder;
    }
}
