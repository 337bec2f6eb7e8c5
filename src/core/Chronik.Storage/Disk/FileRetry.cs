using System.Diagnostics;

namespace Chronik.Storage;

/// <summary>
/// Retries a file operation that Windows refuses because another program has the file open. Virus scanners, the search index and backups
/// open new files for a moment, and meanwhile Windows does not replace, rename or delete them.
/// </summary>
/// <remarks>Never pass a write or a sync: after a failed sync, a later success proves nothing.</remarks>
internal sealed class FileRetry
{
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int LockViolation = unchecked((int)0x80070021);
    private const int DirectoryNotEmpty = unchecked((int)0x80070091); // A deleted file keeps its name while it is open.
    private const int DeletePending = unchecked((int)0x8007012F);
    private const int UserMappedFile = unchecked((int)0x800704C8);

    private readonly TimeSpan _timeout;

    /// <param name="timeout">With zero, operations run once and their exceptions stay as they are.</param>
    internal FileRetry(TimeSpan timeout) => _timeout = timeout;

    /// <summary>Retries for 30 s on Windows. Other systems let programs replace and delete open files, and need no retries.</summary>
    public static FileRetry Default { get; } = new(OperatingSystem.IsWindows() ? TimeSpan.FromSeconds(30) : TimeSpan.Zero);

    /// <inheritdoc cref="Run{T}"/>
    public void Run(string action, string path, Action operation) => Run(action, path, () =>
    {
        operation();
        return true;
    });

    /// <param name="action">A verb for the error message, such as "delete".</param>
    /// <param name="path">The file or folder for the error message. The exceptions of .NET do not always name it.</param>
    /// <param name="operation">Must be safe to repeat after it has failed.</param>
    /// <exception cref="IOException">The file is still in use after the timeout.</exception>
    public T Run<T>(string action, string path, Func<T> operation)
    {
        if (_timeout == TimeSpan.Zero) return operation();
        long started = Stopwatch.GetTimestamp();
        for (int failures = 1; ; failures++)
        {
            try
            {
                return operation();
            }
            catch (Exception failure) when (MayBeInUse(failure))
            {
                if (Stopwatch.GetElapsedTime(started) >= _timeout) throw TimedOut(action, path, failure);
            }

            Thread.Sleep(ExponentialBackoff.After(failures, first: TimeSpan.FromMilliseconds(1), longest: TimeSpan.FromMilliseconds(100)));
        }
    }

    internal static bool IsSharingViolation(IOException failure) => failure.HResult == SharingViolation;

    // Windows answers "access denied" when the file to replace is open. That cannot be told from a missing permission.
    private static bool MayBeInUse(Exception failure) => failure is UnauthorizedAccessException
        or IOException { HResult: SharingViolation or LockViolation or DirectoryNotEmpty or DeletePending or UserMappedFile };

    private IOException TimedOut(string action, string path, Exception failure) => new(
        $"cannot {action} {path} within {_timeout.TotalSeconds:0} s: {failure.Message.ReplaceLineEndings(" ")} Check the permissions, "
        + "and exclude the folder from virus scans, backups and OneDrive.",
        failure);
}
