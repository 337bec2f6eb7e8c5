using Chronik.Architecture.Tests;
using Chronik.Server.Configuration;
using k8s;
using k8s.Models;

namespace Chronik.Server.Tests;

/// <summary>The Helm chart and the manifest made from it: Kubernetes must know every field, and the broker every option.</summary>
public sealed class KubernetesTests
{
    private const string Manifest = "deploy/kubernetes/chronik.yaml";
    private static readonly string Chart = Path.Combine(Repository.Root, "deploy/kubernetes/chronik");

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData]
    [InlineData("replicas=1")]
    [InlineData("replicas=5", "requireDifferentMachines=true", "storage.className=fast")]
    [InlineData("external.type=NodePort", "external.firstNodePort=31090", "advertise=node.example.com:3109$(POD_INDEX)")]
    [InlineData("external.type=LoadBalancer", "external.annotations.host=$(POD_NAME).example.com", "options={--rack=a}")]
    [InlineData("httpFrom[0].namespaceSelector.matchLabels.name=monitoring", "imagePullSecrets[0].name=registry")]
    [InlineData("envFrom[0].secretRef.name=object-store", "serviceAccountName=chronik")]
    public void Kubernetes_and_the_broker_know_every_field_and_option_of_the_chart(params string[] values)
    {
        Succeeds(Helm.Run("lint", "--strict", Chart, values));
        string manifest = Succeeds(Helm.Run("template", "shop", Chart, values));
        List<object> objects = KubernetesYaml.LoadAllFromString(manifest, strict: true);
        V1StatefulSet nodes = Assert.Single(objects.OfType<V1StatefulSet>());
        int count = nodes.Spec.Replicas!.Value;
        Assert.Equal(values.Any(value => value.StartsWith("external", StringComparison.Ordinal)) ? count + 2 : 2,
            objects.OfType<V1Service>().Count());
        for (int pod = 0; pod < count; pod++)
        {
            string[] arguments = [.. nodes.Spec.Template.Spec.Containers[0].Args.Select(argument => argument
                .Replace("$(POD_NAME)", $"shop-{pod}").Replace("$(POD_INDEX)", $"{pod}").Replace("$(POD_NAMESPACE)", "default"))];
            ChronikOptions options = CommandLine.Parse(arguments, out string text) ?? throw new InvalidOperationException(text);
            Assert.Equal(pod, options.NodeId.Value);
            Assert.Equal(Math.Min(count, 3), options.Cluster!.BootstrapExpect);
            Assert.Equal(Math.Min(count, 3), options.Cluster.Seeds.Count);
            Assert.DoesNotContain('$', options.Gateway.AdvertisedHost!);
        }
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("replica=5", "'replica' not allowed")]
    [InlineData("storage.sise=5Gi", "'sise' not allowed")]
    [InlineData("replicas=0", "/replicas")]
    [InlineData("external.type=Ingress", "/external/type")]
    [InlineData("advertise=example.com", "/advertise")]
    public void A_value_that_is_wrong_or_misspelt_is_named(string value, string problem)
    {
        (int code, string said) = Helm.Run("template", "shop", Chart, [value]);
        Assert.NotEqual(0, code);
        Assert.Contains(problem, said, StringComparison.Ordinal);
    }

    /// <summary>For users without Helm. CHRONIK_UPDATE_DOCS=1 writes the manifest.</summary>
    [HelmFact]
    [Trait("Tier", "2")]
    public void The_manifest_matches_the_chart()
    {
        string made = "# What the chart beside this file gives with its own values. Made by a test: CHRONIK_UPDATE_DOCS=1 writes it.\n"
            + Succeeds(Helm.Run("template", "chronik", Chart, []));
        if (Environment.GetEnvironmentVariable("CHRONIK_UPDATE_DOCS") == "1")
            File.WriteAllText(Path.Combine(Repository.Root, Manifest), made);
        Assert.Equal(made, Repository.Read(Manifest));
    }

    private static string Succeeds((int Code, string Said) run)
    {
        Assert.True(run.Code == 0, run.Said);
        return run.Said;
    }
}

/// <summary>A test that needs Helm; skipped where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HelmTheoryAttribute : TheoryAttribute
{
    public HelmTheoryAttribute() => Skip = Helm.Tool.WhyNot;
}

/// <summary>A test that needs Helm; skipped where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HelmFactAttribute : FactAttribute
{
    public HelmFactAttribute() => Skip = Helm.Tool.WhyNot;
}

/// <summary>Helm, with values for a chart.</summary>
internal static class Helm
{
    public static ExternalTool Tool { get; } = new("helm", "version", "conda-forge's package kubernetes-helm has it");

    public static (int Code, string Said) Run(string verb, string first, string second, string[] values) =>
        Tool.Run("", [verb, first, second, .. values.SelectMany(value => new[] { "--set", value })]);
}
