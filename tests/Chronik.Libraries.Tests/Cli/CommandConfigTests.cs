using System.Text;
using Chronik.Server;
using Chronik.Server.Tests.Tls;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

/// <summary>The daily commands log in, and check the broker's certificate.</summary>
public sealed class CommandConfigTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-command-config-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Commands_take_the_settings_of_a_Kafka_client()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(options =>
        {
            options.Tls = true;
            options.Users["admin"] = "first";
        });
        ChronikHost host = broker.Host;
        string config = Config("first", broker.CaPem);
        Assert.Equal((0, ""), await RunAsync("topic create orders", config));
        Assert.Equal((0, ""), await RunAsync("group list", config));
        (int code, string errors) = await RunAsync("topic list", Config("wrong", broker.CaPem));
        Assert.Equal(1, code);
        Assert.Contains("refuses the login of admin with SCRAM-SHA-512: Authentication failed", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("wrong", errors, StringComparison.Ordinal);
        using TestAuthority foreign = new("foreign");
        Assert.Contains("no TLS", (await RunAsync("topic list", Config("first", foreign.Root))).Errors, StringComparison.Ordinal);
        Assert.Contains("--command-config", (await RunAsync("topic list", "/tmp/no-such-file-of-a-test")).Errors, StringComparison.Ordinal);

        // The HTTP port has no TLS.
        StringWriter said = new();
        using Terminal shown = new(Stream.Null, new MemoryStream(), said);
        await CommandTree.RunAsync(["cluster", "status", "--http", host.HttpAddress.Authority, "--command-config", config], shown);
        Assert.Contains($"use --http http://{host.HttpAddress.Authority}", said.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("inner exception", said.ToString(), StringComparison.Ordinal);

        // A profile stores the same, from options or from the file.
        string[] create = ["profile", "create", "secure", "-b", $"{host.KafkaEndpoints[0]}"];
        string[] login = ["--ca", Write("the Ä authority.pem", broker.CaPem), "--user", "admin", "--password-file"];
        Assert.Equal((0, ""), await ListWithProfileAsync([.. login, Write("right", "first\n")]));
        Assert.Equal((0, ""), await ListWithProfileAsync(["--command-config", config]));
        (_, errors) = await ListWithProfileAsync([.. login, Write("other", "wrong")]);
        Assert.Matches("^chronik: profile secure: .* refuses the login of admin", errors);

        async Task<(int Code, string Errors)> ListWithProfileAsync(string[] options)
        {
            StringWriter errors = new();
            using Terminal terminal = new(Stream.Null, Stream.Null, errors)
            {
                Variables = name => name == ProfileStore.FolderVariable ? Path.Combine(_folder, "profiles") : null,
            };
            Assert.Equal(0, await CommandTree.RunAsync([.. create, .. options], terminal));
            return (await CommandTree.RunAsync(["topic", "list"], terminal), errors.ToString());
        }

        async Task<(int Code, string Errors)> RunAsync(string command, string file)
        {
            StringWriter errors = new();
            using Terminal terminal = new(Stream.Null, new MemoryStream(), errors);
            string[] more = ["-b", $"{host.KafkaEndpoints[0]}", "--command-config", file, "--timeout", "20"];
            return (await CommandTree.RunAsync([.. command.Split(' '), .. more], terminal), errors.ToString());
        }
    }

    private string Config(string password, string caPem) => Write($"{Guid.NewGuid():N}.properties", $"""
        security.protocol=SASL_SSL
        ssl.truststore.type=PEM
        ssl.truststore.location={Write($"{Guid.NewGuid():N}.pem", caPem)}
        sasl.mechanism=SCRAM-SHA-512
        sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="{password}";
        """);

    private string Write(string name, string content)
    {
        string file = Path.Combine(_folder, name);
        File.WriteAllText(file, content, Encoding.ASCII);
        return file;
    }
}
