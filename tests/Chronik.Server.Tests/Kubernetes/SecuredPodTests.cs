using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Architecture.Tests;
using Chronik.Cli;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;
using Chronik.Server.Tests.Tls;
using k8s;
using k8s.Models;

namespace Chronik.Server.Tests;

/// <summary>
/// A pod that is secured as docs/reference/chart.md says. Only folders and addresses differ from the pod's.
/// </summary>
public sealed class SecuredPodTests : IDisposable
{
    private const string Password = "first";
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-pod-").FullName.Replace('\\', '/');

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [HelmFact]
    [Trait("Tier", "2")]
    public void No_endpoint_is_open()
    {
        List<object> objects = Render();
        V1PodSpec pod = PodOf(objects);
        V1Container broker = pod.Containers[0];
        string image = Path.Combine(Repository.Root, "hocon/container.conf");
        ChronikOptions options = CommandLine.Parse(["--config", image, .. Mount(pod)], out _)!;

        Assert.All(new NodeEndpoints(options).All, one => Assert.True(one is { NeedsProof: true, IsEncrypted: true }, $"{one}"));
        Assert.All(options.Kafka, one => Assert.Equal("chronik-0.chronik-nodes.default.svc", one.Info.AdvertisedHost));
        Assert.Equal(("HTTPS", "HTTPS"), (broker.ReadinessProbe.HttpGet.Scheme, broker.LivenessProbe.HttpGet.Scheme));
        string[] ports = [.. options.Kafka.Select(one => broker.Ports.Single(port => port.ContainerPort == one.Endpoint.Port).Name)];
        Assert.Equal([.. ports, "registry"], objects.OfType<V1Service>().Last().Spec.Ports.Select(port => port.TargetPort.Value));
        Assert.Equal(ports, objects.OfType<V1NetworkPolicy>().Single().Spec.Ingress[0].Ports.Select(port => port.Port.Value));
    }

    [HelmFact]
    [Trait("Tier", "2")]
    public async Task Commands_need_no_options()
    {
        List<object> objects = Render();
        V1PodSpec pod = PodOf(objects);
        V1ConfigMap profiles = objects.OfType<V1ConfigMap>().Single();
        string volume = pod.Volumes.Single(one => one.ConfigMap?.Name == profiles.Metadata.Name).Name;
        string mount = pod.Containers[0].VolumeMounts.Single(one => one.Name == volume).MountPath;
        Dictionary<string, string> variables = pod.Containers[0].Env.Where(one => one.Value is not null)
            .ToDictionary(one => one.Name, one => one.Value == mount ? _folder : one.Value);

        await using TestCluster rig = new() { Adjust = _ => AloneOf(pod) };
        ChronikHost host = await rig.StartAloneAsync([]);
        (string file, string profile) = profiles.Data.Single();
        profile = profile.Replace(":9094\"", $":{host.KafkaEndpoints[0].Port}\"").Replace(":9644\"", $":{host.HttpAddress.Port}\"");
        Write(file, Moved(pod, profile));

        foreach (string command in (string[])["topic create orders", "cluster status"])
        {
            using StringWriter errors = new();
            using Terminal terminal = new(Stream.Null, Stream.Null, errors) { Variables = name => variables.GetValueOrDefault(name) };
            int result = await CommandTree.RunAsync(command.Split(' '), terminal);
            Assert.True(result == 0, $"{command}: {errors}");
        }
    }

    private static string Example(string language) =>
        Repository.Read("docs/reference/chart.md").Split($"```{language}")[1].Split("```")[0];

    private static V1PodSpec PodOf(List<object> objects) => objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;

    /// <summary>The chart generates the nodes' secret only beside an API server, so these values name one.</summary>
    private List<object> Render()
    {
        string chart = Path.Combine(Repository.Root, "deploy/kubernetes/chronik");
        string values = Write("secure.yaml", Example("yaml"));
        (int code, string manifest) =
            Helm.Tool.Run("", "template", "chronik", chart, "-f", values, "--set=cluster.secret=nodes,registry.enabled=true");
        Assert.True(code == 0, manifest);
        return KubernetesYaml.LoadAllFromString(manifest, strict: true);
    }

    /// <summary>Writes each secret into a folder of its name, and returns the arguments of the first pod.</summary>
    private string[] Mount(V1PodSpec pod)
    {
        foreach (string secret in (string[])["chronik-tls", "security", "nodes"]) Directory.CreateDirectory($"{_folder}/{secret}");
        using TestAuthority authority = new("pod");
        using X509Certificate2 certificate = authority.Sign("CN=broker", ["localhost", "127.0.0.1"]);
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        Write("chronik-tls/tls.crt", $"{certificate.ExportCertificatePem()}\n{authority.Chain.ExportCertificatePems()}");
        Write("chronik-tls/tls.key", key.ExportPkcs8PrivateKeyPem());
        Write("nodes/secret", RandomNumberGenerator.GetHexString(64));
        Write("security/authority.pem", authority.Root);
        Write("security/admin.password", Password);
        Write("security/client.properties", Moved(pod, Example("properties").Replace("PASSWORD", Password)));
        return
        [
            .. pod.Containers[0].Args.Select(argument => Moved(pod, argument)
                .Replace("$(POD_NAME)", "chronik-0").Replace("$(POD_INDEX)", "0").Replace("$(POD_NAMESPACE)", "default")),
        ];
    }

    /// <summary>The pod's settings for clients, in a node on loopback without a cluster.</summary>
    private ChronikOptions AloneOf(V1PodSpec pod)
    {
        string[] prefixes = ["chronik.broker.", "chronik.kafka.", "chronik.admin-"];
        IEnumerable<string> settings = Mount(pod).Where(one => prefixes.Any(prefix => one.StartsWith(prefix, StringComparison.Ordinal)));
        string[] arguments =
        [
            .. settings.SelectMany(setting => new[] { "--set", setting }), "--data", $"{_folder}/data", "--http=https://127.0.0.1:0",
            "--kafka=SASL_SSL://127.0.0.1:0", "--set", "chronik.storage.reserve-bytes=64 MiB",
        ];
        return CommandLine.Parse(arguments, out _)!;
    }

    /// <summary>Replaces the paths at which the pod mounts its secrets.</summary>
    private string Moved(V1PodSpec pod, string text)
    {
        foreach (V1Volume volume in pod.Volumes.Where(one => one.Secret is not null))
        {
            string mount = pod.Containers[0].VolumeMounts.Single(one => one.Name == volume.Name).MountPath;
            text = text.Replace($"{mount}/", $"{_folder}/{volume.Secret.SecretName}/");
        }

        return text;
    }

    private string Write(string name, string content)
    {
        File.WriteAllText($"{_folder}/{name}", content);
        return $"{_folder}/{name}";
    }
}
