using System.Text.Json.Nodes;
using Chronik.EndToEnd.Tests.Clusters;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>Gives the chart to a real API server, in namespaces that enforce the Pod Security Standard "restricted".</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class ApiServerTests
{
    private const string Reuse = "--reuse-values";
    private const string Login = "--set=listeners[0].name=SASL_SSL,listeners[0].port=9094,tlsSecret=broker";
    private const string Acls = "--set=options={--set,chronik.kafka.acls=on,--set,chronik.broker.super.users=User:admin}";

    /// <summary>Values that the last release has, too. They add most of the optional objects.</summary>
    private static readonly string[] Released =
    [
        "--set=registry.enabled=true,external.type=NodePort,external.firstNodePort=31090,requireDifferentMachines=true",
        "--set=advertise=kafka.example.com:3109$(POD_INDEX),secrets={certificate},backup.store=s3://bucket/prefix",
    ];

    private static readonly string[] Placed =
    [
        "--set=nodeSelector.pool=kafka,tolerations[0].key=kafka,tolerations[0].operator=Exists,rack=$(POD_ZONE)",
        "--set=topologySpreadConstraints[0].maxSkew=1,topologySpreadConstraints[0].topologyKey=topology.kubernetes.io/zone",
        "--set=topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule,podSecurityContext.runAsUser=5000",
        "--set=commonLabels.team=data,podLabels.tier=log,podAnnotations.owner=data",
    ];

    [ApiServerFact]
    public async Task The_chart_is_accepted_when_new_and_as_an_upgrade_of_the_last_release()
    {
        using ApiServer server = await ApiServer.StartAsync();
        string chart = PodTemplate.Chart, old = ApiServerFactAttribute.OldChart!;
        await AcceptsAsync(server, "new", [chart], [chart, "--set=replicas=5", .. Placed]);
        await AcceptsAsync(server, "upgraded", [old], [chart]);
        await AcceptsAsync(
            server, "reused", [old, .. Released], [chart, Reuse, "--set=insecureEndpoints={PLAINTEXT}"], [chart, Reuse, .. Placed]);
        await AcceptsAsync(server, "secure", [chart, Login, Acls]);

        // Shows that the server checks pods at all.
        JsonNode pod = await PodAsync(server, "new");
        pod["spec"]!["securityContext"]!["runAsUser"] = 0;
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => AdmitAsync(server, "new", pod));
        Assert.Contains("violates PodSecurity", refusal.Message, StringComparison.Ordinal);
    }

    [ApiServerFact]
    public async Task An_upgrade_that_endangers_the_cluster_is_refused_with_its_cure()
    {
        using ApiServer server = await ApiServer.StartAsync();
        string chart = PodTemplate.Chart, old = ApiServerFactAttribute.OldChart!;

        await AcceptsAsync(server, "pods", [old, "--set=replicas=5"], [chart, "--set=image=chronik:new"]);
        await RefusesAsync("pods", "lowers 5 pods to 3", "--set=replicas=3");
        await RefusesAsync("pods", "set fullnameOverride=chronik", "--set=fullnameOverride=other");
        await UpgradeAsync("pods", "--set=replicas=4");
        await RefusesAsync("pods", "set confirmRevision=4", "--set=replicas=2");
        await UpgradeAsync("pods", "--set=replicas=2,confirmRevision=4");
        await RefusesAsync("pods", "set confirmRevision=5", Reuse, "--set=replicas=1");

        await AcceptsAsync(server, "secured", [old]);
        await RefusesAsync("secured", "Set cluster.tls=accept first", Login, Acls);
        await UpgradeAsync("secured", Login, Acls, "--set=cluster.tls=accept");
        string secret = await SecretAsync();

        // A pod of this revision stays, as if its rollout had not ended.
        await server.KubectlAsync("create -n secured -f -", (await PodAsync(server, "secured")).ToJsonString());
        await UpgradeAsync("secured", Reuse, "--set=cluster.tls=send");
        await RefusesAsync("secured", "from accept to require", Reuse, "--set=cluster.tls=require");
        await server.KubectlAsync("delete pod chronik-0 -n secured");
        await UpgradeAsync("secured", Login, Acls);
        Assert.Equal(secret, await SecretAsync());
        await RefusesAsync("secured", "loses TLS for clients, logins, ACLs, TLS between nodes", "--set=image=chronik:new");
        await RefusesAsync("secured", "Set cluster.secret=chronik-cluster", Reuse, "--set=cluster.secret=other");
        await server.KubectlAsync("delete secret chronik-cluster -n secured");
        await RefusesAsync("secured", "chronik-cluster is gone", Reuse);

        Task<string> SecretAsync() => server.KubectlAsync("get secret chronik-cluster -n secured -o jsonpath={.data.secret}");

        Task<string> UpgradeAsync(string space, params string[] values) =>
            server.HelmAsync(["upgrade", "-n", space, "chronik", chart, .. values]);

        async Task RefusesAsync(string space, string cure, params string[] values)
        {
            Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => UpgradeAsync(space, values));
            Assert.Contains(cure, refusal.Message, StringComparison.Ordinal);
        }
    }

    /// <summary>Installs the first revision in a new namespace, and upgrades to the others. The server must admit a pod of each.</summary>
    private static async Task AcceptsAsync(ApiServer server, string space, params string[][] revisions)
    {
        await server.KubectlAsync($"create namespace {space}");
        await server.KubectlAsync($"label namespace {space} pod-security.kubernetes.io/enforce=restricted");
        await server.KubectlAsync($"create serviceaccount default -n {space}"); // In a cluster, a controller creates it.
        foreach (string[] revision in revisions)
        {
            await server.HelmAsync(["upgrade", "--install", "-n", space, "chronik", .. revision]);
            await AdmitAsync(server, space, await PodAsync(server, space));
        }
    }

    private static Task<string> AdmitAsync(ApiServer server, string space, JsonNode pod) =>
        server.KubectlAsync($"create --dry-run=server -n {space} -f -", pod.ToJsonString());

    /// <summary>The first pod, as the controller would create it. Pod Security refuses only pods, and no StatefulSet.</summary>
    private static async Task<JsonNode> PodAsync(ApiServer server, string space)
    {
        JsonNode set = JsonNode.Parse(await server.KubectlAsync($"get statefulset chronik -n {space} -o json"))!["spec"]!;
        JsonNode pod = set["template"]!.DeepClone();
        (pod["apiVersion"], pod["kind"], pod["metadata"]!["name"]) = ("v1", "Pod", "chronik-0");
        JsonArray volumes = (pod["spec"]!["volumes"] ??= new JsonArray()).AsArray();
        foreach (string claim in set["volumeClaimTemplates"]!.AsArray().Select(one => $"{one!["metadata"]!["name"]}"))
        {
            JsonObject source = new() { ["claimName"] = $"{claim}-chronik-0" };
            volumes.Add(new JsonObject { ["name"] = claim, ["persistentVolumeClaim"] = source });
        }

        return pod;
    }
}
