using Chronik.Architecture.Tests;
using Chronik.Server.Configuration;
using k8s;
using k8s.Models;

namespace Chronik.Server.Tests;

/// <summary>The Helm chart and the manifest made from it: Kubernetes must know every field, and the broker every option.</summary>
public sealed class KubernetesTests
{
    private const string Manifest = "deploy/kubernetes/chronik.yaml";
    private const string Open = "insecureEndpoints={PLAINTEXT}";
    private const string Login = "listeners[0].name=SASL_PLAINTEXT,listeners[0].port=9094";
    private const string Tls = "listeners[0].name=SSL,listeners[0].port=9093";
    private static readonly string Chart = Path.Combine(Repository.Root, "deploy/kubernetes/chronik");

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData]
    [InlineData("replicas=1")]
    [InlineData("replicas=5", "requireDifferentMachines=true", "storage.className=fast")]
    [InlineData("external.type=NodePort", "external.firstNodePort=31090", "advertise=node.example.com:3109$(POD_INDEX)", Open)]
    [InlineData("external.type=LoadBalancer", "external.annotations.host=$(POD_NAME).example.com", "options={--rack=a}", Open)]
    [InlineData("httpFrom[0].namespaceSelector.matchLabels.name=monitoring", "imagePullSecrets[0].name=registry")]
    [InlineData("envFrom[0].secretRef.name=object-store", "serviceAccountName=chronik")]
    [InlineData("nodeSelector.pool=kafka", "tolerations[0].key=kafka", "priorityClassName=high", "openShift=true")]
    [InlineData("registry=null", "backup=null", "affinity=null", "service=null", "podSecurityContext=null")] // As in an older chart.
    [InlineData("cluster=null", "insecureEndpoints=null", "enabled=null", "fullnameOverride=null", "confirmRevision=null", "env=null")]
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
    [InlineData("enabled=false", "condition: chronik.enabled")]
    [InlineData("external.type=LoadBalancer", Open)]
    [InlineData(Tls + ",listeners[0].advertise=a.example:1,external.type=NodePort", "insecureEndpoints={SSL}")]
    [InlineData("insecureEndpoints={PLAIN}", "none of PLAINTEXT")]
    [InlineData("listeners[0].name=INSIDE,listeners[0].port=9093", "INSIDE has no protocol")]
    [InlineData(Tls, "SSL needs a certificate")]
    [InlineData(Tls + ",tlsSecret=broker", "http has no TLS, unlike SSL: set `https`")]
    [InlineData("tlsSecret=broker", "no port uses `tlsSecret`")]
    [InlineData("options={--set,chronik.kafka.acls=on}", "super.users")]
    [InlineData(Login, "set cluster.secret=NAME")] // Without `lookup`, each run would generate another secret.
    [InlineData(Login + ",options={--set,chronik.cluster.tls=off}", "nodes lets anybody join")]
    [InlineData(Login + ",listeners[1].name=PLAINTEXT,listeners[1].port=9092,cluster.tls=accept", "insecureEndpoints={PLAINTEXT,http}")]
    [InlineData("cluster.secret=nodes,options={--set,chronik.cluster.tls=require}", "between nodes already")]
    public void A_value_that_is_wrong_or_misspelt_is_named(string value, string problem)
    {
        (int code, string said) = Helm.Run("template", "shop", Chart, [value]);
        Assert.NotEqual(0, code);
        Assert.Contains(problem, said, StringComparison.Ordinal);
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("options={--config,/etc/chronik/security/security.conf}")]
    [InlineData("options={--set,chronik.cluster.tls=require}")]
    [InlineData("insecureEndpoints={nodes}")]
    public void Nodes_get_no_secret_if_they_may_have_certificates_or_are_left_open(string value)
    {
        V1Container broker = BrokerOf(Render([Login, value]));
        Assert.DoesNotContain(broker.Args, argument => argument.Contains("secret-file", StringComparison.Ordinal));
        Assert.Equal("data", Assert.Single(broker.VolumeMounts).Name);
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void Pods_get_further_variables_and_volumes_and_the_insecure_endpoints()
    {
        List<object> objects = Render(
        [
            "env[0].name=AWS_REGION,env[0].value=west", "extraVolumes[0].name=trust,extraVolumes[0].configMap.name=bundle",
            "extraVolumeMounts[0].name=trust,extraVolumeMounts[0].mountPath=/etc/trust", Open,
        ]);
        V1Container broker = BrokerOf(objects);
        Assert.Equal(("AWS_REGION", "west", "/etc/trust"), (broker.Env[^1].Name, broker.Env[^1].Value, broker.VolumeMounts[^1].MountPath));
        Assert.Equal("bundle", Assert.Single(objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec.Volumes).ConfigMap.Name);
        Assert.Equal("PLAINTEXT", Assert.Single(OptionsOf(objects, pod: 0).InsecureEndpoints));
    }

    [HelmTheory]
    [Trait("Tier", "2")]
    [InlineData("chronik.enabled=true,global.team=shop", "shop")] // Without a look at the cluster, pods may exist under this name.
    [InlineData("chronik.fullnameOverride=broker", "broker")]
    public void A_dependency_can_leave_the_name_of_the_release_to_the_application(string value, string name)
    {
        string folder = Directory.CreateTempSubdirectory("chronik-chart-").FullName;
        try
        {
            Succeeds(Helm.Tool.Run("", "package", Chart, "--destination", Path.Combine(folder, "charts")));
            File.WriteAllText(
                Path.Combine(folder, "Chart.yaml"),
                "{ apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{ name: chronik, version: '*' }] }");
            List<object> objects = KubernetesYaml.LoadAllFromString(Succeeds(Helm.Run("template", "shop", folder, [value])), strict: true);
            Assert.All(objects.Cast<IMetadata<V1ObjectMeta>>(), one => Assert.Matches($"^{name}(-nodes)?$", one.Metadata.Name));
            Assert.Equal(name, objects.OfType<V1StatefulSet>().Single().Spec.Selector.MatchLabels["app.kubernetes.io/instance"]);
            Assert.Contains($"--seed={name}-0.{name}-nodes.$(POD_NAMESPACE).svc:4055", BrokerOf(objects).Args);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public void Only_listeners_with_an_address_of_their_own_are_reached_from_outside()
    {
        string manifest = Succeeds(Helm.Run("template", "shop", Chart,
        [
            "external.type=NodePort", "listeners[0].name=PLAINTEXT,listeners[0].port=9092",
            "listeners[1].name=SASL_SSL,listeners[1].port=9094,listeners[1].advertise=a.example:3109$(POD_INDEX)",
            "listeners[1].firstNodePort=31090", "tlsSecret=broker", "cluster.secret=nodes", "options={--set,chronik.kafka.acls=log}",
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
        List<object> objects = Render(["commonLabels.team=shop", "podLabels.team=orders", "external.type=NodePort", Open]);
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
