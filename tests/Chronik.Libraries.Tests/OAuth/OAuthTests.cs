using System.Collections.Concurrent;
using System.Net;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Testing;

namespace Chronik.Client.Tests;

/// <summary>The client, actors and commands log in with the tokens of a real issuer.</summary>
[Trait("Tier", "2")]
public sealed class OAuthTests
{
    [Fact]
    public async Task A_service_loses_nothing_while_tokens_expire_and_the_key_changes_twice()
    {
        TimeSpan lifetime = TimeSpan.FromSeconds(4);
        await using TokenIssuer issuer = await TokenIssuer.StartAsync(lifetime);
        await using ChronikBroker broker = await ChronikBroker.StartAsync(issuer.Configure);

        // The first token and the first login compile much code. On a busy machine, that may take longer than the token lasts.
        await Eventually.TrueAsync(async () =>
        {
            await using ChronikClient first = Connect();
            return await Record.ExceptionAsync(() => first.SendAsync("first", "x")) is null;
        });
        await using ChronikClient client = Connect();
        ConcurrentDictionary<string, bool> done = new();
        using CancellationTokenSource stop = new();
        Task worker = client.ProcessAsync<string>(
            "orders", "billing", (job, _) => Task.FromResult(done[job.Value] = true), cancellationToken: stop.Token);

        // The second change comes so soon that the broker may not ask the issuer again yet.
        int sent = 0;
        for (int key = 0; key < 3; key++)
        {
            if (key > 0) issuer.ReplaceKey();
            for (Deadline end = Deadline.In(lifetime); !end.HasPassed; await Task.Delay(50))
                Assert.Equal(sent, (await client.SendAsync("orders", $"{sent++}")).Offset);
        }

        await Eventually.TrueAsync(() => done.Count == sent || worker.IsCompleted);
        await stop.CancelAsync();
        await worker;
        Assert.Equal(sent, done.Count);

        ChronikClient Connect() => new(broker.BootstrapServers, o =>
        {
            o.Timeout = Eventually.Timeout;
            o.GetLogin = async cancel => ChronikLogin.WithToken(await issuer.TokenAsync(cancel));
        });
    }

    [Fact]
    public async Task A_withdrawn_key_is_refused_and_a_new_one_is_retried_without_asking_the_issuer_each_time()
    {
        await using TokenIssuer issuer = await TokenIssuer.StartAsync(TimeSpan.FromHours(1));
        string withdrawn = await issuer.TokenAsync();
        issuer.ReplaceKey();
        await using ChronikBroker broker = await ChronikBroker.StartAsync(o =>
        {
            issuer.Configure(o);
            o.SchemaRegistry = true;
        });
        await using ChronikClient client =
            new(broker.BootstrapServers, o => o.GetLogin = _ => Task.FromResult(ChronikLogin.WithToken(withdrawn)));
        ChronikException refusal = await Assert.ThrowsAsync<ChronikException>(() => client.SendAsync("orders", "x"));
        Assert.False(refusal.IsTransient);
        Assert.Contains("refuses the login of a token", refusal.Message);

        issuer.ReplaceKey();
        string token = await issuer.TokenAsync();
        using HttpClient http = new() { DefaultRequestHeaders = { Authorization = new("Bearer", token) } };
        using HttpResponseMessage answer = await http.GetAsync(new Uri($"{broker.SchemaRegistryUrl.TrimEnd('/')}/subjects"));
        Assert.Contains(answer.StatusCode, (HttpStatusCode[])[HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK]);
        using UserShell shell = new();
        shell.Write("token", token);
        await shell.ExpectAsync($"topic list -b {broker.BootstrapServers} --token-file ~/token");
        Assert.Equal(3, issuer.KeyRequests); // At the start, and for each of the two unknown keys.
    }

    [Fact]
    public async Task Actors_log_in_with_a_token()
    {
        await using TokenIssuer issuer = await TokenIssuer.StartAsync(TimeSpan.FromHours(1));
        await using ChronikBroker broker = await ChronikBroker.StartAsync(issuer.Configure);
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(broker.BootstrapServers, o =>
        {
            o.GetLogin = async cancel => ChronikLogin.WithToken(await issuer.TokenAsync(cancel));
            o.Topics["orders"] = 1;
        }).WithChronikProducer<Order>("orders"));
        Assert.Equal(0, (await app.WriteAsync(new Produce<Order>(null, new("tea", 1)))).Offset);
    }

    [Fact]
    public async Task Commands_take_a_token_from_an_option_a_profile_or_a_clients_settings()
    {
        await using TokenIssuer issuer = await TokenIssuer.StartAsync(TimeSpan.FromHours(1));
        await using ChronikBroker broker = await ChronikBroker.StartAsync(o =>
        {
            issuer.Configure(o);
            o.SchemaRegistry = true;
        });
        using UserShell shell = new();
        string at = $"-b {broker.BootstrapServers}";
        string file = Path.Combine(shell.Folder, "token");
        await shell.ExpectAsync($"topic list {at} --token-file ~/token", 2, "--token-file .*token: ");
        shell.Write("token", "no.such.token");
        await shell.ExpectAsync($"profile create p {at} --token-file ~/token --user anna", 2, "either --user or --token-file");
        await shell.ExpectAsync($"profile create p {at} --token-file ~/token");
        await shell.ExpectAsync("topic list", 1, "refuses the login of a token");
        using Cli.SocketDialer running = new(broker.BootstrapServers, Cli.ClientSecurity.OfToken(file));

        shell.Write("token", $"\uFEFF{await issuer.TokenAsync()}\r\n");
        (await running.OpenAsync(broker.BootstrapServers, Eventually.Timeout, default)).Dispose();
        await shell.ExpectAsync("topic list");
        await shell.ExpectAsync($"schema list --registry {broker.SchemaRegistryUrl}");
        Assert.Contains(file, await shell.ExpectAsync("profile show"));

        const string Settings = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n";
        shell.Write("client.properties", Settings);
        await shell.ExpectAsync($"topic list {at} --command-config ~/client.properties", 2, "needs --token-file");
        await shell.ExpectAsync($"topic list {at} --command-config ~/client.properties --token-file ~/token");
        shell.Write("client.properties", $"{Settings}sasl.oauthbearer.token.endpoint.url={new Uri(file).AbsoluteUri}");
        await shell.ExpectAsync($"topic list {at} --command-config ~/client.properties");
    }
}
