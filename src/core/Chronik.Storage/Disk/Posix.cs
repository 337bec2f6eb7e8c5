using System.ComponentModel;
using System.Runtime.InteropServices;
using Chronik.Model;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage;

/// <summary>
/// System calls that .NET does not offer: pwritev without an allocation per call, fdatasync, sync_file_range, posix_fadvise, link, statx,
/// syncs that report their failure, and locks of directories.
/// </summary>
internal static unsafe partial class Posix
{
    private const int SlicesPerCall = 1024;
    private const int CloseOnExecLinux = 0x80000;
    private const int CloseOnExecMac = 0x1000000;
    private const int LockExclusive = 2;
    private const int LockNonBlocking = 4;
    private const uint WaitBefore = 1;
    private const uint StartWrite = 2;
    private const int DontNeed = 4;
    private const int EmptyPath = 0x1000; // AT_EMPTY_PATH
    private const uint StatxLinks = 4; // STATX_NLINK
    private const int FullFsync = 51;
    private const int Interrupted = 4;
    private const int WouldBlockLinux = 11;
    private const int WouldBlockMac = 35;
    private const int NoEntry = 2;
    private const int NotPermitted = 1;
    private const int AlreadyExists = 17;
    private const int InvalidArgument = 22;
    private const int TooManyInSystem = 23;
    private const int TooManyOpenFiles = 24;
    private const int UnknownControl = 25; // ENOTTY
    private const int NoSpace = 28;
    private const int NotImplemented = 38;
    private const int NotSupportedMac = 45;
    private const int QuotaExceededMac = 69;
    private const int NotSupportedLinux = 95;
    private const int OperationNotSupportedMac = 102;
    private const int QuotaExceededLinux = 122;
    private const int WindowsTooManyOpenFiles = unchecked((int)0x80070004);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);
    private const int WindowsDiskFull = unchecked((int)0x80070070);

    internal static void WriteGathered(SafeFileHandle handle, ReadOnlySpan<BufferSlice> slices, long position, string path)
    {
        IoVector* vectors = stackalloc IoVector[Math.Min(slices.Length, SlicesPerCall)];
        while (!slices.IsEmpty)
        {
            int count = Math.Min(slices.Length, SlicesPerCall);
            long total = 0;
            for (int i = 0; i < count; i++)
            {
                BufferSlice slice = slices[i];
                // The arrays of pooled buffers stay pinned, so their addresses are stable.
                vectors[i].Base = slice.Buffer is null
                    ? null : (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(slice.Buffer.Array, slice.Start);
                vectors[i].Length = slice.Length;
                total += slice.Length;
            }

            WriteAll(handle, vectors, count, total, position, path);
            position += total;
            slices = slices[count..];
        }
    }

    internal static void Fdatasync(SafeFileHandle handle, string path)
    {
        while (NativeFdatasync(handle) != 0) ThrowUnlessInterrupted("sync", path);
    }

    /// <summary>Syncs a file or a directory. On macOS, only F_FULLFSYNC also empties the drive's cache.</summary>
    internal static void Sync(SafeFileHandle handle, string path)
    {
        if (OperatingSystem.IsMacOS() && TryFullFsync(handle, path)) return;
        while (NativeFsync(handle) != 0) ThrowUnlessInterrupted("sync", path);
    }

    /// <summary>
    /// True if an error of F_FULLFSYNC says that the volume does not offer it, as network shares may. Only then may fsync take its place:
    /// after any other error, writes may be lost.
    /// </summary>
    internal static bool LacksFullFsync(int error) =>
        error is NotSupportedMac or OperationNotSupportedMac or UnknownControl or InvalidArgument;

    internal static void StartWriteback(SafeFileHandle handle, long position, long length)
    {
        // Ignore errors here: this call does not consume them, so the next sync still reports them.
        _ = NativeSyncFileRange(handle, position, length, StartWrite);
    }

    internal static void AwaitWriteback(SafeFileHandle handle, long position, long length) =>
        _ = NativeSyncFileRange(handle, position, length, WaitBefore);

    internal static void DropCache(SafeFileHandle handle, long position, long length) =>
        _ = NativeFadvise(handle, position, length, DontNeed);

    /// <summary>
    /// Whether the system is short of space or file handles. .NET puts the system's error number into <see cref="Exception.HResult"/>.
    /// </summary>
    internal static bool IsShortage(IOException failure) => failure.HResult is TooManyInSystem or TooManyOpenFiles or NoSpace
        or QuotaExceededMac or QuotaExceededLinux or WindowsTooManyOpenFiles or WindowsHandleDiskFull or WindowsDiskFull;

    internal static SafeFileHandle OpenDirectory(string path)
    {
        // The flag for read-only is 0. Close on exec: a child process must not inherit the lock.
        int descriptor = NativeOpen(path, OperatingSystem.IsMacOS() ? CloseOnExecMac : CloseOnExecLinux);
        if (descriptor >= 0) return new SafeFileHandle(descriptor, ownsHandle: true);
        int error = Marshal.GetLastPInvokeError();
        string message = $"cannot open {path}: {new Win32Exception(error).Message}";
        throw error == NoEntry ? new DirectoryNotFoundException(message) : new IOException(message, error);
    }

    /// <summary>Gives a file a second name. Returns false if the name is in use, and null if the file system has no hard links.</summary>
    internal static bool? TryLink(string path, string name)
    {
        while (NativeLink(path, name) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error == AlreadyExists) return false;
            if (error is NotPermitted or NotImplemented or NotSupportedMac or NotSupportedLinux) return null;
            ThrowUnlessInterrupted("link", path);
        }

        return true;
    }

    /// <summary>True if every name of an open file was deleted. False if Linux, or an old C library, cannot tell.</summary>
    internal static bool HasNoName(SafeFileHandle handle)
    {
        try
        {
            return NativeStatx(handle, "", EmptyPath, StatxLinks, out FileStatus status) == 0
                && (status.Mask & StatxLinks) != 0 && status.Links == 0;
        }
        catch (EntryPointNotFoundException)
        {
            return false;
        }
    }

    internal static IDisposable? TryLockDirectory(string path)
    {
        SafeFileHandle handle = OpenDirectory(path);
        while (NativeFlock(handle, LockExclusive | LockNonBlocking) != 0)
        {
            if (Marshal.GetLastPInvokeError() is not (WouldBlockLinux or WouldBlockMac))
            {
                ThrowUnlessInterrupted("lock", path);
                continue;
            }

            handle.Dispose();
            return null;
        }

        return handle;
    }

    private static bool TryFullFsync(SafeFileHandle handle, string path)
    {
        while (NativeFcntl(handle, FullFsync) == -1)
        {
            if (LacksFullFsync(Marshal.GetLastPInvokeError())) return false;
            ThrowUnlessInterrupted("sync", path);
        }

        return true;
    }

    private static void WriteAll(SafeFileHandle handle, IoVector* vectors, int count, long total, long position, string path)
    {
        while (total > 0)
        {
            nint written = NativePwritev(handle, vectors, count, position);
            if (written < 0)
            {
                ThrowUnlessInterrupted("write", path);
                continue;
            }

            total -= written;
            position += written;
            // The write may be partial. Skip the vectors that were written in full, and then the written part of the next one.
            while (count > 0 && written >= vectors->Length)
            {
                written -= (nint)vectors->Length;
                vectors++;
                count--;
            }

            if (written == 0) continue;
            vectors->Base += written;
            vectors->Length -= written;
        }
    }

    private static void ThrowUnlessInterrupted(string what, string path)
    {
        int error = Marshal.GetLastPInvokeError();
        if (error != Interrupted) throw new IOException($"cannot {what} {path}: {new Win32Exception(error).Message}", error);
    }

    [LibraryImport("libc", EntryPoint = "pwritev", SetLastError = true)]
    private static partial nint NativePwritev(SafeFileHandle handle, IoVector* vectors, int count, long position);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int NativeFdatasync(SafeFileHandle handle);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int NativeSyncFileRange(SafeFileHandle handle, long position, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int NativeFadvise(SafeFileHandle handle, long position, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int NativeFsync(SafeFileHandle handle);

    // Only for commands without a third argument: Apple's arm64 passes variadic arguments in a way that .NET cannot.
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int NativeFcntl(SafeFileHandle handle, int command);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int NativeFlock(SafeFileHandle handle, int operation);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int NativeOpen(string path, int flags);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int NativeLink(string path, string name);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int NativeStatx(SafeFileHandle handle, string path, int flags, uint mask, out FileStatus status);

    /// <summary>Linux's struct statx, which is the same on all processors.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(16)]
        public uint Links;
    }

    private struct IoVector
    {
        public byte* Base;
        public long Length;
    }
}
