using System.Reflection;
using System.Text.Json.Nodes;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>Compiles tests/programs/Upgraded against the packages of the last release, and runs it on the new ones.</summary>
[Collection(nameof(Installation))]
[Trait("Tier", "3")]
public sealed class PackageUpgradeTests(Installation user)
{
    private const string OldPackages = "CHRONIK_OLD_PACKAGES";

    private static readonly string[] Expected =
    [
        "> Set retention.ms of a Topic, trust CN=broker",
        "> A login needs both User and Password.",
        "> admin as shop/first with SCRAM-SHA-512, TLS True",
        "> secrets True",
        "> attempt 1 for nothing",
        "> attempt 1 for tea",
        "> tea at offset 1",
    ];

    [VariableFact(OldPackages)]
    public async Task A_program_of_the_last_release_runs_with_and_without_a_new_compilation()
    {
        string feed = Environment.GetEnvironmentVariable(OldPackages)!;
        string before = user.CopyProgram("Upgraded");
        await user.PublishAsync(before, Installation.VersionIn(feed), $"-p:RestoreSources={feed}");
        string after = user.CopyProgram("Upgraded");
        await user.PublishAsync(after, await user.InstallAsync());
        AssertNoHigherDependency(before, after);

        await using TlsBroker broker = new();
        await broker.StartAsync();
        await AssertRunsAsync(before, broker, "released");
        await AssertRunsAsync(after, broker, "compiled-again");
        File.Copy(AssemblyOf(before), AssemblyOf(after), overwrite: true);
        await AssertRunsAsync(after, broker, "not-compiled-again");
    }

    [Fact]
    public void The_program_uses_every_forwarded_type()
    {
        string code = File.ReadAllText(Path.Combine(Shell.Repository, "tests", "programs", "Upgraded", "Program.cs"));
        IEnumerable<string> names =
            from file in Directory.GetFiles(AppContext.BaseDirectory, "?hronik*.dll")
            from type in Assembly.LoadFrom(file).GetForwardedTypes()
            where type.IsPublic
            select type.Name.Split('`')[0];
        Assert.NotEmpty(names);
        Assert.All(names, name => Assert.Matches($@"\b{name}\b", code));
    }

    private static string AssemblyOf(string project) => Path.Combine(Installation.OutputOf(project), "Upgraded.dll");

    /// <summary>An application that names a lower version than ours fails with NU1605. A new dependency has the same effect.</summary>
    private static void AssertNoHigherDependency(string before, string after)
    {
        Dictionary<string, Version> released = DependenciesOf(before);
        Assert.Contains("Microsoft.Extensions.Logging.Abstractions", released.Keys);
        string[] raised =
        [
            .. from package in DependenciesOf(after)
               where !released.TryGetValue(package.Key, out Version? old) || package.Value > old
               select $"{package.Key} {package.Value}",
        ];
        Assert.True(raised.Length == 0, $"These dependencies are new, or higher than in the last release: {string.Join(", ", raised)}");
    }

    private static Dictionary<string, Version> DependenciesOf(string project) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(project, "obj", "project.assets.json")))!["libraries"]!.AsObject()
            .Select(library => library.Key.Split('/'))
            .Where(parts => !parts[0].StartsWith("Chronik.", StringComparison.Ordinal))
            .ToDictionary(parts => parts[0], parts => Version.Parse(parts[1].Split('-')[0]));

    private static async Task AssertRunsAsync(string project, TlsBroker broker, string queue)
    {
        await broker.RunCommandAsync("group", "config", queue, "share.auto.offset.reset=earliest");
        string output = await Shell.RunAsync("dotnet", AssemblyOf(project), broker.Bootstrap, TlsBroker.Password, broker.CaFile, queue);
        Assert.Equal(Expected, output.Split('\n').Where(line => line.StartsWith('>')));
    }
}
