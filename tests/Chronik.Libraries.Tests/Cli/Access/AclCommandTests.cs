using System.Text.Json;
using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli.Tests;

[Collection(SecuredBroker.Name)]
public sealed class AclCommandTests(SecuredFixture broker)
{
    [Fact]
    public async Task A_network_passes_the_check_only_if_no_part_of_it_is_denied()
    {
        const string Writing = "larch --operation Write --topic larch --host";
        await broker.OutputAsync($"acl allow {Writing} 10.0.0.0/8");
        await broker.OutputAsync($"acl deny {Writing} 10.1.0.0/16");
        await broker.OutputAsync($"acl check {Writing} 10.2.0.0/16");
        Assert.Equal(1, (await broker.RunAsync($"acl check {Writing} 10.0.0.0/8")).Code);
    }

    [Fact]
    public async Task An_ACL_for_a_network_counts_in_the_broker_and_in_the_check()
    {
        const string What = "roamer --producer --topic fenced";
        Login roamer = await broker.CreateUserAsync("roamer");
        await broker.OutputAsync("topic create fenced");
        await broker.OutputAsync($"acl allow {What} --host 127.0.0.0/8");
        await broker.OutputAsync("produce fenced", "a\n", roamer);
        await broker.OutputAsync($"acl deny {What} --host 127.0.0.0/24");
        Assert.Equal(1, (await broker.RunAsync("produce fenced", "a\n", roamer)).Code);
        await broker.FailsAsync($"acl check {What} --host 127.0.0.1", 1, "--host 127.0.0.0/24");
        await broker.FailsAsync($"acl check {What}", 1, "different from 127.0.0.0/24, 127.0.0.0/8");
        await broker.OutputAsync($"acl check {What} --host 127.0.1.1");
        Assert.Contains("127.0.0.0/8", await broker.OutputAsync("acl list --topic fenced --host 127.0.1.1"));
    }

    [Fact]
    public async Task The_advice_of_a_check_gives_access_and_the_broker_agrees()
    {
        const string Check = "acl check shop --producer --topic orders";
        Login shop = await broker.CreateUserAsync("shop");
        await broker.OutputAsync("topic create orders");
        await broker.OutputAsync("acl deny shop --operation All --topic ord --prefix");
        await broker.OutputAsync("acl deny shop --producer --topic orders");
        await broker.OutputAsync("acl deny shop --operation Write --topic orders --host 10.0.0.7");
        Answer refused = await broker.RunAsync(Check);
        Assert.Equal(1, refused.Code);
        Assert.Contains("refused\tdeny User:shop All on every topic that begins with ord\n", refused.Output, StringComparison.Ordinal);
        Assert.Equal(1, (await broker.RunAsync("produce orders", "a\n", shop)).Code);

        foreach (string advice in refused.Errors.Split("\n  chronik ")[1..])
            await broker.OutputAsync(advice.TrimEnd().Replace("'*'", "*", StringComparison.Ordinal));
        await broker.FailsAsync($"{Check} --host 10.0.0.7", 1, "the ACLs refuse shop");
        Assert.Contains("allowed\tallow User:shop Write on topic orders", await broker.OutputAsync(Check), StringComparison.Ordinal);
        await broker.OutputAsync("produce orders", "a\n", shop);
    }

    [Fact]
    public async Task Create_and_Delete_on_the_cluster_count_for_a_topic_and_the_broker_agrees()
    {
        const string Both = "janitor --operation Create --operation Delete";
        Login janitor = await broker.CreateUserAsync("janitor");
        await broker.OutputAsync("acl allow janitor --operation Describe --topic swept");
        await broker.OutputAsync($"acl deny {Both} --topic swept");
        await broker.FailsAsync($"acl check {Both} --topic swept", 1, "the ACLs refuse janitor");

        await broker.OutputAsync($"acl allow {Both} --cluster");
        Answer answer = await broker.RunAsync($"acl check {Both} --topic swept");
        Assert.Equal(
            "Create\ttopic\tswept\tallowed\tallow User:janitor Create on the cluster\n"
            + "Delete\ttopic\tswept\tallowed\tallow User:janitor Delete on the cluster\n",
            answer.Output);
        Assert.Contains("deleting only records needs Delete on the topic", answer.Errors, StringComparison.Ordinal);
        await broker.OutputAsync("topic create swept", login: janitor);
        await broker.OutputAsync("topic delete swept", login: janitor);
    }

