using System.Runtime.InteropServices;

namespace Chronik.Server.Resources;

/// <summary>Asks the system how many files this process may open (ulimit -n).</summary>
internal static partial class OpenFileLimit
{
    private const int ResourceLinux = 7; // RLIMIT_NOFILE
    private const int ResourceMac = 8;

    /// <summary>The .NET runtime has already raised the limit to the highest allowed value. Windows has no such limit.</summary>
    public static int OfProcess()
    {
        if (OperatingSystem.IsWindows()) return int.MaxValue;
        if (GetLimit(OperatingSystem.IsLinux() ? ResourceLinux : ResourceMac, out Limits limits) != 0) return int.MaxValue;
        return int.CreateSaturating(limits.Soft); // "Unlimited" is a huge number.
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out Limits limits);

    private readonly record struct Limits(ulong Soft, ulong Hard);
}
