using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Security.Tests;

namespace Chronik.Server.Tests.Logins;

/// <summary>Users hand out tokens, with which other programs log in for them.</summary>
public sealed class TokenTests
{
    private const long Day = 86_400_000;

    private static readonly (string, string) Secret = ("chronik.broker.delegation.token.secret.key", "k3y");

    [Fact]
    public async Task A_token_logs_in_as_its_owner_until_it_ends()
    {
        await using LoginHost broker = await LoginHost.StartAsync(Secret);
        await broker.AddUserAsync("alice", "right");
        using KafkaClient alice = await ConnectAsync(broker);
        Assert.Null(await alice.LogInAsync(new ScramClient(ScramMechanism.Sha512, "alice", "right")));
        CreateDelegationTokenResponse created = await alice.CallAsync(
            new CreateDelegationTokenRequest { Renewers = [new() { PrincipalType = "User", PrincipalName = "bob" }] }, 3);
        Assert.Equal((0, "alice", "alice"), (created.ErrorCode, created.PrincipalName, created.TokenRequesterPrincipalName));
        Assert.Equal(7 * Day, created.MaxTimestampMs - created.IssueTimestampMs);
        Assert.Equal(Day, created.ExpiryTimestampMs - created.IssueTimestampMs);

        string password = Convert.ToBase64String(created.Hmac.Span);
        ScramClient token = new(ScramMechanism.Sha256, created.TokenId, password) { IsToken = true };
        using KafkaClient worker = await ConnectAsync(broker);
        Assert.Null(await worker.LogInAsync(token, "SCRAM-SHA-256"));
        Assert.Contains("User:alice logged in from 127.0.0.1 with SCRAM-SHA-256", broker.Log, StringComparison.Ordinal);

        // A token cannot create others, so that they end.
        CreateDelegationTokenResponse again = await worker.CallAsync(new CreateDelegationTokenRequest(), 3);
        Assert.Equal((short)KafkaError.DelegationTokenRequestNotAllowed, again.ErrorCode);

        DescribeDelegationTokenResponse described = await alice.CallAsync(new DescribeDelegationTokenRequest { Owners = null }, 3);
        DescribeDelegationTokenResponse.DescribedDelegationToken one = Assert.Single(described.Tokens);
        Assert.Equal((created.TokenId, "bob"), (one.TokenId, Assert.Single(one.Renewers).PrincipalName));

        // No renewal gives more than delegation.token.expiry.time.ms.
        foreach ((long asked, long given) in new[] { (Day / 2, Day / 2), (6 * Day, Day), (0, Day), (-1, Day) })
        {
            RenewDelegationTokenResponse renewed =
                await alice.CallAsync(new RenewDelegationTokenRequest { Hmac = created.Hmac, RenewPeriodMs = asked }, 2);
            Assert.Equal(0, renewed.ErrorCode);
            Assert.InRange(renewed.ExpiryTimestampMs - created.IssueTimestampMs, given, given + 60_000);
        }

        CreateDelegationTokenRequest forBroker = new() { OwnerPrincipalType = "Process", OwnerPrincipalName = "self" };
        Assert.Equal((short)KafkaError.InvalidPrincipalType, (await alice.CallAsync(forBroker, 3)).ErrorCode);
        Assert.Equal(
            (short)KafkaError.DelegationTokenNotFound,
            (await alice.CallAsync(new RenewDelegationTokenRequest { Hmac = new byte[64] }, 2)).ErrorCode);

        Assert.Equal(
            0, (await alice.CallAsync(new ExpireDelegationTokenRequest { Hmac = created.Hmac, ExpiryTimePeriodMs = -1 }, 2)).ErrorCode);
        using KafkaClient late = await ConnectAsync(broker);
        Assert.NotNull(await late.LogInAsync(token, "SCRAM-SHA-256"));
    }

    [Theory]
    [InlineData(true, "127.0.0.1:0", KafkaError.DelegationTokenRequestNotAllowed)]
    [InlineData(false, "SASL_PLAINTEXT://127.0.0.1:0", KafkaError.DelegationTokenAuthDisabled)]
    internal async Task Tokens_need_a_login_and_a_secret(bool hasSecret, string listener, KafkaError expected)
    {
        (string, string) address = ("chronik.kafka.listeners", listener);
        await using LoginHost broker = await (hasSecret ? LoginHost.StartAsync(address, Secret) : LoginHost.StartAsync(address));
        await broker.AddUserAsync("alice", "right");
        using KafkaClient client = await ConnectAsync(broker);
        if (!hasSecret) Assert.Null(await client.LogInAsync(new ScramClient(ScramMechanism.Sha512, "alice", "right")));
        Assert.Equal((short)expected, (await client.CallAsync(new CreateDelegationTokenRequest(), 3)).ErrorCode);
        Assert.Equal((short)expected, (await client.CallAsync(new DescribeDelegationTokenRequest(), 3)).ErrorCode);
    }

    private static Task<KafkaClient> ConnectAsync(LoginHost broker) => KafkaClient.ConnectAsync(broker.Host.KafkaEndpoints[0]);
}
