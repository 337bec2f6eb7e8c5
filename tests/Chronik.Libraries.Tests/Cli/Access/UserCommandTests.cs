namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class UserCommandTests(SecuredFixture broker)
{
    private const string Sha256 = "SCRAM-SHA-256";

    [Fact]
    public async Task A_new_password_ends_the_old_one_for_both_mechanisms()
    {
        Login first = await broker.CreateUserAsync("ursula");
        Assert.True(await broker.AdmitsAsync(first with { Mechanism = Sha256 }));

        await broker.OutputAsync("user password ursula --password-file -", "grüner Tee\r\n");
        Assert.False(await broker.AdmitsAsync(first with { Mechanism = Sha256 }));
        Assert.True(await broker.AdmitsAsync(first with { Secret = "grüner Tee" }));

        string said = await broker.OutputAsync("user password ursula --password-file - --mechanism scram-sha-256", "third");
        Assert.Contains("can no longer log in with SCRAM-SHA-512", said, StringComparison.Ordinal);
        Assert.False(await broker.AdmitsAsync(first with { Secret = "grüner Tee" }));
        Assert.Contains("ursula\tSCRAM-SHA-256\n", await broker.OutputAsync("user list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deleting_asks_removes_all_passwords_and_names_remaining_ACLs()
    {
        await broker.CreateUserAsync("leaver");
        await broker.OutputAsync("acl allow leaver --operation Read --topic left");
        Assert.Equal(1, (await broker.RunAsync("user delete leaver", "n\n", isPerson: true)).Code);

        Answer answer = await broker.RunAsync("user delete nobody leaver");
        Assert.Equal((1, "leaver is deleted\n"), (answer.Code, answer.Output));
        Assert.Contains("leaver still has 1 ACL", answer.Errors, StringComparison.Ordinal);
        Assert.Contains("nobody: there is no such user", answer.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("leaver", await broker.OutputAsync("user list --json"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user create admin --password-file -", 1, "exists already")]
    [InlineData("user password nobody --password-file -", 1, "no such user")]
    [InlineData("user create nobody", 2, "without a terminal")]
    [InlineData("user create nobody --mechanism PLAIN", 2, "must be SCRAM-SHA-512 or SCRAM-SHA-256")]
    [InlineData("user create * --password-file -", 2, "means every user")]
    public Task Mistakes_are_refused(string command, int code, string text) => broker.FailsAsync(command, code, text, "password");

    [Fact]
    public async Task A_refusal_names_the_missing_permission() => await broker.FailsAsync(
        "user delete admin", 1, "you need the permission Alter on the cluster", login: await broker.CreateUserAsync("powerless"));
}
