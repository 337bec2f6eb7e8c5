using Chronik.EndToEnd.Tests.Clusters;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Illness;

/// <summary>One of three nodes is ill but alive, while librdkafka, Java's client and Chronik.Client run. drill.py has the checks.</summary>
/// <remarks>A drill mostly waits, so it runs beside the cluster tests.</remarks>
public sealed class IllnessTests(ITestOutputHelper output)
{
    [IllnessTheory]
    [Trait("Tier", "2")]
    [InlineData("writes-hang")]
    public Task All_work_goes_on_while_a_node_stays_ill(string illness) => DrillAsync(illness, "stays");

    [IllnessTheory]
    [Trait("Tier", "3")]
    [InlineData("writes-hang", "heals")]
    [InlineData("writes-slow", "heals")]
    [InlineData("reads-hang", "heals")]
    [InlineData("disk-full", "heals")]
    [InlineData("cut-off", "heals")]
    [InlineData("folder-gone", "stays")]
    [InlineData("bad-sector", "stays")]
    public Task All_work_goes_on_and_a_node_that_heals_leads_again(string illness, string course) => DrillAsync(illness, course);

    private async Task DrillAsync(string illness, string course)
    {
        string project = Path.Combine(Shell.Repository, "tests", "Chronik.EndToEnd.Tests");
        string logs = Path.Combine(Shell.Repository, "TestResults", "illness", illness);
        string[] arguments = ["-B", Path.Combine(project, "Illness", "drill.py"), Shell.Chronik, Shell.Applications, illness, course, logs];
        output.WriteLine(await Shell.RunAsync(Installed.Python, arguments, limit: 4 * Eventually.Timeout));
    }
}

/// <summary>A test that makes a node ill; skipped with the reason where that is impossible.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IllnessTheoryAttribute : TheoryAttribute
{
    public IllnessTheoryAttribute() => Skip = Requirements.WhyNoNamespaces ?? Requirements.WhyNoCompiler
        ?? Installed.SkipReason(Client.Kcat) ?? Installed.SkipReason(Client.Java) ?? Installed.Missing("javac", "javac", "-version")
        ?? Installed.Missing("python3", Installed.Python, "--version");
}
