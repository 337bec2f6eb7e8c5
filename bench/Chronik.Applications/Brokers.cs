using System.Diagnostics;

namespace Chronik.Applications;

/// <summary>One broker or a cluster, on this machine.</summary>
/// <param name="CaFile">Null for a port without TLS.</param>
internal sealed record Brokers(string Address, int[] Pids, string? CaFile = null)
{
    public double CpuSeconds() => Pids.Sum(pid =>
    {
        using Process process = Process.GetProcessById(pid);
        return process.TotalProcessorTime.TotalSeconds;
    });
}
