using System.Security.Cryptography.X509Certificates;
using Chronik.Architecture.Tests;
using Chronik.Cli;
using Chronik.Server.Configuration;
using Chronik.Server.Tests.Tls;
using k8s;
using k8s.Models;

namespace Chronik.Server.Tests;

/// <summary>
/// Commands in a pod that is secured as docs/reference/chart.md says. Only folders and addresses differ from the pod's.
/// </summary>
public sealed class SecuredPodTests : IDisposable
{
    private const string Password = "first";
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-pod-").FullName.Replace('\\', '/');

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [HelmFact]
    [Trait("Tier", "2")]
    public async Task Commands_need_no_options()
    {
        string chart = Path.Combine(Repository.Root, "deploy/kubernetes/chronik");
        (int code, string manifest) = Helm.Tool.Run("", "template", "chronik", chart, "-f", Write("secure.yaml", Example("yaml")));
        Assert.True(code == 0, manifest);
        List<object> objects = KubernetesYaml.LoadAllFromString(manifest, strict: true);
        V1PodSpec pod = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        V1ConfigMap profiles = objects.OfType<V1ConfigMap>().Single();
        string volume = pod.Volumes.Single(one => one.ConfigMap?.Name == profiles.Metadata.Name).Name;
        string mount = pod.Containers[0].VolumeMounts.Single(one => one.Name == volume).MountPath;
        Dictionary<string, string> variables = pod.Containers[0].Env.Where(one => one.Value is not null)
            .ToDictionary(one => one.Name, one => one.Value == mount ? _folder : one.Value);

        await using TestCluster rig = new() { Adjust = _ => SecuredOptions() };
        ChronikHost host = await rig.StartAloneAsync([]);
        (string file, string profile) = profiles.Data.Single();
        profile = profile.Replace(":9094\"", $":{host.KafkaEndpoints[0].Port}\"").Replace(":9644\"", $":{host.HttpAddress.Port}\"");
        Write(file, Moved(profile));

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

    private ChronikOptions SecuredOptions()
    {
        using TestAuthority authority = new("pod");
        using X509Certificate2 certificate = authority.Sign("CN=broker", ["localhost", "127.0.0.1"]);
        foreach (string name in (string[])["broker.pem", "node.pem"]) Write(name, authority.Pem(certificate));
        foreach (string name in (string[])["authority.pem", "nodes.pem"]) Write(name, authority.Root);
        Write("admin.password", Password);
        Write("client.properties", Moved(Example("properties").Replace("PASSWORD", Password)));
        string[] arguments =
        [
            "--config", Write("security.conf", Moved(Example("hocon"))), "--data", $"{_folder}/data", "--http=https://127.0.0.1:0",
            "--kafka=SASL_SSL://127.0.0.1:0", "--kafka=NODES://127.0.0.1:0", "--set", "chronik.storage.reserve-bytes=64 MiB",
        ];
        return CommandLine.Parse(arguments, out _)!;
    }

    private string Moved(string text) => text.Replace("/etc/chronik/security", _folder);

    private string Write(string name, string content)
    {
        File.WriteAllText($"{_folder}/{name}", content);
        return $"{_folder}/{name}";
    }
}
