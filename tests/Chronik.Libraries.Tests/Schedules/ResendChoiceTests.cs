using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.Schedules.Tests;

/// <summary>When the user must choose which groups get a resent record.</summary>
[Collection(SecuredBroker.Name)]
public sealed class ResendChoiceTests(SecuredFixture broker) : LetterRig(broker)
{
    private const int LongMs = 60_000;

    private string Billing => $"{Team}.billing";

    [Theory]
    [InlineData("idle", "now")]
    [InlineData("share", "an older one")]
    [InlineData("consumer", "an older one")]
    [InlineData("classic", "an older one")]
    public async Task Nothing_is_sent_if_another_group_may_get_one_of_the_records(string kind, string reason)
    {
        await CreateAsync();
        await WriteAsync([Letter(Billing, 4, "rye")]);
        await WriteAsync([Letter("shipping", 5, "tea")], partition: 1);
        await Broker.UseAsync(Admin, kafka => kind == "idle" ? CommitAsync(Billing) : JoinAsAnotherClientAsync(kafka, kind));
        await Broker.FailsAsync($"{Resend} --all --dry-run", 1, $"{reason}: {Billing}. With `--all-groups`");
        await Broker.FailsAsync($"{Resend} --all", 1, "With `--only-failed-group`");
        await Broker.FailsAsync($"{Resend} --all --all-groups --only-failed-group", 2, "choose either");
        Assert.Equal("", await JobsAsync());

        await Broker.OutputAsync($"{Resend} -p 0 -o 0");
        await Broker.OutputAsync($"{Resend} --all --only-failed-group");
        await Broker.OutputAsync($"{Resend} -p 1 -o 0 --again --all-groups");
        Assert.Equal($"rye|{ResentHeader.Name}={Jobs}:{Billing};tea|{ResentHeader.Name}={Jobs}:shipping;tea|;", await RecordsAsync());
    }

    [Fact]
    public async Task A_consumer_group_of_Chronik_needs_no_choice_and_skips_the_record()
    {
        await CreateAsync();
        await WriteAsync([Letter($"{Team}.shipping", 5, "tea")]);
        await Broker.UseAsync(Admin, async kafka =>
        {
            GroupMember member = new(kafka, Billing, Jobs, instance: null);
            await member.JoinAsync();
            await Broker.OutputAsync($"{Resend} --all");
            await member.LeaveAsync();
        });
        await Broker.OutputAsync($"produce {Jobs}", "end");
        Assert.Equal("end\n", await Broker.OutputAsync($"consume {Jobs} --group {Billing}"));
        Assert.Equal("tea\nend\n", await Broker.OutputAsync($"consume {Jobs} --group {Team}.shipping"));
    }

    [Theory]
    [InlineData("cleanup.policy=compact", true, "is compacted")]
    [InlineData("cleanup.policy=delete", false, "names no group")]
    public async Task A_record_that_cannot_name_its_group_needs_a_choice_only_with_a_second_group(
        string setting, bool namesGroup, string reason)
    {
        await CreateAsync(setting);
        await Broker.OutputAsync($"produce {Jobs} -k tea", "4");
        await WriteAsync([Letter(namesGroup ? $"{Team}.shop" : "", 0, "4", "tea")]);
        await CommitAsync($"{Team}.shop");
        await Broker.OutputAsync($"{Resend} --all");
        await CommitAsync(Billing);
        await Broker.FailsAsync($"{Resend} --all --again", 1, reason);
        Assert.Equal("4|;4|;", await RecordsAsync());
    }

    [Fact]
    public async Task A_record_for_a_schedule_needs_a_choice()
    {
        await Broker.OutputAsync($"topic create {Team}.due -p 1");
        await CreateAsync($"schedule.target={Team}.due");
        await WriteAsync([Letter("a", 5, "tea")]);
        await Broker.FailsAsync($"{Resend} --all", 1, "all groups of its target");
    }

    [Fact]
    public async Task A_group_that_the_user_may_not_describe_needs_a_choice_and_is_not_named()
    {
        await CreateAsync();
        await WriteAsync([Letter("a", 5, "tea")]);
        await CommitAsync($"secret.{Team}");
        Login team = await Broker.CreateTeamAsync(Team);
        await RefusesAsync();
        await Broker.OutputAsync($"acl allow {Team} --operation Describe --cluster");
        await RefusesAsync();

        async Task RefusesAsync()
        {
            Answer answer = await Broker.RunAsync($"{Resend} --all", login: team);
            Assert.Contains("You cannot see all groups", answer.Errors);
            Assert.DoesNotContain("secret", answer.Errors);
            Assert.Equal("", await JobsAsync());
        }
    }

    private Task<string> RecordsAsync() => Broker.OutputAsync($"consume {Jobs} --format %v|%h;");

    private Task CommitAsync(string group) => Broker.OutputAsync($"group reset {group} --topic {Jobs} --to end --kind consumer --execute");

    private async Task JoinAsAnotherClientAsync(KafkaCluster kafka, string kind)
    {
        const string Member = "AAAAAAAAAAAAA-AAAAAAAg"; // A random id of Kafka's clients may look like a name and 8 letters.
        if (kind == "share")
        {
            ShareGroupHeartbeatRequest beat = new() { GroupId = Billing, MemberId = Member, SubscribedTopicNames = [Jobs] };
            await kafka.AskCoordinatorAsync(Billing, beat, 1, answer => answer.ErrorCode);
        }
        else if (kind == "consumer")
        {
            ConsumerGroupHeartbeatRequest beat = new()
            {
                GroupId = Billing,
                MemberId = Member,
                RebalanceTimeoutMs = LongMs,
                SubscribedTopicNames = [Jobs],
                TopicPartitions = [],
            };
            await kafka.AskCoordinatorAsync(Billing, beat, 1, answer => answer.ErrorCode);
        }
        else
        {
            byte[] subscription = RangeAssignor.Subscribe(Jobs);
            subscription[^1]++; // The user data come last.
            JoinGroupRequest join = new()
            {
                GroupId = Billing,
                SessionTimeoutMs = LongMs,
                RebalanceTimeoutMs = LongMs,
                ProtocolType = "consumer",
                Protocols = [new() { Name = RangeAssignor.Name, Metadata = subscription }],
            };
            JoinGroupResponse joined = await kafka.AskCoordinatorAsync(Billing, join, 3, answer => answer.ErrorCode);
            SyncGroupRequest sync = new() { GroupId = Billing, MemberId = joined.MemberId, GenerationId = joined.GenerationId };
            await kafka.AskCoordinatorAsync(Billing, sync, 1, answer => answer.ErrorCode);
        }
    }
}
