using Chronik.Gateway.Access;
using Chronik.Security;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

public sealed class LoginLogTests
{
    [Fact]
    public void An_address_that_tries_many_names_gets_one_line_a_minute_for_each_reason()
    {
        Lines lines = new();
        FakeTimeProvider clock = new();
        LoginLog log = new(lines, clock);
        Client client = new(Principal.Anonymous, "10.0.0.1");
        for (int i = 0; i < 30; i++) log.Failed(client, $"user {SaslStep.Shown($"o'{(char)('A' + i)}")} is unknown");
        Assert.Single(lines.All);

        log.Failed(client, "the first SCRAM message is invalid");
        log.Failed(client with { Host = "10.0.0.2" }, "user 'bob' is unknown");
        clock.Advance(TimeSpan.FromMinutes(1));
        log.Failed(client, "user 'bob' is unknown");
        Assert.Equal(4, lines.All.Count);
    }
}
