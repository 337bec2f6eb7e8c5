using System.Text;
using Chronik.Gateway.Access;
using Chronik.Security;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Server.Tests.Logins;

/// <summary>The kinds of keys that an issuer may publish. PyJWT has signed the tokens, which are valid until the year 2100.</summary>
public sealed class PublishedKeyTests : IDisposable
{
    private const string Header = "eyJhbGciOiJFZERTQSIsImtpZCI6ImUifQ"; // {"alg":"EdDSA","kid":"e"}
    private const string Claims = "eyJzdWIiOiJzaG9wIiwiaXNzIjoiaSIsImF1ZCI6ImEiLCJpYXQiOjEsImV4cCI6NDEwMjQ0NDgwMH0";
    private const string Ed25519Key = "aSkMDqSJEAXroHD6v-v-Q7PyFXMPqfS_jfIWpqECBMc";
    private const string Ed25519Signature = "gWM9lYlHGHUxvlMCjd8Ywmadkr-6kOD8zRRF8MmX2UFbJVbY5EPxmrEwKA-viRi02eHxiuQ2_BQws46YAFG-DQ";
    private const string Ed448Key = "ilgU1Kwi1h3wV86tVZYQ-o3kbB87AROfvrxcgScepQWgLC3xrZ-FioG4mIjERR5Hc-bBLal5_p4A";
    private const string Ed448Signature = "QyFiKtbS7OoE4S27n7pL-3Uw2LbYfvw3Zt4Wk_CCTusMxQEB74Y2C29UEffPMWxVRmhv6BC0aMCAm3knZ6D288W-"
        + "VAbT0EZgeNvKFRC70fMFKl-4or2kyPrpjb65e9DmxVoVaoJdEBoN7armr1aeMToA";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("Ed25519", Ed25519Key, Ed25519Signature)]
    [InlineData("Ed448", Ed448Key, Ed448Signature)]
    public void An_EdDSA_token_logs_in_and_a_changed_one_does_not(string curve, string key, string signature)
    {
        BearerKeys keys = Publish($$"""{"kid":"e","kty":"OKP","crv":"{{curve}}","x":"{{key}}"}""");
        Assert.Equal("User:shop", LogIn(keys, $"{Header}.{Claims}.{signature}").Identity?.Principal.Text);

        string ofAdmin = Base64UrlEncoder.Encode(Base64UrlEncoder.Decode(Claims).Replace("shop", "admin", StringComparison.Ordinal));
        string withRsa = Base64UrlEncoder.Encode("""{"alg":"RS256","kid":"e"}""");
        string[] changed =
        [
            $"{Header}.{ofAdmin}.{signature}", $"{withRsa}.{Claims}.{signature}", $"{Header}.{Claims}.{signature[4..]}",
            $"{Header}.{Claims}.",
        ];
        Assert.All(changed, token => Assert.Equal("the token has no valid signature", LogIn(keys, token).Failure));

        string withHmac = Base64UrlEncoder.Encode("""{"alg":"HS256","kid":"e"}""");
        Assert.Contains("algorithm is 'HS256'", LogIn(keys, $"{withHmac}.{Claims}.{signature}").TextForClient, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"kid":"e","kty":"OKP","crv":"X25519","x":"AAAA"}""", "its curve is 'X25519'", LogLevel.Warning)]
    [InlineData("""{"kid":"e","kty":"OKP","crv":"Ed25519","x":"AAAA"}""", "it is damaged", LogLevel.Warning)]
    [InlineData("""{"kid":"e","kty":"OKP","crv":"Ed25519"}""", "it is damaged", LogLevel.Warning)]
    [InlineData("""{"kid":"e","kty":"RSA"}""", "it is damaged", LogLevel.Warning)]
    [InlineData("""{"kid":"e","kty":"oct","k":"AAAA"}""", "its type is 'oct'", LogLevel.Warning)]
    [InlineData("""{"kid":"e","kty":"RSA","use":"enc"}""", "its use is 'enc'", LogLevel.Information)]
    public async Task A_skipped_key_is_named_to_the_operator_and_to_its_client(string key, string reason, LogLevel level)
    {
        BearerKeys keys = Publish($$"""{{key}},{"kid":"other","kty":"OKP","crv":"Ed448","x":"{{Ed448Key}}"}""");
        using CancellationTokenSource stopping = new();
        TaskCompletionSource<(LogLevel, string)> logged = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task refreshing = keys.RefreshAsync((severity, text) => logged.TrySetResult((severity, text)), stopping.Token);
        (LogLevel used, string line) = await logged.Task.WaitAsync(Eventually.Timeout);
        await stopping.CancelAsync();
        await refreshing.WaitAsync(Eventually.Timeout);
        Assert.Equal(level, used);
        Assert.StartsWith($"the key 'e' of the issuer of tokens is skipped: {reason}", line, StringComparison.Ordinal);

        // The second login comes while the node may not ask the issuer again.
        for (int i = 0; i < 2; i++)
            Assert.Contains(reason, LogIn(keys, $"{Header}.{Claims}.{Ed25519Signature}").TextForClient, StringComparison.Ordinal);
    }

    private static SaslStep LogIn(BearerKeys keys, string token) => new BearerExchange(keys, new BearerRules("i", ["a"]))
        .Next(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"), null!);

    private BearerKeys Publish(string keys)
    {
        File.WriteAllText(_file, $$"""{"keys":[{{keys}}]}""");
        return new BearerKeys(new Uri(_file), TimeProvider.System);
    }
}
