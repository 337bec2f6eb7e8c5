using System.Net;
using System.Net.Sockets;
using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;
using Chronik.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Client.Tests;

/// <summary>Passwords and authorities change while a client runs.</summary>
[Collection(SecuredBroker.Name)]
public sealed class LoginChangeTests(SecuredFixture broker)
{
    private string Servers => broker.BootstrapServers;

    [Fact]
    public async Task A_registered_client_follows_its_configuration()
    {
        await broker.CreateTeamAsync("rotor");
        await using WorkerApp app = await ClientApp.StartAsync($"{Servers};User=rotor;Password={Login.Password}", _ => { });
        await app.AwaitHealthAsync(HealthStatus.Healthy);
        await broker.OutputAsync("user password rotor --password-file -", "next");
        await app.AwaitHealthAsync(HealthStatus.Unhealthy);
        app.Services.GetRequiredService<IConfiguration>()["ConnectionStrings:chronik"] = $"{Servers};User=rotor;Password=next";
        await app.AwaitHealthAsync(HealthStatus.Healthy);
        Assert.Equal(0, (await app.Client().SendAsync("rotor.mails", "x")).Offset);
    }

    [Theory]
    [InlineData("127.0.0.1:1,127.0.0.1:2;User=b;Password=2", false, "b", "2")]
    [InlineData("127.0.0.1:1;User=b;Password=2", true, "b", "1")]
    [InlineData("127.0.0.1:2;User=b;Password=2", false, "a", "1")]
    [InlineData("127.0.0.1:1;User=b;Password=2;Tsl=true", false, "a", "1")]
    [InlineData(null, false, "a", "1")]
    public async Task Code_wins_and_a_configuration_that_does_not_fit_keeps_the_login(
        string? next, bool isInCode, string user, string password)
    {
        await using WorkerApp app = await ClientApp.StartAsync("127.0.0.1:1;User=a;Password=1", chronik =>
        {
            if (isInCode) chronik.Services.AddChronikClient("chronik", o => o.Password = "1");
        });
        app.Services.GetRequiredService<IConfiguration>()["ConnectionStrings:chronik"] = next;
        ChronikLogin login = await ((ChronikClient)app.Client()).Cluster.Options.GetLogin!(default);
        Assert.Equal(new(SaslClient.Plain, user, password), login.ToCredentials(SaslClient.Plain));
        Assert.Equal(user == "a", app.Log.Lines.Any(line => line.Contains("keeps its former login", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_refusal_is_final_at_the_start_and_later_only_after_five_minutes()
    {
        await broker.CreateUserAsync("patient");
        FakeTimeProvider time = new();
        string password = "guess";
        ChronikClientOptions options = new() { GetLogin = _ => Task.FromResult(ChronikLogin.WithPassword("patient", password)) };
        ExternalDialer dialer = new(Servers, options) { Grace = new(time) };
        Assert.False((await RefusalAsync(dialer)).IsRetriable());
        for (int rotation = 0; rotation < 2; rotation++)
        {
            password = Login.Password;
            (await OpenAsync(dialer, Servers)).Dispose();
            password = "guess";
            Assert.True((await RefusalAsync(dialer)).IsRetriable());
            time.Advance(TimeSpan.FromMinutes(5));
            Assert.False((await RefusalAsync(dialer)).IsRetriable());
        }
    }

    [Fact]
    public async Task A_GetLogin_that_throws_or_blocks_is_a_temporary_failure()
    {
        await broker.CreateUserAsync("vaulted");
        using ManualResetEventSlim testEnd = new();
        int calls = 0;
        ChronikClientOptions options = new()
        {
            GetLogin = _ =>
            {
                int call = Interlocked.Increment(ref calls);
                if (call == 1) throw new InvalidOperationException("the vault is sealed");
                if (call == 2) testEnd.Wait(Eventually.Timeout, CancellationToken.None);
                return Task.FromResult(ChronikLogin.WithPassword("vaulted", Login.Password));
            },
        };
        LoginSource logins = new(options.GetLogin, SaslClient.Sha512, TimeSpan.FromSeconds(1), _ => { });
        Exception thrown = await RefusalAsync(new ExternalDialer(Servers, options));
        Assert.True(thrown.IsRetriable());
        Assert.Contains("the vault is sealed", thrown.Message);
        foreach (Task waiting in (Task[])[logins.GetAsync(default), logins.GetAsync(default)])
            Assert.True((await Assert.ThrowsAsync<ClientException>(() => waiting)).IsTemporary);
        Assert.Equal("vaulted", (await logins.GetAsync(default)).User);
        testEnd.Set();
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_repeated_login_asks_again_and_another_user_gets_a_new_connection()
    {
        await using ChronikBroker own = await ChronikBroker.StartAsync(o =>
        {
            (o.Users["blue"], o.Users["green"]) = ("1", "2");
            o.Settings["chronik.broker.connections.max.reauth.ms"] = "3000";
        });
        ChronikLogin login = ChronikLogin.WithPassword("blue", "1");
        int calls = 0;
        await using ChronikClient client = new(own.BootstrapServers, o => o.GetLogin = _ =>
        {
            Interlocked.Increment(ref calls);
            return Task.FromResult(login);
        });
        await client.SendAsync("orders", "first");
        login = ChronikLogin.WithPassword("green", "2");
        int before = calls;
        int sent = 1;
        for (Deadline end = Deadline.In(TimeSpan.FromSeconds(4)); !end.HasPassed; await Task.Delay(50))
            Assert.Equal(sent++, (await client.SendAsync("orders", "next")).Offset);
        Assert.True(calls > before);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_request_does_not_wait_for_a_hanging_GetLogin_while_its_session_is_valid()
    {
        await using ChronikBroker own = await ChronikBroker.StartAsync(o =>
        {
            o.Users["blue"] = "1";
            o.Settings["chronik.broker.connections.max.reauth.ms"] = "16000";
        });
        TaskCompletionSource<ChronikLogin> hanging = new();
        int calls = 0;
        ChronikClientOptions options =
            new() { GetLogin = _ => ++calls == 1 ? Task.FromResult(ChronikLogin.WithPassword("blue", "1")) : hanging.Task };
        using ClientConnection connection = await OpenAsync(new(own.BootstrapServers, options), own.BootstrapServers);
        await Eventually.TrueAsync(() => connection.Login!.IsDue);

        Assert.Single((await connection.AskAsync(new MetadataRequest { Topics = [] }, KafkaCluster.MetadataVersions)).Brokers);

        Assert.Equal(2, calls);
    }

    [Fact]
    public async Task A_changed_CaFile_is_used_and_a_damaged_one_is_not()
    {
        await using ChronikBroker first = await ChronikBroker.StartAsync(o => o.Tls = true);
        await using ChronikBroker second = await ChronikBroker.StartAsync(o => o.Tls = true);
        using UserShell shell = new();
        shell.Write("ca.pem", first.CaPem);
        List<string> warnings = [];
        ChronikClientOptions options = new() { Tls = true, CaFile = Path.Combine(shell.Folder, "ca.pem") };
        ExternalDialer dialer = new(first.BootstrapServers, options) { Warn = warnings.Add };
        (await OpenAsync(dialer, first.BootstrapServers)).Dispose();
        await Assert.ThrowsAsync<ConnectionLostException>(() => OpenAsync(dialer, second.BootstrapServers));
        foreach (string content in (string[])[second.CaPem, "", second.CaPem[..100]])
        {
            shell.Write("ca.pem", content);
            using ClientConnection connection = await OpenAsync(dialer, second.BootstrapServers);
            Assert.True(await connection.ServesAsync(ApiKey.Metadata, KafkaCluster.MetadataVersions));
        }

        Assert.Contains("former authorities stay", Assert.Single(warnings));
        await Assert.ThrowsAsync<ConnectionLostException>(() => OpenAsync(dialer, first.BootstrapServers));
    }

    [Fact]
    public void Kafkas_challenge_after_a_wrong_token_is_confirmed_so_that_it_names_the_cause()
    {
        SaslLogin steps = new(ChronikLogin.WithToken("a.b.c\r\n").ToCredentials(SaslClient.Sha512));
        Assert.Equal("OAUTHBEARER", Assert.IsType<SaslHandshakeRequest>(steps.Request).Mechanism);
        steps.Advance(new SaslHandshakeResponse());
        Assert.Equal("n,,\u0001auth=Bearer a.b.c\u0001\u0001"u8.ToArray(), Sent());
        steps.Advance(new SaslAuthenticateResponse { AuthBytes = """{"status":"invalid_token"}"""u8.ToArray() });
        Assert.Equal([1], Sent());
        Assert.Throws<ProtocolException>(() => steps.Advance(new SaslAuthenticateResponse()));

        byte[] Sent() => Assert.IsType<SaslAuthenticateRequest>(steps.Request).AuthBytes.ToArray();
    }

    [Fact]
    public void What_is_no_token_is_refused_without_showing_it()
    {
        foreach (string text in (string[])["", "Bearer secret", """{"access_token":"secret"}""", "secret\u0001a=b"])
            Assert.DoesNotContain("secret", Assert.Throws<ArgumentException>(() => ChronikLogin.WithToken(text)).Message);
        Assert.DoesNotContain("secret", $"{ChronikLogin.WithToken("secret")} {SaslClient.CredentialsOf("secret")}");
        Exception lacking = Assert.Throws<ChronikStartException>(() => new ChronikClient($"{Servers};SaslMechanism=OAUTHBEARER"));
        Assert.Contains("needs GetLogin", lacking.Message);
    }

    [Fact]
    public async Task Each_socket_is_kept_alive()
    {
        using TcpListener port = new(IPAddress.Loopback, 0);
        port.Start();
        string address = $"localhost:{((IPEndPoint)port.LocalEndpoint).Port}";
        await using Stream stream = (await new BrokerSocket("test").OpenAsync(address, Eventually.Timeout, default)).Stream;
        Socket socket = ((NetworkStream)stream).Socket;
        Assert.NotEqual(0, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        SocketOptionName[] names =
            [SocketOptionName.TcpKeepAliveTime, SocketOptionName.TcpKeepAliveInterval, SocketOptionName.TcpKeepAliveRetryCount];
        Assert.Equal([60, 10, 3], names.Select(name => (int)socket.GetSocketOption(SocketOptionLevel.Tcp, name)!));
    }

    private static Task<ClientConnection> OpenAsync(ExternalDialer dialer, string address) =>
        dialer.OpenAsync(address, Eventually.Timeout, default);

    private Task<Exception> RefusalAsync(ExternalDialer dialer) => Assert.ThrowsAnyAsync<Exception>(() => OpenAsync(dialer, Servers));
}
