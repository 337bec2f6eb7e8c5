namespace Chronik.Cli.Tests;

/// <summary>The access commands on a broker without security.</summary>
public sealed class OpenBrokerTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task The_ACL_commands_say_that_ACLs_are_off()
    {
        Assert.Equal("Read\ttopic\tt\tallowed\tACLs are off\n", await broker.OutputAsync("acl check u --operation Read --topic t"));
        Answer refused = await broker.RunAsync("acl allow u --producer --topic t");
        Assert.Equal(1, refused.Code);
        Assert.Contains("chronik.kafka.acls = on", refused.Errors, StringComparison.Ordinal);
    }
}
