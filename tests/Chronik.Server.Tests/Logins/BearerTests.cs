using System.Net;
using System.Security.Cryptography;
using System.Text;
using Chronik.Security;
using Chronik.Server.Bearer;
using Chronik.Server.Configuration;
using Confluent.Kafka;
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
        (string, string)[] settings = Settings($"{_address}");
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
        Assert.DoesNotContain(token[..20], broker.Log, StringComparison.Ordinal);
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
        for (int i = 0; i < 5; i++) keys.For($"invented {i}");
        Assert.Equal(1, _asked - before);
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

    private SaslStep LogIn(string token) => new BearerExchange(new BearerKeys(_address, TimeProvider.System), Issuer, [Audience])
        .Next(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"), null!);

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
        JsonWebKey key = JsonWebKeyConverter.ConvertFromECDsaSecurityKey(new ECDsaSecurityKey(_key) { KeyId = "one" });
        byte[] answer = Encoding.UTF8.GetBytes(
            $$"""{"keys":[{"kty":"EC","crv":"P-256","use":"sig","kid":"one","x":"{{key.X}}","y":"{{key.Y}}"}]}""");
        try
        {
            while (true)
            {
                HttpListenerContext context = await _server.GetContextAsync();
                Interlocked.Increment(ref _asked);
                await context.Response.OutputStream.WriteAsync(answer);
                context.Response.Close();
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
        {
            // The test is over.
        }
    }
}
