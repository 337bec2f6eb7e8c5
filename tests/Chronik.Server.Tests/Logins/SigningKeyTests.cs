using System.Security.Cryptography;
using System.Text;
using Chronik.Gateway.Access;
using Chronik.Security;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Server.Tests.Logins;

/// <summary>The issuer publishes a key while the broker may not ask for it.</summary>
public sealed class SigningKeyTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly ECDsa _known = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly ECDsa _next = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public void Dispose()
    {
        File.Delete(_file);
        _known.Dispose();
        _next.Dispose();
    }

    [Fact]
    public void An_unknown_key_is_refused_only_by_a_load_after_its_token()
    {
        FakeTimeProvider time = new();
        BearerExchange exchange = new(new BearerKeys(new Uri(_file), time), new BearerRules("issuer", ["chronik"]));
        Publish(_known, "known");
        Assert.True(LogIn(_next, "next") is { Failure: not null, IsUndecided: false });
        Assert.True(LogIn(_known, "known", audience: "others") is { Failure: not null, IsUndecided: false });
        Assert.True(LogIn(_known, id: null, audience: "others") is { Failure: not null, IsUndecided: false });

        Publish(_next, "next");
        Assert.True(LogIn(_next, "next").IsUndecided);
        Assert.False(LogIn(_next, "next", issuer: "another").IsUndecided);
        Assert.False(LogIn(_next, "next", age: 3_600).IsUndecided);
        Assert.NotNull(LogIn(_known, "known").Identity); // So the file was not read again.
        time.Advance(TimeSpan.FromSeconds(11));
        Assert.NotNull(LogIn(_next, "next").Identity);

        SaslStep LogIn(ECDsa key, string? id, string audience = "chronik", string issuer = "issuer", int age = 0)
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds() - age;
            string token = new JsonWebTokenHandler().CreateToken(
                $$"""{"sub":"shop","iss":"{{issuer}}","aud":"{{audience}}","iat":{{now}},"exp":{{now + 300}}}""",
                new SigningCredentials(new ECDsaSecurityKey(key) { KeyId = id }, SecurityAlgorithms.EcdsaSha256));
            return exchange.Next(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"), null!);
        }
    }

    private void Publish(ECDsa signer, string id)
    {
        JsonWebKey key = JsonWebKeyConverter.ConvertFromECDsaSecurityKey(new ECDsaSecurityKey(signer));
        File.WriteAllText(_file, $$"""{"keys":[{"kty":"EC","crv":"P-256","use":"sig","kid":"{{id}}","x":"{{key.X}}","y":"{{key.Y}}"}]}""");
    }
}
