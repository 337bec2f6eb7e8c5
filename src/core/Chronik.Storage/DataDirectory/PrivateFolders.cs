using System.Runtime.Versioning;

namespace Chronik.Storage;

/// <summary>
/// Keeps other users of the machine from reading records and credentials. <see cref="FileDisk"/> creates folders with mode 0700; earlier
/// versions and copies of a data directory do not.
/// </summary>
internal static class PrivateFolders
{
    internal const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly string[] Names = [DataDirectory.WalName, DataDirectory.CheckpointsName, DataDirectory.LogsName];

    /// <summary>
    /// Sets mode 0700 on the node's world-readable folders. The data directory itself stays as it is: it may be a mount point, or have
    /// other files.
    /// </summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="warning">Called for each folder that was or still is world-readable.</param>
    public static void Close(string directory, Action<string> warning)
    {
        if (OperatingSystem.IsWindows() || !OthersMayEnter(directory)) return;
        foreach (string folder in Names.Select(name => Path.Combine(directory, name)))
        {
            if (!OthersMayEnter(folder)) continue;
            warning(TryMakePrivate(folder)
                ? $"every user of this machine could read {folder}; it now has mode 0700"
                : $"every user of this machine can read records and credentials in {folder}; run chmod 700 {directory}");
        }
    }

    [UnsupportedOSPlatform("windows")]
    private static bool OthersMayEnter(string folder) => File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherExecute);

    [UnsupportedOSPlatform("windows")]
    private static bool TryMakePrivate(string folder)
    {
        try
        {
            File.SetUnixFileMode(folder, OwnerOnly);
            return !OthersMayEnter(folder); // Some network file systems ignore modes.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
