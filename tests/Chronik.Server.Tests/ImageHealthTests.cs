using System.Security.Cryptography.X509Certificates;
using Chronik.Architecture.Tests;
using Chronik.Server.Tests.Tls;

namespace Chronik.Server.Tests;

/// <summary>The image's health check, against a broker in this process. No container runs.</summary>
public sealed class ImageHealthTests : IDisposable
{
    private readonly ExternalTool _bash = new("bash", "--version", "Debian's package bash has it");
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-health-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [LinuxFact]
    public async Task The_check_fails_until_the_node_serves_clients()
    {
        await using TestCluster rig = new();
        ChronikHost waiting = await rig.BeginAsync(1, expect: 2);
        (int code, string said) = Check($"--http=0.0.0.0:{waiting.HttpAddress.Port}");
        Assert.Equal(1, code);
        Assert.DoesNotContain("/dev/tcp", said, StringComparison.Ordinal); // The node has answered.
    }

    [LinuxFact]
    public async Task The_check_finds_the_port_and_its_protocol_in_the_arguments()
    {
        await using TestCluster rig = new();
        ChronikHost plain = await rig.StartAloneAsync([]);
        Assert.Equal(0, Check("--http", $"0.0.0.0:{plain.HttpAddress.Port}").Code);

        using TestAuthority authority = new("health");
        using X509Certificate2 certificate = authority.Sign("CN=broker", ["broker.example"]);
        string keyStore = Path.Combine(_folder, "broker.pem");
        await File.WriteAllTextAsync(keyStore, authority.Pem(certificate));
        ChronikHost secure = await rig.StartAloneAsync(
            [("chronik.http", "https://127.0.0.1:0"), ("chronik.broker.ssl.keystore.location", keyStore)]);
        Assert.Equal(0, Check("--set", $"chronik.http=https://0.0.0.0:{secure.HttpAddress.Port}").Code);
        Assert.Equal(0, Check("--http", $"0.0.0.0:{secure.HttpAddress.Port}").Code); // As if only a file had turned TLS on.
    }

    private (int Code, string Output) Check(params string[] arguments)
    {
        string file = Path.Combine(_folder, "cmdline");
        File.WriteAllText(file, $"chronik\0{string.Join('\0', arguments)}\0");
        return _bash.Run("", "deploy/compose/health", file);
    }
}
