using Chronik.EndToEnd.Tests.Clusters;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The release for linux-arm64. An emulator shows wrong code and missing files, but not the weaker memory order of Arm.</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class Arm64Tests
{
    private static readonly string? Build = Environment.GetEnvironmentVariable("CHRONIK_ARM64_BUILD");

    [Arm64Fact]
    public async Task Records_outlast_a_kill_and_this_machine_reads_the_same_files()
    {
        string lines = string.Concat(Enumerable.Range(0, 5000).Select(number => $"record {number}\n"));
        await using BrokerProcess broker = new() { File = Build! };
        string[] orders = ["orders", "-b", broker.Bootstrap, "--timeout", $"{Eventually.Timeout.TotalSeconds:0}s"];
        await broker.StartAsync();
        await Shell.RunAsync(Shell.Chronik, ["topic", "create", .. orders, "-p", "1"]);
        await Shell.RunAsync(Build!, ["produce", .. orders], lines);
        broker.Kill();

        await broker.StartAsync();
        Assert.Equal(lines, await Shell.RunAsync(Build!, ["consume", .. orders]));
        broker.Kill();

        // Checksums use other instructions on each kind of processor.
        broker.File = Shell.Chronik;
        await broker.StartAsync();
        Assert.Equal(lines, await Shell.RunAsync(Shell.Chronik, ["consume", .. orders]));
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class Arm64FactAttribute : FactAttribute
    {
        public Arm64FactAttribute() => Skip = Build is null ? "CHRONIK_ARM64_BUILD is not set" : null;
    }
}
