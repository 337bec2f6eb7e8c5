namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The home folder of a user who has a git URL and no checkout. Its tests share the packages of the last commit.</summary>
[CollectionDefinition(nameof(Installation), DisableParallelization = true)] // Compiling takes the processors that clusters need.
public sealed class Installation : ICollectionFixture<Installation>, IDisposable
{
    // The script compiles the whole broker. That takes minutes.
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(20);

    private Task? _installed;

    /// <summary>The packages that this build has restored.</summary>
    public static string Restored { get; } = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

    public string Home { get; } = Directory.CreateTempSubdirectory("chronik-install-").FullName;

    public string Packages => Directory.CreateDirectory(Path.Combine(Home, "packages")).FullName;

    /// <summary>Arguments of env, with which the SDK keeps its settings, tools and packages in <see cref="Home"/>.</summary>
    public string[] Variables =>
    [
        $"HOME={Home}", $"DOTNET_CLI_HOME={Home}", $"NUGET_PACKAGES={Home}/nuget", $"NUGET_FALLBACK_PACKAGES={Restored}",
        "MSBUILDDISABLENODEREUSE=1", "DOTNET_NOLOGO=1", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false", "DOTNET_CLI_TELEMETRY_OPTOUT=1",
        $"PATH={Home}/.dotnet/tools:{Environment.GetEnvironmentVariable("PATH")}",
        "DOTNET_ADD_GLOBAL_TOOLS_TO_PATH=false", "DOTNET_TieredPGO=0", // The latter saves CPU time in short commands.
    ];

    public static string OutputOf(string project) => Path.Combine(project, "bin", "published");

    /// <summary>Runs deploy/install, unless another test has done so. Returns the version of the packages.</summary>
    public async Task<string> InstallAsync()
    {
        _installed ??= RunAsync("bash", Path.Combine(Shell.Repository, "deploy", "install"), $"file://{Shell.Repository}", Packages);
        await _installed;
        string package = Assert.Single(Directory.GetFiles(Packages, "Chronik.Akka.*.nupkg"));
        return Path.GetFileNameWithoutExtension(package)["Chronik.Akka.".Length..];
    }

    /// <summary>Copies a project of tests/programs, and returns its new folder.</summary>
    public string CopyProgram(string name)
    {
        string copy = Directory.CreateDirectory(Path.Combine(Home, $"{name}-{Guid.NewGuid():N}")).FullName;
        foreach (string file in Directory.GetFiles(Path.Combine(Shell.Repository, "tests", "programs", name)))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        return copy;
    }

    /// <summary>Publishes a copied project with that version of our packages, and returns the log.</summary>
    public Task<string> PublishAsync(string project, string version, params string[] options) =>
        RunAsync(["dotnet", "publish", project, "--output", OutputOf(project), $"-p:ChronikVersion={version}", .. options]);

    /// <summary>Runs a command like a new user, but without the network: this build has restored all other packages.</summary>
    public Task<string> RunAsync(params string[] command)
    {
        string? orchestrator = Directory.GetDirectories(Path.Combine(Restored, "aspire.hosting.orchestration.linux-x64")).Max();
        string[] variables =
        [
            .. Variables, $"RestoreSources={Packages}",
            $"DcpPublisher__CliPath={orchestrator}/tools/dcp", "DcpPublisher__DashboardPath=none",
        ];
        return Shell.RunAsync("env", ["-C", Home, .. variables, .. command], limit: CommandTimeout);
    }

    public void Dispose() => Directory.Delete(Home, recursive: true);
}

/// <summary>A test that .ci/nightly prepares; skipped without the variable that the script then sets.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class VariableFactAttribute : FactAttribute
{
    public VariableFactAttribute(string name) => Skip = Environment.GetEnvironmentVariable(name) is null ? $"{name} is not set" : null;
}
