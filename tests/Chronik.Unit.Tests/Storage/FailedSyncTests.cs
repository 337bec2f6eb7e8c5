using Chronik.ObjectStore;
using Chronik.Storage.Testing;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage.Tests;

/// <summary>A failed sync is reported, although .NET hides it on Linux and macOS.</summary>
public sealed class FailedSyncTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-sync-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_folder_store_does_not_publish_an_object_whose_sync_failed()
    {
        MemoryDisk disk = new();
        disk.CreateDirectory(_folder);
        disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("Input/output error") : null;
        using FolderStore store = new(_folder, disk);
        ObjectStoreException failure = Assert.Throws<ObjectStoreException>(() => store.TryCreate("a", new byte[1], default));
        Assert.Contains("Input/output error", failure.Message, StringComparison.Ordinal);
        Assert.False(store.Exists("a", default));
        Assert.Empty(disk.List(_folder));
    }

    [UnixFact]
    public void The_error_of_the_system_call_is_thrown_with_the_name_of_the_file()
    {
        using SafeFileHandle notOpen = new(int.MaxValue, ownsHandle: false);
        Assert.StartsWith("cannot sync a.wal: ", Assert.Throws<IOException>(() => Posix.Sync(notOpen, "a.wal")).Message);
    }

    [Theory]
    [InlineData(45, true)] // ENOTSUP
    [InlineData(25, true)] // ENOTTY
    [InlineData(5, false)] // EIO
    [InlineData(28, false)] // ENOSPC
    [InlineData(4, false)] // EINTR
    public void On_macOS_only_a_volume_without_full_syncs_gets_a_plain_one(int error, bool fallsBack) =>
        Assert.Equal(fallsBack, Posix.LacksFullFsync(error));
}
