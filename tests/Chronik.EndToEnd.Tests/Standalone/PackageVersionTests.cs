using System.Globalization;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>All packages of one commit have the same version, however the commit was downloaded.</summary>
[Trait("Tier", "3")]
public sealed class PackageVersionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-version-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [ClientFact(Client.Git)]
    public async Task A_shallow_clone_and_an_archive_have_the_version_of_the_commit()
    {
        string seconds = await Shell.RunAsync("git", "-C", Shell.Repository, "log", "-1", "--format=%ct");
        DateTimeOffset time = DateTimeOffset.FromUnixTimeSeconds(long.Parse(seconds, CultureInfo.InvariantCulture));
        string release = typeof(PackageVersionTests).Assembly.GetName().Version!.ToString(fieldCount: 2);
        string expected = $"{release}.{time.ToString("yyyyMMdd.HHmmss", CultureInfo.InvariantCulture)}\n";

        string clone = Path.Combine(_folder, "clone");
        await Shell.RunAsync("git", "clone", "--quiet", "--depth", "1", $"file://{Shell.Repository}", clone);
        Assert.Equal(expected, await VersionOfAsync(clone));

        string archive = Directory.CreateDirectory(Path.Combine(_folder, "archive")).FullName;
        await Shell.RunAsync("git", "-C", Shell.Repository, "archive", "-o", $"{archive}.tar", "HEAD");
        await Shell.RunAsync("tar", "-xf", $"{archive}.tar", "-C", archive);
        Assert.Equal(expected, await VersionOfAsync(archive));

        // Uncommitted changes need another version. Otherwise, NuGet would use its cached package.
        await File.AppendAllTextAsync(Path.Combine(clone, "README.md"), "changed");
        Assert.NotEqual(expected, await VersionOfAsync(clone));
    }

    private static Task<string> VersionOfAsync(string checkout) => Shell.RunAsync(
        "dotnet", "msbuild", Path.Combine(checkout, "src", "Chronik.Akka", "Chronik.Akka.csproj"), "-t:TakePackageVersion",
        "-p:_IsPacking=true", "-getProperty:PackageVersion", "-nodeReuse:false");
}
