namespace Chronik.Architecture.Tests;

[AttributeUsage(AttributeTargets.Method)]
public sealed class PromtoolTheoryAttribute : Xunit.TheoryAttribute
{
    public PromtoolTheoryAttribute() => Skip = Promtool.Tool.SkipReason;
}

[AttributeUsage(AttributeTargets.Method)]
public sealed class PromtoolFactAttribute : Xunit.FactAttribute
{
    public PromtoolFactAttribute() => Skip = Promtool.Tool.SkipReason;
}

/// <summary>Prometheus' own tool, which checks the files that Prometheus reads.</summary>
internal static class Promtool
{
    public static ExternalTool Tool { get; } = new("promtool", "--version", "Debian's package prometheus has it");

    /// <summary>Runs promtool with a text as its input; returns the exit code and the output.</summary>
    public static (int Code, string Output) Run(string input, params string[] arguments) => Tool.Run(input, arguments);
}
