using System.Net;
using System.Security.Cryptography;
using System.Text;
using Chronik.Gateway.Access;
using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Chronik.Server.Configuration;
using Confluent.Kafka;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Server.Tests.Logins;

/// <summary>Clients log in with tokens of an issuer whose keys the broker gets from a server.</summary>
public sealed class BearerTests : IDisposable
{
    private const string Issuer = "https://issuer.example/";
    private const string Audience = "chronik";

    private readonly HttpListener _server = new();
    private readonly Uri _address = new($"http://localhost:{FreePort.Next()}/keys/"); // Windows lets every user listen under this name.
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private int _asked;
    private volatile Answer? _answer; // Null: the key set.

    public BearerTests()
    {
        _server.Prefixes.Add($"{_address}");
        _server.Start();
        _ = ServeAsync();
    }

    public void Dispose()
    {
        _server.Close();
        _key.Dispose();
    }

    [Fact]
    public async Task A_dotnet_client_logs_in_with_a_token()
    {
        (string, string)[] settings = [.. Settings($"{_address}"), ("chronik.registry", "127.0.0.1:0")];
        await using LoginHost broker = await LoginHost.StartAsync(settings);
        string token = Token(new() { ["sub"] = "dave" });
        ClientConfig config = new()
        {
            BootstrapServers = broker.Address,
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.OAuthBearer,
        };
        using IAdminClient admin = new AdminClientBuilder(config).SetOAuthBearerTokenRefreshHandler((client, _) =>
            client.OAuthBearerSetToken(token, DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeMilliseconds(), "dave")).Build();
        Assert.NotEmpty(admin.GetMetadata(Eventually.Timeout).Brokers);
        Assert.Contains("User:dave logged in from 127.0.0.1 with OAUTHBEARER", broker.Log, StringComparison.Ordinal);

        Uri subjects = new(broker.Host.RegistryAddress!, "/subjects");
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(subjects, token));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(subjects, token[..^4]));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(subjects, null));
        Assert.DoesNotContain(token[..20], broker.Log, StringComparison.Ordinal);

        static async Task<HttpStatusCode> StatusAsync(Uri address, string? bearer)
        {
            using HttpClient http = new() { DefaultRequestHeaders = { Authorization = new("Bearer", bearer) } };
            using HttpResponseMessage answer = await http.GetAsync(address);
            return answer.StatusCode;
        }
    }

    [Theory]
    [InlineData(null, "sub", "dave")]
    [InlineData("has no subject", "sub", null)]
    [InlineData("has no time of issue", "iat", null)]
    [InlineData("has no time of expiry", "exp", null)]
    [InlineData("has expired", "exp", "-60")]
    [InlineData("is not for chronik", "aud", "others")]
    [InlineData("is not for chronik", "aud", null)]
    [InlineData("is not from https://issuer.example/", "iss", "https://other.example/")]
    [InlineData("is not from https://issuer.example/", "iss", null)]
    public void A_token_needs_every_claim(string? reason, string claim, string? value)
    {
        object? content = claim == "exp" && value is not null ? DateTimeOffset.UtcNow.ToUnixTimeSeconds() + int.Parse(value) : value;
        SaslStep step = LogIn(Token(new() { ["sub"] = "dave", [claim] = content }));
        Assert.Equal(reason is null ? "User:dave" : null, step.Identity?.Principal.Text);
        long? left = step.Identity?.ExpiresMs - DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (reason is null) Assert.InRange(left!.Value, 200_000, 300_000);
        else Assert.Contains(reason, step.Failure, StringComparison.Ordinal);

        // The client gets the cause, but not the values that this node expects.
        if (reason is not null) Assert.Contains(claim, step.TextForClient, StringComparison.Ordinal);
        Assert.DoesNotMatch($"{Audience}|issuer.example", step.TextForClient ?? "");
    }

    [Fact]
    public async Task A_client_whose_token_has_just_expired_is_told_so()
    {
        const string Skew = "chronik.broker.sasl.oauthbearer.clock.skew.seconds";
        await using LoginHost broker = await LoginHost.StartAsync([.. Settings($"{_address}"), (Skew, "3600")]);
        using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
        await client.CallAsync(new SaslHandshakeRequest { Mechanism = "OAUTHBEARER" }, 1);
        string token = Token(new() { ["sub"] = "dave", ["exp"] = DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 5 });
        SaslAuthenticateResponse answer = await client.CallAsync(new SaslAuthenticateRequest { AuthBytes = Message(token) }, 2);
        Assert.Equal((short)KafkaError.SaslAuthenticationFailed, answer.ErrorCode);
        Assert.Equal("Authentication failed: the token has expired", answer.ErrorMessage);
    }

    [Fact]
    public void A_token_needs_the_signature_of_a_known_key()
    {
        string token = Token(new() { ["sub"] = "dave" });
        string[] parts = token.Split('.');
        string unsigned = $"{Base64UrlEncoder.Encode("""{"alg":"none","typ":"JWT"}""")}.{parts[1]}.";
        Assert.NotNull(LogIn(unsigned).Failure);
        Assert.Equal("the token has no valid signature", LogIn($"{parts[0]}.{Base64UrlEncoder.Encode("{}")}.{parts[2]}").Failure);
        using ECDsa other = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Assert.Equal("the token is signed with an unknown key", LogIn(Token(new() { ["sub"] = "dave" }, other, "other")).Failure);
        Assert.Equal("the token is no JSON Web Token", LogIn("nonsense").Failure);

        // Unknown keys do not make the node ask again and again.
        BearerKeys keys = new(_address, TimeProvider.System);
        int before = _asked;
        for (int i = 0; i < 5; i++) keys.GetOrWaitForKeys($"invented {i}");
        Assert.Equal(1, _asked - before);
    }

    [Theory]
    [InlineData("abcd.abcd.abcd")]
    [InlineData("YWJj.YWJj.YWJj")]
    [InlineData("e30.W10.YQ")]
    [InlineData("a.b.c.d.e")]
    [InlineData("eyJraWQiOltdfQ.eyJleHAiOiJzb29uIn0.YQ")] // {"kid":[]} and {"exp":"soon"}
    public void A_damaged_token_is_refused_like_any_other(string token) =>
        Assert.True(LogIn(token) is { Failure: not null, IsUndecided: false });

    [Fact]
    public void Kafkas_keys_choose_the_claim_of_the_name_and_the_clock_skew()
    {
        const string Own = "chronik.broker.listener.name.sasl_plaintext.oauthbearer.sasl.";
        ChronikOptions options = ChronikOptions.Load(
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"), ("chronik.broker.sasl.enabled.mechanisms", "OAUTHBEARER"),
            ($"{Own}oauthbearer.jwks.endpoint.url", $"{_address}"), ($"{Own}oauthbearer.expected.issuer", Issuer),
            ($"{Own}oauthbearer.expected.audience", $"other, {Audience}"), ($"{Own}oauthbearer.sub.claim.name", "client_id"),
            ($"{Own}oauthbearer.clock.skew.seconds", "120"), ($"{Own}oauthbearer.jwks.endpoint.refresh.ms", "7000"));
        Assert.Empty(options.Warnings);
        Assert.Equal(TimeSpan.FromSeconds(7), Assert.Single(options.BearerKeys).RefreshInterval);
        Assert.Equal("User:shop", With(new() { ["sub"] = "4711", ["client_id"] = "shop" }).Identity?.Principal.Text);
        Assert.NotNull(With(new() { ["client_id"] = "shop", ["exp"] = DateTimeOffset.UtcNow.ToUnixTimeSeconds() - 35 }).Identity);
        Assert.Equal("the token has no subject (client_id)", With(new() { ["sub"] = "4711" }).Failure);
        Assert.Equal("the token has no subject (client_id)", With(new() { ["client_id"] = (string[])["a", "b"] }).Failure);

        SaslStep With(Dictionary<string, object?> claims) =>
            options.Kafka[0].Info.Login!.Others("OAUTHBEARER")!.Next(Message(Token(claims)), null!);
    }

    [Fact]
    public async Task While_the_issuer_fails_connections_are_closed_so_that_clients_retry()
    {
        _answer = new Answer(503, "");
        await using LoginHost broker = await LoginHost.StartAsync(Settings($"{_address}"));
        await Eventually.TrueAsync(() => broker.Log.Contains("no client can log in with a token", StringComparison.Ordinal));
        Assert.Null(await TryAsync());
        _answer = null;
        await Eventually.TrueAsync(() => broker.Log.Contains("are loaded", StringComparison.Ordinal));
        Assert.Equal(KafkaError.None, await TryAsync());

        async Task<KafkaError?> TryAsync()
        {
            using KafkaClient client = await KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
            await client.CallAsync(new SaslHandshakeRequest { Mechanism = "OAUTHBEARER" }, 1);
            SaslAuthenticateRequest request = new() { AuthBytes = Message(Token(new() { ["sub"] = "dave" })) };
            try
            {
                return (KafkaError)(await client.CallAsync(request, 2)).ErrorCode;
            }
            catch (IOException)
            {
                return null;
            }
        }
    }

    [Theory]
    [InlineData(200, """{"error":"maintenance"}""")]
    [InlineData(200, """{"keys":null}""")]
    [InlineData(200, "<html>")]
    [InlineData(503, "")]
    public async Task An_answer_without_keys_keeps_the_former_ones_and_a_withdrawn_key_ends(int status, string text)
    {
        FakeTimeProvider time = new();
        BearerKeys keys = new(_address, time);
        BearerExchange exchange = new(keys, new BearerRules(Issuer, [Audience]));
        byte[] message = Message(Token(new() { ["sub"] = "dave" }));
        using CancellationTokenSource stopping = new();
        Task refreshing = keys.RefreshAsync((_, _) => { }, stopping.Token);
        Assert.NotNull(exchange.Next(message, null!).Identity);

        _answer = new Answer(status, text);
        await AfterRefreshAsync(() => keys.GetOrWaitForKeys("one").Problem is not null);
        Assert.NotNull(exchange.Next(message, null!).Identity);

        using ECDsa next = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        Assert.True(exchange.Next(Message(Token(new() { ["sub"] = "dave" }, next, "two")), null!).IsUndecided);
        _answer = new Answer(200, KeySet(next, "two"));
        await AfterRefreshAsync(() => exchange.Next(message, null!) is { Failure: not null, IsUndecided: false });
        await stopping.CancelAsync();
        await refreshing.WaitAsync(Eventually.Timeout);

        Task AfterRefreshAsync(Func<bool> condition) => Eventually.TrueAsync(() =>
        {
            time.Advance(keys.RefreshInterval);
            return condition();
        });
    }

    [Fact]
    public void An_empty_list_withdraws_all_keys()
    {
        FakeTimeProvider time = new();
        BearerKeys keys = new(_address, time);
        BearerExchange exchange = new(keys, new BearerRules(Issuer, [Audience]));
        byte[] message = Message(Token(new() { ["sub"] = "dave" }));
        Assert.NotNull(exchange.Next(message, null!).Identity);
        _answer = new Answer(200, """{"keys":[]}""");
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Empty(keys.GetOrWaitForKeys("unknown").Keys);
        Assert.Null(exchange.Next(message, null!).Identity);
    }

    [Theory]
    [InlineData("needs sasl.oauthbearer.expected.issuer", 2)]
    [InlineData("must be https://", 3, "http://keys.example/")]
    public void What_is_missing_ends_the_start(string refusal, int settings, string address = "https://keys.example/")
    {
        IEnumerable<(string, string)> values = Settings(address).Take(settings);
        Assert.Contains(refusal, Assert.Throws<ChronikStartException>(() => ChronikOptions.Load(
            [.. values, ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0")])).Message, StringComparison.Ordinal);
    }

    private static (string, string)[] Settings(string address) =>
    [
        ("chronik.broker.sasl.enabled.mechanisms", "OAUTHBEARER"),
        ("chronik.broker.sasl.oauthbearer.jwks.endpoint.url", address),
        ("chronik.broker.sasl.oauthbearer.expected.issuer", Issuer),
        ("chronik.broker.sasl.oauthbearer.expected.audience", Audience),
    ];

    private static byte[] Message(string token) => Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001");

    private static string KeySet(ECDsa signer, string id)
    {
        JsonWebKey key = JsonWebKeyConverter.ConvertFromECDsaSecurityKey(new ECDsaSecurityKey(signer));
        return $$"""{"keys":[{"kty":"EC","crv":"P-256","use":"sig","kid":"{{id}}","x":"{{key.X}}","y":"{{key.Y}}"}]}""";
    }

    private SaslStep LogIn(string token) =>
        new BearerExchange(new BearerKeys(_address, TimeProvider.System), new BearerRules(Issuer, [Audience])).Next(Message(token), null!);

    /// <summary>A token with all claims, unless one is null.</summary>
    private string Token(Dictionary<string, object?> claims, ECDsa? key = null, string id = "one")
    {
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        Dictionary<string, object?> all = new() { ["iss"] = Issuer, ["aud"] = Audience, ["iat"] = now, ["exp"] = now + 300 };
        foreach ((string name, object? value) in claims) all[name] = value;
        string payload = System.Text.Json.JsonSerializer.Serialize(all.Where(claim => claim.Value is not null).ToDictionary());
        ECDsaSecurityKey signer = new(key ?? _key) { KeyId = id };
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }
            .CreateToken(payload, new SigningCredentials(signer, SecurityAlgorithms.EcdsaSha256));
    }

    private async Task ServeAsync()
    {
        Answer usual = new(200, KeySet(_key, "one"));
        try
        {
            while (true)
            {
                HttpListenerContext context = await _server.GetContextAsync();
                Interlocked.Increment(ref _asked);
                Answer answer = _answer ?? usual;
                context.Response.StatusCode = answer.Status;
                await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(answer.Text));
                context.Response.Close();
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private sealed record Answer(int Status, string Text);
}
