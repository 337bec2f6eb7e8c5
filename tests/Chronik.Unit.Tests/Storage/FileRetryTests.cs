namespace Chronik.Storage.Tests;

/// <summary>Files that another program holds on Windows. The operations throw what .NET throws there.</summary>
public sealed class FileRetryTests
{
    private readonly FileRetry _retry = new(TimeSpan.FromMinutes(1));
    private int _attempts;

    [Theory]
    [InlineData(5)] // ERROR_ACCESS_DENIED
    [InlineData(32)] // ERROR_SHARING_VIOLATION
    [InlineData(33)] // ERROR_LOCK_VIOLATION
    [InlineData(145)] // ERROR_DIR_NOT_EMPTY
    [InlineData(303)] // ERROR_DELETE_PENDING
    [InlineData(1224)] // ERROR_USER_MAPPED_FILE
    public void An_operation_is_repeated_until_the_file_is_free(int error) =>
        Assert.Equal(3, _retry.Run("open", "a", () => ++_attempts < 3 ? throw WindowsError(error) : _attempts));

    [Theory]
    [InlineData(2)] // ERROR_FILE_NOT_FOUND
    [InlineData(112)] // ERROR_DISK_FULL
    [InlineData(183)] // ERROR_ALREADY_EXISTS
    [InlineData(1117)] // ERROR_IO_DEVICE
    public void Other_errors_are_thrown_at_once_and_unchanged(int error)
    {
        Exception failure = WindowsError(error);
        Assert.Same(failure, Record.Exception(() => _retry.Run("open", "a", () => Fail(failure))));
        Assert.Equal(1, _attempts);
    }

    [Fact]
    public void After_the_timeout_the_error_names_the_file()
    {
        FileRetry retry = new(TimeSpan.FromMilliseconds(10));
        IOException failure = Assert.Throws<IOException>(() => retry.Run("delete", @"C:\data\1.wal", () => Fail(WindowsError(5))));
        Assert.StartsWith(@"cannot delete C:\data\1.wal ", failure.Message, StringComparison.Ordinal);
        Assert.Contains("virus scans", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_Windows_retries()
    {
        Exception? failure = Record.Exception(() => FileRetry.Default.Run("open", "a", () => ++_attempts < 2 ? throw WindowsError(5) : 0));
        Assert.Equal(OperatingSystem.IsWindows(), failure is null);
    }

    private static Exception WindowsError(int error) => error == 5
        ? new UnauthorizedAccessException("Access is denied.")
        : new IOException("It failed.", unchecked((int)0x80070000) | error);

    private void Fail(Exception failure)
    {
        _attempts++;
        throw failure;
    }
}
