using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests;

/// <summary>Other users of the machine cannot read a node's records and credentials.</summary>
public sealed class PrivateFolderTests : IDisposable
{
    private const UnixFileMode Closed = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode Open = Closed | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-modes-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task New_folders_are_closed_and_open_ones_are_closed_at_the_start()
    {
        if (OperatingSystem.IsWindows()) return; // Folders inherit the permissions of their parent there.
        string data = Path.Combine(_folder, "data");
        string[] folders = [data, Path.Combine(data, "wal"), Path.Combine(data, "checkpoints"), Path.Combine(data, "logs")];
        await using LoginHost broker = await LoginHost.StartAsync(("chronik.data", data));
        Assert.DoesNotContain("every user", broker.Log, StringComparison.Ordinal);
        foreach (string folder in folders)
        {
            Assert.Equal(Closed, File.GetUnixFileMode(folder));
            File.SetUnixFileMode(folder, Open);
        }

        await broker.RestartAsync(("chronik.data", data));
        Assert.Equal(Open, File.GetUnixFileMode(data));
        foreach (string folder in folders[1..])
        {
            Assert.Equal(Closed, File.GetUnixFileMode(folder));
            Assert.Contains($"every user of this machine could read {folder}", broker.Log, StringComparison.Ordinal);
        }
    }
}
