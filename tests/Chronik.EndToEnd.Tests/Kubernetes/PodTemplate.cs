using System.Text.Json;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>What the Helm chart tells Kubernetes about a pod.</summary>
/// <param name="Arguments">The container's arguments, with Kubernetes' variables.</param>
/// <param name="ProbePath">The path and the query of the readiness probe.</param>
internal sealed partial record PodTemplate(IReadOnlyList<string> Arguments, string ProbePath)
{
    public static string Chart { get; } = Path.Combine(Shell.Repository, "deploy", "kubernetes", "chronik");

    public static async Task<PodTemplate> RenderAsync(int replicas, bool isUpgrade)
    {
        string manifest = await Shell.RunAsync(
            "helm", "template", "chronik", Chart, $"--set=replicas={replicas}", $"--is-upgrade={isUpgrade}",
            "--show-only=templates/nodes.yaml");
        string[] arguments =
        [
            .. manifest.Split('\n').Select(line => line.Trim()).SkipWhile(line => line != "args:").Skip(1)
                .TakeWhile(line => line is "" or ['-' or '#', ..]).Where(line => line.StartsWith('-'))
                .Select(line => line[2] == '"' ? JsonSerializer.Deserialize<string>(line[2..])! : line[2..]),
        ];
        Match probe = ReadinessProbe().Match(manifest);
        Assert.True(arguments.Length > 0 && probe.Success, $"No arguments or no readiness probe in:\n{manifest}");
        return new PodTemplate(arguments, probe.Groups[1].Value);
    }

    [GeneratedRegex("""readinessProbe:\s+httpGet:[{\s]+path: "?([^",\s]+)""")]
    private static partial Regex ReadinessProbe();
}
