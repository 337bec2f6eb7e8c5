namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>A test that renders the chart; skipped without Helm.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HelmFactAttribute : FactAttribute
{
    public HelmFactAttribute() => Skip = Installed.Missing("helm", "helm", "version");
}

/// <summary>A test with an <see cref="ApiServer"/> and the last release's chart; skipped with the reason where one is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ApiServerFactAttribute : FactAttribute
{
    public ApiServerFactAttribute() => Skip = OldChart is null
        ? "CHRONIK_OLD_CHART is not set"
        : Installed.Missing("helm", "helm", "version")
            ?? Installed.Missing("etcd", "etcd", "--version")
            ?? Installed.Missing("kube-apiserver", "kube-apiserver", "--version")
            ?? Installed.Missing("kubectl", "kubectl", "version", "--client");

    /// <summary>The folder of the last release's chart; null without one.</summary>
    public static string? OldChart { get; } = Environment.GetEnvironmentVariable("CHRONIK_OLD_CHART");
}
