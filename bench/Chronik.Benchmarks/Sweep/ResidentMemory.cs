using System.Globalization;

namespace Chronik.Benchmarks;

/// <summary>The peak of a process's resident memory, on Linux.</summary>
internal static class ResidentMemory
{
    /// <summary>Lowers the peak to the present value, and returns that.</summary>
    public static double ResetMiB(int pid)
    {
        File.WriteAllText($"/proc/{pid}/clear_refs", "5");
        return PeakMiB(pid);
    }

    /// <summary>0 once the process has ended.</summary>
    public static double PeakMiB(int pid)
    {
        try
        {
            return File.ReadLines($"/proc/{pid}/status").Where(line => line.StartsWith("VmHWM:", StringComparison.Ordinal))
                .Sum(line => double.Parse(line["VmHWM:".Length..^" kB".Length], CultureInfo.InvariantCulture) / 1024);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
