using System.Text.Json;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class AclCommandTests(SecuredFixture broker)
{
    [Fact]
    public async Task The_advice_of_a_check_gives_access_and_the_broker_agrees()
    {
        const string Check = "acl check shop --producer --topic orders";
        Login shop = await broker.CreateUserAsync("shop");
        await broker.OutputAsync("topic create orders");
        await broker.OutputAsync("acl deny shop --operation All --topic ord --prefix");
        await broker.OutputAsync("acl deny shop --producer --topic orders");
        Answer refused = await broker.RunAsync(Check);
        Assert.Equal(1, refused.Code);
        Assert.Contains("refused\tdeny User:shop All on every topic that begins with ord\n", refused.Output, StringComparison.Ordinal);
        Assert.Equal(1, (await broker.RunAsync("produce orders", "a\n", shop)).Code);

        foreach (string advice in refused.Errors.Split("\n  chronik ")[1..]) await broker.OutputAsync(advice.TrimEnd());
        Assert.Contains("allowed\tallow User:shop Write on topic orders", await broker.OutputAsync(Check), StringComparison.Ordinal);
        await broker.OutputAsync("produce orders", "a\n", shop);
    }

    [Fact]
    public async Task A_check_names_near_misses_and_what_it_cannot_know()
    {
        await broker.CreateUserAsync("billing");
        await broker.OutputAsync("acl allow billing --consumer --topic bills --group billing");
        await broker.OutputAsync("acl allow billing --operation read --group biling --host ::1");
        Answer typo = await broker.RunAsync("acl allow biling --operation Read --group biling");
        Assert.Equal((0, "chronik: warning: there is no user biling with a password; did you mean billing?\n"), (typo.Code, typo.Errors));

        Assert.Equal(
            """
            chronik: these ACLs come close:
              allow User:billing Read on group biling from 0:0:0:0:0:0:0:1
              allow User:biling Read on group biling
              allow User:billing Read on group billing
            chronik: note: the answer is different from 0:0:0:0:0:0:0:1; --host names the client's address
            chronik: note: the broker does not show whether it has chronik.kafka.acls = log; then it only logs refusals
            chronik: the ACLs refuse billing. To allow it:
              chronik acl allow billing --operation Read --group biling

            """,
            (await broker.RunAsync("acl check billing --consumer --topic bills --group biling")).Errors);
        await broker.OutputAsync("acl check User:billing --consumer --topic bills --group biling --host ::1");
    }

    [Fact]
    public async Task Super_users_count_if_the_broker_shows_them()
    {
        const string Check = "acl check admin --operation All --cluster";
        using JsonDocument verdict = JsonDocument.Parse(await broker.OutputAsync($"{Check} --json"));
        Assert.Equal("the user is in super.users", verdict.RootElement.GetProperty("permissions")[0].GetProperty("reason").GetString());

        Login auditor = await broker.CreateUserAsync("auditor");
        await broker.OutputAsync("acl allow auditor --operation Describe --cluster");
        await broker.FailsAsync(Check, 1, "the broker does not show you super.users", login: auditor);
    }

    [Fact]
    public void The_rules_of_other_users_protect_a_resource_that_is_otherwise_open()
    {
        Client client = new(Principal.OfUser("guest"), AclRule.AnyName);
        AclSettings settings = new("", AllowsUnprotected: true, NamesAuthorizer: true);
        AclTarget closed = new(AclResourceType.Topic, "closed", AclPatternType.Literal);
        AclSelection producer = new(IsProducer: true, IsConsumer: false, [], [closed], Host: null);
        AclCheck check = new(producer.RulesFor("User:other", AclPermission.Allow), settings, client);
        Assert.Equal(AclReason.Unprotected, check.Decide(new Need(AclOperation.Read, AclResourceType.Topic, "open")).Reason);
        Assert.False(check.Decide(new Need(AclOperation.Read, AclResourceType.Topic, "closed")).IsAllowed);
    }

    [Fact]
    public async Task Listing_finds_covering_rules_and_deleting_takes_only_the_named_ones()
    {
        const string Prefixed = "User:lister\tallow\tRead\ttopic\tlist.\tprefixed\t*\n";
        await broker.OutputAsync("acl allow lister --operation Read --topic list. --prefix");
        await broker.OutputAsync("acl allow lister --producer --topic list.a --transactional-id lister");
        Assert.Equal(Prefixed, await broker.OutputAsync("acl list --topic list.b"));

        Answer declined = await broker.RunAsync("acl delete lister --transactional-id lister", "n\n", isPerson: true);
        Assert.StartsWith(
            "allow User:lister Write on transactional-id lister\nallow User:lister Describe on transactional-id lister\nDelete 2 ACLs?",
            declined.Errors, StringComparison.Ordinal);
        await broker.FailsAsync("acl delete lister --deny", 1, "no ACL matches");
        Assert.Equal(3, (await broker.OutputAsync("acl delete lister --topic list.a")).Count(letter => letter == '\n'));
        await broker.OutputAsync("acl delete lister --producer");
        Assert.Equal(Prefixed, await broker.OutputAsync("acl list lister"));
    }

    [Theory]
    [InlineData("allow u --topic t", "needs --producer, --consumer or --operation")]
    [InlineData("allow u --producer", "needs --topic, --group")]
    [InlineData("allow u --consumer --topic t", "--consumer needs --group")]
    [InlineData("allow u --producer --topic t --group g", "a producer needs no --group")]
    [InlineData("allow u --operation Write --group g", "a group has no operation Write")]
    [InlineData("allow u --operation Raed --topic t", "did you mean Read?")]
    [InlineData("deny u --producer --topic t*", "Write --topic t --prefix")]
    [InlineData("deny u --producer --topic * --prefix", "only without --prefix")]
    [InlineData("deny u --producer --topic a,b", "repeat --topic")]
    [InlineData("deny u --producer --topic t --host 10.0.0.0/8", "must be one IP address")]
    [InlineData("delete u --prefix", "--prefix needs")]
    public Task Rules_that_could_not_take_effect_are_refused(string command, string text) => broker.FailsAsync($"acl {command}", 2, text);
}
