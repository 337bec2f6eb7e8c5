using System.Security.Cryptography.X509Certificates;
using Chronik.Architecture.Tests;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;
using Chronik.Server.Tests.Tls;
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
    [InlineData("nodeSelector.pool=kafka", "tolerations[0].key=kafka", "priorityClassName=high", "openShift=true")]
    [InlineData("registry=null", "backup=null", "affinity=null", "service=null", "podSecurityContext=null")] // As in an older chart.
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
            ChronikOptions options = OptionsOf(objects, pod);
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
    [InlineData("listeners[0].name=SSL", "'port'")]
    [InlineData("listeners[0].name=SSL,listeners[0].port=9093,advertise=example.com:1", "its own `advertise`")]
    [InlineData("listeners[0].name=SSL,listeners[0].port=9093,external.type=NodePort", "with an `advertise`")]
    [InlineData("registry.enable=true", "'enable' not allowed")]
    [InlineData("registry.enabled=true,listeners[0].name=SSL,listeners[0].port=8081", "8081 is the registry's")]
    [InlineData("backup.store=/data/backup", "/backup/store")]
    [InlineData("rack=$(ZONE)", "only the variables")]
    [InlineData("podSecurityContext.runAsUser=0", "/podSecurityContext/runAsUser")]
    [InlineData(@"podLabels.app\.kubernetes\.io/name=kafka", "finds its pods by the label")]
    [InlineData("commandConfig=/etc/chronik/security/client.properties", "a SECRET from `secrets`")]
    [InlineData("requireDifferentMachines=true,affinity.podAntiAffinity.rule=other", "set either")]
    public void A_value_that_is_wrong_or_misspelt_is_named(string value, string problem)
    {
        (int code, string said) = Helm.Run("template", "shop", Chart, [value]);
        Assert.NotEqual(0, code);
        Assert.Contains(problem, said, StringComparison.Ordinal);
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void The_secure_example_of_the_README_leaves_no_endpoint_open()
    {
        string folder = Directory.CreateTempSubdirectory("chronik-chart-").FullName.Replace('\\', '/');
        try
        {
            File.WriteAllText($"{folder}/secure.yaml", Example("yaml") + "registry: { enabled: true }");
            List<object> objects = KubernetesYaml.LoadAllFromString(
                Succeeds(Helm.Tool.Run("", "template", "chronik", Chart, "-f", $"{folder}/secure.yaml")), strict: true);
            V1PodSpec pod = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
            V1Container broker = pod.Containers[0];
            V1Volume secret = Assert.Single(pod.Volumes, one => one.Secret is not null);
            Assert.Equal("security", secret.Secret.SecretName);
            string mount = broker.VolumeMounts.Single(one => one.Name == secret.Name).MountPath;

            using TestAuthority authority = new("chart");
            using X509Certificate2 certificate = authority.Sign("CN=node", ["*.chronik-nodes.default.svc"]);
            foreach (string name in (string[])["broker", "node"]) File.WriteAllText($"{folder}/{name}.pem", authority.Pem(certificate));
            File.WriteAllText($"{folder}/nodes.pem", authority.Root);
            File.WriteAllText($"{folder}/security.conf", Example("hocon").Replace(mount, folder));
            IEnumerable<string> arguments = broker.Args.Select(argument => argument.Replace(mount, folder)
                .Replace("$(POD_NAME)", "chronik-0").Replace("$(POD_INDEX)", "0").Replace("$(POD_NAMESPACE)", "default"));
            string image = Path.Combine(Repository.Root, "hocon/container.conf");
            ChronikOptions options = CommandLine.Parse(["--config", image, .. arguments], out _)!;

            Assert.All(new NodeEndpoints(options).All, one => Assert.True(one is { NeedsProof: true, IsEncrypted: true }, $"{one}"));
            Assert.All(options.Kafka, one => Assert.Equal("chronik-0.chronik-nodes.default.svc", one.Info.AdvertisedHost));
            Assert.Equal(("HTTPS", "HTTPS"), (broker.ReadinessProbe.HttpGet.Scheme, broker.LivenessProbe.HttpGet.Scheme));
            string[] ports = [.. options.Kafka.Select(one => broker.Ports.Single(port => port.ContainerPort == one.Endpoint.Port).Name)];
            Assert.Equal([.. ports, "registry"], objects.OfType<V1Service>().Last().Spec.Ports.Select(port => port.TargetPort.Value));
            Assert.Equal(ports, objects.OfType<V1NetworkPolicy>().Single().Spec.Ingress[0].Ports.Select(port => port.Port.Value));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        static string Example(string language) => Repository.Read("docs/reference/chart.md").Split($"```{language}")[1].Split("```")[0];
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void Only_listeners_with_an_address_of_their_own_are_reached_from_outside()
    {
        string manifest = Succeeds(Helm.Run("template", "shop", Chart,
        [
            "external.type=NodePort", "listeners[0].name=PLAINTEXT,listeners[0].port=9092",
            "listeners[1].name=SASL_SSL,listeners[1].port=9094,listeners[1].advertise=a.example:3109$(POD_INDEX)",
            "listeners[1].firstNodePort=31090",
        ]));
        V1ServicePort port = Assert.Single(KubernetesYaml.LoadAllFromString(manifest, strict: true).OfType<V1Service>().Last().Spec.Ports);
        Assert.Equal((9094, 31092), (port.Port, port.NodePort));
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData]
    [InlineData("registry.from[0].podSelector.matchLabels.app=shop")]
    public void Clients_reach_the_registry_through_the_service_and_the_policy(params string[] peers)
    {
        List<object> objects = Render(["registry.enabled=true", "registry.hosts={schemas.example}", .. peers]);
        ChronikOptions options = OptionsOf(objects, pod: 0);
        string target = objects.OfType<V1Service>().Last().Spec.Ports.Single(port => port.Port == 8081).TargetPort.Value;
        Assert.Equal($"0.0.0.0:{BrokerOf(objects).Ports.Single(one => one.Name == target).ContainerPort}", $"{options.Registry!.Endpoint}");
        V1NetworkPolicyIngressRule rule = objects.OfType<V1NetworkPolicy>().Single().Spec.Ingress[^1];
        Assert.Equal((target, peers.Length), (rule.Ports.Single().Port.Value, rule.FromProperty?.Count ?? 0));
        Assert.Equal(["shop.default", "shop.default.svc", "shop.default.svc.cluster.local", "schemas.example"], options.HttpHosts);
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("null", "true")]
    [InlineData("false", "false")]
    public void A_backup_has_all_topics_by_default(string allTopics, string expected)
    {
        List<object> objects = Render(["backup.store=http://127.0.0.1:9000/backups/shop", $"backup.allTopics={allTopics}"]);
        Assert.Equal("http://127.0.0.1:9000/backups/shop", OptionsOf(objects, pod: 0).ObjectStore!.Location);
        Assert.Contains($"chronik.broker.log.remote.storage.enable={expected}", BrokerOf(objects).Args);
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("workload-identity", true)]
    [InlineData("sas", false)]
    public void Pods_ask_for_an_identity_of_Azure_only_if_the_store_uses_it(string kind, bool asks)
    {
        string store = $"azure://shop/backups?credentials={kind}";
        List<object> objects = Render([$"backup.store={store}"]);
        Assert.Equal(store, OptionsOf(objects, pod: 0).ObjectStore!.Location);
        IDictionary<string, string> labels = objects.OfType<V1StatefulSet>().Single().Spec.Template.Metadata.Labels;
        Assert.Equal(asks, labels.ContainsKey("azure.workload.identity/use"));
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData(1, "AlwaysAllow")]
    [InlineData(3, "IfHealthyBudget")]
    public void Rollouts_and_evictions_wait_for_a_pod_that_catches_up(int replicas, string policy)
    {
        List<object> objects = Render([$"replicas={replicas}"]);
        Assert.Equal("/health/ready?in-sync=true", BrokerOf(objects).ReadinessProbe.HttpGet.Path);
        V1PodDisruptionBudgetSpec budget = objects.OfType<V1PodDisruptionBudget>().Single().Spec;
        Assert.Equal(("1", policy), (budget.MaxUnavailable.Value, budget.UnhealthyPodEvictionPolicy));
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void Pods_spread_over_zones_and_take_them_as_racks()
    {
        const string Zone = "topology.kubernetes.io/zone";
        List<object> objects = Render([$"topologySpreadConstraints[0].topologyKey={Zone}", "rack=$(POD_ZONE)"]);
        V1StatefulSetSpec nodes = objects.OfType<V1StatefulSet>().Single().Spec;
        V1TopologySpreadConstraint spread = Assert.Single(nodes.Template.Spec.TopologySpreadConstraints);
        Assert.Equal(nodes.Selector.MatchLabels, spread.LabelSelector.MatchLabels);
        V1EnvVar variable = BrokerOf(objects).Env.Single(one => one.Name == "POD_ZONE");
        Assert.Equal($"metadata.labels['{Zone}']", variable.ValueFrom.FieldRef.FieldPath);
        Assert.Equal("west-1a", OptionsOf(objects, pod: 0).Gateway.Rack);
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void Labels_reach_all_objects_but_nothing_that_an_upgrade_may_not_change()
    {
        List<object> objects = Render(["commonLabels.team=shop", "podLabels.team=orders", "external.type=NodePort"]);
        Assert.All(objects.Cast<IMetadata<V1ObjectMeta>>(), one => Assert.Equal("shop", one.Metadata.Labels["team"]));
        V1StatefulSetSpec nodes = objects.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal("orders", nodes.Template.Metadata.Labels["team"]);
        Assert.False(nodes.Selector.MatchLabels.ContainsKey("team"));
        Assert.Null(nodes.VolumeClaimTemplates.Single().Metadata.Labels);
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("podSecurityContext=null", "1654 1654 1654")]
    [InlineData("podSecurityContext.runAsUser=2000", "2000 2000 2000")]
    [InlineData("podSecurityContext.fsGroup=3000", "1654 1654 3000")]
    [InlineData("openShift=true", "")]
    public void Pods_run_as_the_chosen_user_and_never_as_root(string value, string ids)
    {
        V1PodSecurityContext context = Render([value]).OfType<V1StatefulSet>().Single().Spec.Template.Spec.SecurityContext;
        Assert.Equal(ids, $"{context.RunAsUser} {context.RunAsGroup} {context.FsGroup}".Trim());
        Assert.True(context is { RunAsNonRoot: true, SeccompProfile.Type: "RuntimeDefault" });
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

    private static List<object> Render(string[] values) =>
        KubernetesYaml.LoadAllFromString(Succeeds(Helm.Run("template", "shop", Chart, values)), strict: true);

    private static V1Container BrokerOf(List<object> objects) => objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Containers[0];

    private static ChronikOptions OptionsOf(List<object> objects, int pod)
    {
        string[] arguments = [.. BrokerOf(objects).Args.Select(argument => argument
            .Replace("$(POD_NAME)", $"shop-{pod}").Replace("$(POD_INDEX)", $"{pod}").Replace("$(POD_NAMESPACE)", "default")
            .Replace("$(POD_ZONE)", "west-1a"))];
        return CommandLine.Parse(arguments, out string text) ?? throw new InvalidOperationException(text);
    }

    private static string Succeeds((int Code, string Output) run)
    {
        Assert.True(run.Code == 0, run.Output);
        return run.Output;
    }
}

/// <summary>A test that needs Helm; skipped where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HelmTheoryAttribute : TheoryAttribute
{
    public HelmTheoryAttribute() => Skip = Helm.Tool.SkipReason;
}

/// <summary>A test that needs Helm; skipped where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class HelmFactAttribute : FactAttribute
{
    public HelmFactAttribute() => Skip = Helm.Tool.SkipReason;
}

/// <summary>Helm, with values for a chart.</summary>
internal static class Helm
{
    public static ExternalTool Tool { get; } = new("helm", "version", "conda-forge's package kubernetes-helm has it");

    public static (int Code, string Output) Run(string verb, string first, string second, string[] values) =>
        Tool.Run("", [verb, first, second, .. values.SelectMany(value => new[] { "--set", value })]);
}
