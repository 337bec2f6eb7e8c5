namespace Chronik.Architecture.Tests;

[Trait("Tier", "2")]
public sealed class WorkflowTests
{
    private static readonly ExternalTool Actionlint = new("actionlint", "--version", "conda-forge has it");

    [ActionlintFact]
    public void Actionlint_accepts_the_workflows()
    {
        (int code, string said) = Actionlint.Run(
            "", Directory.GetFiles(Path.Combine(Repository.Root, ".github", "workflows"), "*.yml"));
        Assert.True(code == 0, said);
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class ActionlintFactAttribute : FactAttribute
    {
        public ActionlintFactAttribute() => Skip = Actionlint.WhyNot;
    }
}
