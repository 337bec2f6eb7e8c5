namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>What tests may do on this machine, and how long they take.</summary>
internal static class Requirements
{
    private static readonly Lazy<string?> NoNamespaces = new(() => NotRoot() ?? Installed.Missing("ip netns", "ip", "netns", "list"));

    private static readonly Lazy<string?> NoCompiler =
        new(() => OperatingSystem.IsLinux() ? Installed.Missing("a C compiler", "cc", "--version") : "needs Linux");

    /// <summary>True when the long variants run (CHRONIK_CLUSTER_LONG=1).</summary>
    public static bool IsLong { get; } = Environment.GetEnvironmentVariable("CHRONIK_CLUSTER_LONG") == "1";

    /// <summary>How long a process stays suspended, or a network cut.</summary>
    public static TimeSpan Outage => TimeSpan.FromSeconds(IsLong ? 30 : 5);

    /// <summary>How often a quick fault is repeated.</summary>
    public static int Rounds => IsLong ? 5 : 1;

    /// <summary>The executable of the last release; null without one.</summary>
    public static string? OldBuild { get; } = Environment.GetEnvironmentVariable("CHRONIK_OLD_BUILD");

    public static string? WhyNoNamespaces => NoNamespaces.Value;

    public static string? WhyNoMounts => NotRoot();

    /// <summary>Why no library for LD_PRELOAD can be compiled; null if one can.</summary>
    public static string? WhyNoCompiler => NoCompiler.Value;

    private static string? NotRoot() => Environment.UserName == "root" && OperatingSystem.IsLinux() ? null : "needs root on Linux";
}

/// <summary>A test that cuts the network between processes; skipped with the reason where that is impossible.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NetworkFactAttribute : FactAttribute
{
    public NetworkFactAttribute() => Skip = Requirements.WhyNoNamespaces;
}

/// <summary>A test that mounts a small disk; skipped with the reason where that is impossible.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class MountFactAttribute : FactAttribute
{
    public MountFactAttribute() => Skip = Requirements.WhyNoMounts;
}

/// <summary>A test that compiles a library for LD_PRELOAD; skipped with the reason where that is impossible.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class CompilerFactAttribute : FactAttribute
{
    public CompilerFactAttribute() => Skip = Requirements.WhyNoCompiler;
}

/// <summary>A test that runs the last release on starved processes; skipped without it, or without a C compiler.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class StarvedUpgradeFactAttribute : FactAttribute
{
    public StarvedUpgradeFactAttribute() => Skip = new OldBuildFactAttribute().Skip ?? Requirements.WhyNoCompiler;
}

/// <summary>A test that runs the last release; skipped without it.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class OldBuildFactAttribute : FactAttribute
{
    public OldBuildFactAttribute() => Skip = Requirements.OldBuild is null ? "CHRONIK_OLD_BUILD is not set" : null;
}

/// <inheritdoc cref="OldBuildFactAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
public sealed class OldBuildTheoryAttribute : TheoryAttribute
{
    public OldBuildTheoryAttribute() => Skip = new OldBuildFactAttribute().Skip;
}
