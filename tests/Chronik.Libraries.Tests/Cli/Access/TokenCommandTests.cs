namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class TokenCommandTests(SecuredFixture broker)
{
    [Fact]
    public async Task A_token_logs_in_until_it_is_expired_and_its_HMAC_is_listed_only_on_request()
    {
        string[] token = (await broker.OutputAsync("token create --owner job --renewer admin --lifetime 2d")).TrimEnd().Split('\t');
        (string id, string hmac) = (token[0], token[^1]);
        Login login = new(id, hmac, IsToken: true);
        await broker.FailsAsync("token list", 1, "not with a token", login: login);
        Assert.Equal($"{string.Join('\t', token[..^1])}\n", await broker.OutputAsync("token list --owner job"));
        Assert.DoesNotContain("hmac", await broker.OutputAsync("token list --json"), StringComparison.Ordinal);
        Assert.Contains(hmac, await broker.OutputAsync("token list --show-hmac"), StringComparison.Ordinal);

        string expires = await broker.OutputAsync("token renew --password-file - --for 1h", hmac);
        Assert.True(string.CompareOrdinal(expires, token[3]) < 0, expires);
        Assert.DoesNotContain(hmac, (await broker.RunAsync($"token expire {hmac}")).Errors, StringComparison.Ordinal);
        await broker.OutputAsync($"token expire {id}");
        Assert.False(await broker.AdmitsAsync(login));
    }

    [Theory]
    [InlineData("token renew --password-file -", "not a token's HMAC")]
    [InlineData("token create --lifetime 7", "such as 30m")]
    public Task Mistakes_are_refused(string command, string text) => broker.FailsAsync(command, 2, text, "no Base64!");
}
