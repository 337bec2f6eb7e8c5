using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>Measures the volume that holds a directory.</summary>
/// <remarks>
/// On Windows, <see cref="DriveInfo"/> knows only drive letters: it refuses UNC paths, and overlooks a disk that is mounted in a folder.
/// </remarks>
internal static partial class Volume
{
    public static long FreeBytes(string directory) =>
        OperatingSystem.IsWindows() ? AskWindows(directory).Free : new DriveInfo(Path.GetFullPath(directory)).AvailableFreeSpace;

    public static long TotalBytes(string directory) =>
        OperatingSystem.IsWindows() ? AskWindows(directory).Total : new DriveInfo(Path.GetFullPath(directory)).TotalSize;

    private static (long Free, long Total) AskWindows(string directory)
    {
        string path = Path.GetFullPath(directory).TrimEnd('\\') + '\\'; // A UNC path must end with a backslash.
        if (GetDiskFreeSpace(path, out long free, out long total, out _)) return (free, total);
        throw new IOException($"cannot measure the free space of {directory}: {new Win32Exception(Marshal.GetLastPInvokeError()).Message}");
    }

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string directory, out long freeForUser, out long totalForUser, out long freeForAll);
}
