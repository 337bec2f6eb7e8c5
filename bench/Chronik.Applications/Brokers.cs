using System.Diagnostics;

namespace Chronik.Applications;

/// <summary>One broker or a cluster, on this machine.</summary>
internal sealed record Brokers(string Address, int[] Pids)
{
    public double CpuSeconds() => Pids.Sum(pid =>
    {
        using Process process = Process.GetProcessById(pid);
        return process.TotalProcessorTime.TotalSeconds;
    });
}
