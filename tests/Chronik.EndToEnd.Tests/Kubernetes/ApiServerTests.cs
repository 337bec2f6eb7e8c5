using System.Text.Json.Nodes;
using Chronik.EndToEnd.Tests.Clusters;

namespace Chronik.EndToEnd.Tests.Kubernetes;

/// <summary>Gives the chart to a real API server, in namespaces that enforce the Pod Security Standard "restricted".</summary>
[Collection(Scenario.Collection)]
[Trait("Tier", "3")]
public sealed class ApiServerTests
{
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
        await AcceptsAsync(server, "reused", [old, .. Released], [chart, "--reuse-values"], [chart, "--reuse-values", .. Placed]);

        // Shows that the server checks pods at all.
        JsonNode pod = await PodAsync(server, "new");
        pod["spec"]!["securityContext"]!["runAsUser"] = 0;
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => AdmitAsync(server, "new", pod));
        Assert.Contains("violates PodSecurity", refusal.Message, StringComparison.Ordinal);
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
