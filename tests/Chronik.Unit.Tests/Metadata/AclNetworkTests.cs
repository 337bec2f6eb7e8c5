using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class AclNetworkTests
{
    [Theory]
    [InlineData("10.0.0.0/9", "10.127.255.255", "10.128.0.0")]
    [InlineData("10.1.2.3/8", "10.9.0.0/16", "10.0.0.0/7")]
    [InlineData("10.1.2.3/32", "10.1.2.3", "10.1.2.2")]
    [InlineData("0.0.0.0/0", "255.0.0.1", "0:0:0:0:0:0:0:1")]
    [InlineData("::/0", "ffff:0:0:0:0:0:0:1", "10.0.0.1")]
    [InlineData("2001:DB8::/33", "2001:db8:7fff:0:0:0:0:1", "2001:db8:8000:0:0:0:0:1")]
    [InlineData("::1/128", "0:0:0:0:0:0:0:1", "*")]
    [InlineData("::ffff:10.0.0.0/104", "10.0.0.1", "11.0.0.1")]
    public void A_network_covers_its_addresses(string network, string inside, string outside) =>
        Assert.Equal((true, false), (AclNetwork.Covers(network, inside), AclNetwork.Covers(network, outside)));

    [Fact]
    public void A_network_that_no_broker_would_match_is_refused()
    {
        foreach (string host in "10.0.0.0/33 10.1/8 10/8 010.0.0.0/8 10.0.0.0/ /8 ::/129 1::2::3/8 1:2/8 :::/0 g::/8 ::/-1".Split(' '))
            World.Refused(Create(new World(), host), KafkaError.InvalidRequest, "is no network");
    }

    private static ItemResult Create(World world, string host) => world.Do(new CreateAcls(
        [new(AclResourceType.Topic, "t", AclPatternType.Literal, "User:u", host, AclOperation.All, AclPermission.Deny)])).Results.Single();
}
