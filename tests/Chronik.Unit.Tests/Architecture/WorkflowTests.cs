using System.Xml.Linq;

namespace Chronik.Architecture.Tests;

[Trait("Tier", "2")]
public sealed class WorkflowTests
{
    private static readonly ExternalTool Actionlint = new("actionlint", "--version", "conda-forge has it");
    private static readonly ExternalTool Bash = new("bash", "--version", "Debian's package bash has it");
    private static readonly string Version =
        XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").Single().Value;

    [ActionlintFact]
    public void Actionlint_accepts_the_workflows()
    {
        (int code, string output) = Actionlint.Run(
            "", Directory.GetFiles(Path.Combine(Repository.Root, ".github", "workflows"), "*.yml"));
        Assert.True(code == 0, output);
    }

    [Fact]
    public void Only_single_jobs_may_write_and_no_checkout_keeps_the_token()
    {
        string[] workflows = Directory.GetFiles(Path.Combine(Repository.Root, ".github", "workflows"), "*.yml");
        Assert.NotEmpty(workflows);
        Assert.All(workflows.Select(File.ReadAllText), workflow =>
        {
            string beforeJobs = workflow[..workflow.IndexOf("\njobs:", StringComparison.Ordinal)];
            Assert.Contains("\npermissions:", beforeJobs, StringComparison.Ordinal);
            Assert.DoesNotContain(": write", beforeJobs, StringComparison.Ordinal);
            Assert.Equal(workflow.Split("actions/checkout@").Length, workflow.Split("persist-credentials: false").Length);
        });
    }

    [BashFact]
    public void The_tag_of_the_version_is_accepted() => Assert.Equal((0, ""), CheckTag($"v{Version}"));

    [BashFact]
    public void Another_tag_is_refused_with_the_expected_one()
    {
        foreach (string tag in (string[])["v0.0.1", $"v{Version}-rc1", Version])
        {
            (int code, string output) = CheckTag(tag);
            Assert.Equal(1, code);
            Assert.Contains($"the tag is {tag}, but Version in Directory.Build.props needs v{Version}.", output, StringComparison.Ordinal);
        }
    }

    private static (int Code, string Output) CheckTag(string tag) => Bash.Run("", Path.Combine(Repository.Root, ".ci", "check-tag"), tag);

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class BashFactAttribute : FactAttribute
    {
        public BashFactAttribute() => Skip = OperatingSystem.IsWindows() ? "the scripts in .ci need Linux" : Bash.SkipReason;
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class ActionlintFactAttribute : FactAttribute
    {
        public ActionlintFactAttribute() => Skip = Actionlint.SkipReason;
    }
}