    [Fact]
    public async Task Write_on_any_topic_counts_as_IdempotentWrite_unless_it_is_denied()
    {
        const string Check = "acl check once --operation IdempotentWrite --cluster";
        await broker.OutputAsync("acl allow once --operation Write --topic once.a");
        Assert.EndsWith("allowed\tallow User:once Write on topic once.a\n", await broker.OutputAsync(Check), StringComparison.Ordinal);
        Assert.Contains("\"host\":\"*\"}", await broker.OutputAsync($"{Check} --json"), StringComparison.Ordinal);
        await broker.OutputAsync("acl deny once --operation Write --topic once. --prefix");
        await broker.FailsAsync(Check, 1, "the ACLs refuse once");
    }

    [Theory]
    [InlineData("groups", "Describe", "Describe --group g", "listing all groups")]
    [InlineData("epochs", "ClusterAction", "Describe --topic t", "OffsetForLeaderEpoch")]
    [InlineData("replica", "ClusterAction", "Read --topic t", "fetching all topics")]
    [InlineData("markers", "Alter", "ClusterAction --cluster", "WriteTxnMarkers")]
    [InlineData("ports", "Describe", "DescribeConfigs --cluster", "asking for a node's HTTP port")]
    public async Task A_substitute_for_one_request_is_a_note_on_the_refusal(string user, string granted, string asked, string request)
    {
        string check = $"acl check {user} --operation {asked}";
        Assert.DoesNotContain("still allows", (await broker.RunAsync(check)).Errors, StringComparison.Ordinal);
        await broker.OutputAsync($"acl allow {user} --operation {granted} --cluster");
        await broker.FailsAsync(check, 1, $"note: {granted} on the cluster still allows {request}");
    }

    [Fact]
    public async Task A_check_of_Delete_notes_that_Describe_is_denied()
    {
        await broker.OutputAsync("acl allow remover --operation Delete --topic unseen");
        await broker.OutputAsync("acl deny remover --operation Describe --topic unseen");
        Answer answer = await broker.RunAsync("acl check remover --operation Delete --topic unseen");
        Assert.Contains("Describe on topic unseen is denied", answer.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CN=app,O=shop", "CN=app,O=shop --operation Read --group '$g'")]
    [InlineData("User:-it's", @"--operation Read --group '$g' -- '-it'\''s'")]
    public Task Advice_can_be_pasted_into_a_shell(string user, string arguments) =>
        broker.FailsAsync($"acl check {user} --operation Read --group $g", 1, $"chronik acl allow {arguments}\n");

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
        Security.Client client = new(Principal.OfUser("guest"), AclRule.AnyName);
        AclSettings settings = new("", AllowsUnprotected: true, NamesAuthorizer: true);
        AclTarget closed = new(AclResourceType.Topic, "closed", AclPatternType.Literal);
        AclSelection producer = new(IsProducer: true, IsConsumer: false, [], [closed], Host: null);
        AclCheck check = AclCheckCommand.CheckOf(producer.RulesFor("User:other", AclPermission.Allow), settings, client);
        Assert.Equal(AclReason.Unprotected, check.Decide(new AclNeed(AclOperation.Read, AclResourceType.Topic, "open")).Reason);
        Assert.False(check.Decide(new AclNeed(AclOperation.Read, AclResourceType.Topic, "closed")).IsAllowed);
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
    [InlineData("deny u --producer --topic t --host 10.0.0.0/33", "must be one IP address")]
    [InlineData("delete u --prefix", "--prefix needs")]
    public Task Rules_that_could_not_take_effect_are_refused(string command, string text) => broker.FailsAsync($"acl {command}", 2, text);
}
