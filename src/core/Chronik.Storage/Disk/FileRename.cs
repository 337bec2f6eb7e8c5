using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>
/// Renames a file so that the new name can survive a power failure. On Unix, the caller syncs the folder afterwards. On Windows, folders
/// are not synced, so the rename itself waits for the disk, which <see cref="File.Move(string, string, bool)"/> does not ask for.
/// </summary>
internal static partial class FileRename
{
    private const uint ReplaceExisting = 1;
    private const uint CopyAllowed = 2;
    private const uint WriteThrough = 8;

    private const int FileNotFound = 2;
    private const int PathNotFound = 3;
    private const int AccessDenied = 5;
    private const int NameTooLong = 206;
    private const int Win32Failure = unchecked((int)0x80070000);

    private const int MaxPath = 260;

    /// <summary>Does not sync the file's content.</summary>
    public static void Move(string from, string to, bool overwrite)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.Move(from, to, overwrite);
            return;
        }

        uint flags = WriteThrough | CopyAllowed | (overwrite ? ReplaceExisting : 0);
        if (MoveFileEx(WindowsPath(Path.GetFullPath(from)), WindowsPath(Path.GetFullPath(to)), flags)) return;
        int error = Marshal.GetLastPInvokeError();
        // If the source is missing, report a missing file, also when Windows reports a missing folder.
        throw Failure(File.Exists(from) || error != PathNotFound ? error : FileNotFound, from, to);
    }

    /// <summary>Windows accepts a long path only with a prefix.</summary>
    internal static string WindowsPath(string fullPath) => fullPath switch
    {
        { Length: < MaxPath } or ['\\', '\\', '?' or '.', '\\', ..] => fullPath,
        ['\\', '\\', .. string share] => $@"\\?\UNC\{share}",
        _ => $@"\\?\{fullPath}",
    };

    /// <summary>The kind and HResult that .NET gives to a Windows error. <see cref="FileRetry"/> decides by them.</summary>
    internal static Exception Failure(int error, string from, string to)
    {
        string message = $"{Marshal.GetPInvokeErrorMessage(error)} ('{from}' to '{to}')";
        return error switch
        {
            FileNotFound => new FileNotFoundException(message, from),
            PathNotFound => new DirectoryNotFoundException(message),
            AccessDenied => new UnauthorizedAccessException(message),
            NameTooLong => new PathTooLongException(message),
            _ => new IOException(message, Win32Failure | error),
        };
    }

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFileEx(string from, string to, uint flags);
}
