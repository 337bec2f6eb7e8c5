using System.Text;
using Chronik.Client;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

[CollectionDefinition(Name)]
public sealed class SecuredBroker : ICollectionFixture<SecuredFixture>
{
    public const string Name = "secured broker";
}

/// <summary>A broker with logins, ACLs and tokens, for all tests of the access commands. Each test has its own users.</summary>
public sealed class SecuredFixture : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-access-").FullName;
    private ChronikBroker? _broker;

    internal string BootstrapServers => _broker!.BootstrapServers;

    public async Task InitializeAsync() => _broker = await ChronikBroker.StartAsync(options =>
    {
        options.Users["admin"] = Login.Password;
        options.SuperUsers.Add("admin");
        options.Settings["chronik.broker.delegation.token.secret.key"] = "the key of this test";
    });

    public async Task DisposeAsync()
    {
        await _broker!.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Runs a command, by default as admin.</summary>
    internal async Task<Answer> RunAsync(string command, string input = "", Login? login = null, bool isPerson = false)
    {
        string config = Path.Combine(_folder, Path.GetRandomFileName());
        await File.WriteAllTextAsync(config, (login ?? new Login("admin")).Properties);
        MemoryStream output = new();
        StringWriter errors = new();
        int code;
        using (Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, errors)
        {
            IsInputTyped = isPerson,
            IsOutputRead = isPerson,
            AreErrorsSeen = isPerson,
        })
        {
            string[] args = [.. command.Split(' '), "-b", _broker!.BootstrapServers, "--command-config", config];
            code = await CommandTree.RunAsync(args, terminal);
        }

        return new Answer(code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }

    /// <summary>Runs a command that must succeed; returns its output.</summary>
    internal async Task<string> OutputAsync(string command, string input = "", Login? login = null)
    {
        Answer answer = await RunAsync(command, input, login);
        Assert.True(answer.Code == 0, $"{command}: {answer}");
        return answer.Output;
    }

    /// <summary>Runs a command that must fail with this exit code and text.</summary>
    internal async Task FailsAsync(string command, int code, string text, string input = "", Login? login = null)
    {
        Answer answer = await RunAsync(command, input, login);
        Assert.True(answer.Code == code && answer.Errors.Contains(text, StringComparison.Ordinal), $"{command}: {answer}");
    }

    /// <summary>For requests that no command sends.</summary>
    internal async Task UseAsync(Login login, Func<KafkaCluster, Task> use)
    {
        string config = Path.Combine(_folder, Path.GetRandomFileName());
        await File.WriteAllTextAsync(config, login.Properties);
        using SocketDialer dialer = new(_broker!.BootstrapServers, ClientSecurity.Read(config));
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        await use(cluster);
    }

    /// <summary>A user who may do everything with the topics and groups NAME.*, and with the topic dlq.NAME.</summary>
    internal async Task<Login> CreateTeamAsync(string name)
    {
        Login login = await CreateUserAsync(name);
        await OutputAsync($"acl allow {name} --operation All --prefix --topic {name}. --topic dlq.{name} --group {name}.");
        return login;
    }

    internal async Task<Login> CreateUserAsync(string name)
    {
        await OutputAsync($"user create {name} --password-file -", Login.Password);
        return new Login(name);
    }

    internal async Task<bool> AdmitsAsync(Login login) => (await RunAsync("topic list", login: login)).Code == 0;
}

internal sealed record Login(string User, string Secret = Login.Password, string Mechanism = "SCRAM-SHA-512", bool IsToken = false)
{
    public const string Password = "sencha";

    public string Properties => $"""
        security.protocol=SASL_PLAINTEXT
        sasl.mechanism={Mechanism}
        sasl.jaas.config=ScramLoginModule required username="{User}" password="{Secret}" tokenauth="{IsToken}";
        """;
}
