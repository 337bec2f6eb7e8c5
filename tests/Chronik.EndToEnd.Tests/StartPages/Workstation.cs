using Chronik.EndToEnd.Tests.Import;
using Chronik.EndToEnd.Tests.Standalone;

namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>
/// The machine of a new user: an empty home folder, a copy of this checkout, and namespaces. Its network has only loopback, so the ports of
/// the pages are free and lead to no other broker. Its processes end with their namespace, also those that `chronik local up` leaves.
/// </summary>
public sealed class Workstation : IDisposable
{
    private readonly Installation _user = new();
    private readonly string _compiler = $"chronik-compiler-{Guid.NewGuid():N}";
    private Background? _namespaces;

    /// <summary>The files of the checkout as they are now. Packing in the checkout itself would change what other tests run.</summary>
    public string Clone => Path.Combine(_user.Home, "clone");

    public string Tool => Path.Combine(_user.Home, ".dotnet", "tools", "chronik");

    /// <summary>The run of install.md, which all other pages need.</summary>
    public Task? Installed { get; set; }

    public string NewFolder() => Directory.CreateDirectory(Path.Combine(_user.Home, $"work-{Guid.NewGuid():N}")).FullName;

    public async Task StartAsync()
    {
        await CopyCheckoutAsync();
        ConfigureNuGet();

        // The shell collects ended orphans. Its input closes if this process dies, so even then nothing stays behind.
        _namespaces = new Background(
            "unshare", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "-c", "ip link set lo up && echo ready && cat; exit");
        await Eventually.TrueAsync(() => _namespaces.Lines.Any());
        Assert.Equal("ready", _namespaces.Output);
    }

    /// <summary>The program and the arguments that type a line into a terminal.</summary>
    public string[] Command(string folder, string line)
    {
        string spaces = $"/proc/{_namespaces!.Id}/ns";
        return
        [
            "nsenter", $"--pid={spaces}/pid_for_children", $"--mount={spaces}/mnt", $"--net={spaces}/net",
            // A compiler gets a third of what a broker in real time gets. With less, a busy machine would make this test fail.
            "nice", "-n", line.StartsWith("dotnet ", StringComparison.Ordinal) ? "5" : "0",
            "env", "-C", folder, "-u", "XDG_CACHE_HOME", "-u", "XDG_CONFIG_HOME", "-u", "XDG_DATA_HOME", .. _user.Variables,
            $"CHRONIK_PROFILES={folder}.profiles", // A page that fails halfway must not choose the cluster of the next.
            $"TMPDIR={Directory.CreateDirectory(Path.Combine(_user.Home, "tmp")).FullName}",
            $"SharedCompilationId={_compiler}", // The machine's compiler server would not give way.
            "RunAnalyzers=false", // They have seen this code already.
            "bash", "-e", "-o", "pipefail", "-c", line,
        ];
    }

    public void Dispose()
    {
        _namespaces?.Dispose();
        File.Delete($"/tmp/{_compiler}"); // Its socket, which ignores TMPDIR.
        _user.Dispose();
    }

    private async Task CopyCheckoutAsync()
    {
        string files = await Shell.RunAsync("git", "-C", Shell.Repository, "ls-files", "-z", "--cached", "--others", "--exclude-standard");
        foreach (string file in files.Split('\0').Where(file => File.Exists(Path.Combine(Shell.Repository, file))))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(Clone, file))!);
            File.Copy(Path.Combine(Shell.Repository, file), Path.Combine(Clone, file), overwrite: true);
        }
    }

    /// <summary>
    /// The restored packages stand in for NuGet's feed; .ci/tools.sh adds those of the SDK's templates. Ours are left out: they must come
    /// from where install.md puts them.
    /// </summary>
    private void ConfigureNuGet()
    {
        string feed = Directory.CreateDirectory(Path.Combine(_user.Home, "feed")).FullName;
        foreach (DirectoryInfo package in new DirectoryInfo(Installation.Restored).GetDirectories())
        {
            if (!package.Name.StartsWith("chronik", StringComparison.Ordinal))
                Directory.CreateSymbolicLink(Path.Combine(feed, package.Name), package.FullName);
        }

        string settings = Directory.CreateDirectory(Path.Combine(_user.Home, ".nuget", "NuGet")).FullName;
        File.WriteAllText(Path.Combine(settings, "NuGet.Config"), $"""
            <configuration>
              <packageSources><clear /><add key="restored" value="{feed}" /></packageSources>
            </configuration>
            """);
    }
}
