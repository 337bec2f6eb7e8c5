using System.Security.Cryptography;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;
using Chronik.Server.Hosting;

namespace Chronik.Server.Tests.Logins;

/// <summary>A broker where clients log in, and its log.</summary>
internal sealed class LoginHost : IAsyncDisposable
{
    private readonly TestCluster _cluster = new();
    private readonly StringWriter _log = new();
    private readonly HostParts _parts;
    private ChronikHost? _host;

    private LoginHost(HostParts parts) => _parts = parts;

    public ChronikHost Host => _host!;

    public string Address => $"127.0.0.1:{Host.KafkaEndpoints[0].Port}";

    public string Log
    {
        get
        {
            lock (_log) return _log.ToString();
        }
    }

    /// <summary>Starts a broker with the listener SASL_PLAINTEXT, unless a value says otherwise.</summary>
    public static Task<LoginHost> StartAsync(params (string Key, string Value)[] more) => StartAsync(new HostParts(), more);

    public static async Task<LoginHost> StartAsync(HostParts parts, params (string Key, string Value)[] more)
    {
        LoginHost started = new(parts);
        try
        {
            await started.RestartAsync(more);
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts the broker on its folder, after it was stopped.</summary>
    public async Task RestartAsync(params (string Key, string Value)[] more) => _host = await _cluster.StartAloneAsync(
        [("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), .. more], new LockedWriter(_log), _parts);

    /// <summary>Gives a user a password, as AlterUserScramCredentials does.</summary>
    public Task AddUserAsync(string name, string password, params ScramMechanism[] mechanisms) =>
        AddUserAsync(Host, name, password, mechanisms);

    /// <inheritdoc cref="AddUserAsync(string, string, ScramMechanism[])"/>
    public static async Task AddUserAsync(ChronikHost host, string name, string password, params ScramMechanism[] mechanisms)
    {
        foreach (ScramMechanism mechanism in mechanisms is [] ? [ScramMechanism.Sha512] : mechanisms)
        {
            ScramCredential credential = Scram.CredentialOf(mechanism, password, RandomNumberGenerator.GetBytes(16));
            ItemResult result = Assert.Single(await host.Node!.SubmitAsync(
                new AlterCredentials([new CredentialChange(new ScramUser(name, mechanism), credential)]), Eventually.Timeout));
            Assert.Equal(KafkaError.None, result.Error);
        }
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
