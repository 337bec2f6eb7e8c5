using System.Text.Json.Nodes;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The licences that deploy/notices adds to a release.</summary>
[Trait("Tier", "2")]
public sealed class NoticesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-notices-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [ReleaseFact]
    public void A_release_names_every_package_that_it_contains() => AssertComplete(Path.GetDirectoryName(Shell.Chronik)!);

    [Theory]
    [InlineData("<license type='expression'>GPL-3.0-only</license>", "GPL-3.0-only")]
    [InlineData("", "none")]
    public async Task An_unknown_licence_fails_the_build(string element, string named)
    {
        string project = Path.Combine(_folder, "program.proj");
        await File.WriteAllTextAsync(
            Path.Combine(_folder, "tea.nuspec"), $"<package><metadata><version>1.0.0</version>{element}</metadata></package>");
        await File.WriteAllTextAsync(project, $"""
            <Project>
              <Import Project="{Shell.Repository}/deploy/notices/Notices.targets" />
              <ItemGroup><ResolvedFileToPublish Include="lib/Tea.dll" NuGetPackageId="Tea" /></ItemGroup>
            </Project>
            """);
        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => Shell.RunAsync("dotnet", "msbuild", project, "-t:AddNotices"));
        Assert.Contains($"The licence of Tea 1.0.0 is unknown: the package names {named}.", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>Compares the notices with the list from which .NET loads the program's assemblies.</summary>
    internal static void AssertComplete(string program)
    {
        Assert.Contains("Apache License", File.ReadAllText(Path.Combine(program, "LICENSE")), StringComparison.Ordinal);
        string notices = File.ReadAllText(Path.Combine(program, "THIRD-PARTY-NOTICES"));
        JsonNode loaded = JsonNode.Parse(File.ReadAllText(Path.Combine(program, "chronik.deps.json")))!;
        IEnumerable<string> packages =
            from library in loaded["targets"]![(string)loaded["runtimeTarget"]!["name"]!]!.AsObject()
            where library.Value!["runtime"] is not null && (string?)loaded["libraries"]![library.Key]!["type"] != "project"
            select "\n" + library.Key.Replace("runtimepack.", "", StringComparison.Ordinal).Replace('/', ' ');
        Assert.NotEmpty(packages);
        string[] expected = [.. packages, "Google Inc.", "BSD 3-Clause License", "Permission is hereby granted", "Apache License"];
        Assert.All(expected, text => Assert.Contains(text, notices, StringComparison.Ordinal));
    }
}

/// <summary>A test of a published program; skipped with an ordinary build.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ReleaseFactAttribute : FactAttribute
{
    public ReleaseFactAttribute() =>
        Skip = Environment.GetEnvironmentVariable("CHRONIK_BUILD") is null ? "CHRONIK_BUILD does not name the program of a release" : null;
}
