using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Standalone;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>Follows the pages of docs/start as they are printed, with the packages of this checkout.</summary>
[Collection(nameof(Installation))]
[Trait("Tier", "2")]
public sealed class StartPageTests(Workstation machine, ITestOutputHelper output) : IClassFixture<Workstation>
{
    private const string Install = "docs/start/install.md";

    public static TheoryData<string> Pages =>
    [
        .. Directory.GetFiles(Path.Combine(Shell.Repository, "docs", "start"), "*.md", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(Shell.Repository, file).WithSlashes()),
    ];

    [WorkstationTheory]
    [MemberData(nameof(Pages))]
    public async Task Every_step_works_as_printed(string page)
    {
        await (machine.Installed ??= InstallAsync());
        if (page != Install) await FollowAsync(page, machine.NewFolder());
    }

    private async Task InstallAsync()
    {
        await machine.StartAsync();
        await FollowAsync(Install, machine.Clone);
        Assert.True(File.Exists(machine.Tool), "The page has not installed the tool, so `chronik` would be that of this machine.");
    }

    private async Task FollowAsync(string page, string folder)
    {
        using Reader reader = new(machine, folder, output);
        await reader.FollowAsync(page);
    }
}

/// <summary>A test on a <see cref="Workstation"/>; skipped with the reason where there can be none.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WorkstationTheoryAttribute : TheoryAttribute
{
    public WorkstationTheoryAttribute() => Skip = Requirements.WhyNoNamespaces ?? Installed.SkipReason(Client.Git);
}
