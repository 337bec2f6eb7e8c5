using Chronik.Admin;
using Chronik.Broker;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Metrics;

/// <summary>The lag of groups in the metrics of real nodes.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class GroupLagTests(ConsoleBroker broker)
{
    private const long Hour = 3_600_000;

    [Fact]
    public async Task Only_the_coordinator_exports_a_group_of_either_kind()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(2, ("chronik.broker.offsets.topic.num.partitions", "2"));
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "mails", partitions: 1, replicas: 1);
        long written = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (3 * Hour);
        await WriteAsync(cluster[1], "mails", 0, Enumerable.Repeat(Record("k", "v", written), 5));
        await CommitAsync(cluster[1], "billing", "mails", 2);
        using KafkaCluster kafka = Connect(cluster[1]);
        await new GroupReset("mailers", IsShared: true, [new ResetRow("mails", 0, null, 1)]).ApplyAsync(kafka);

        string[] wanted =
        [
            """chronik_group_lag_records{group="billing",topic="mails"} 3""",
            """chronik_group_lag_records{group="mailers",topic="mails"} 4""",
            """chronik_group_lag_seconds{group="billing",topic="mails"} 10""", // Three hours are 10,800 s.
            """chronik_group_lag_seconds{group="mailers",topic="mails"} 10""",
        ];
        await Eventually.GetAsync(
            async () => string.Concat((await Task.WhenAll(cluster.Hosts.Select(Scrape.OfAsync))).Select(one => one.Text)),
            text => wanted.All(series => text.Split(series).Length == 2));
    }

    [Fact]
    public async Task A_group_stalls_until_it_moves_even_if_its_members_change()
    {
        await broker.CreateAsync("poisoned");
        await broker.WriteAsync("poisoned", Record("k", "v"), Record("k", "v"), Record("k", "v"));
        await broker.CommitAsync("crashes", "poisoned", 1);
        ChronikNode node = broker.Host.Console!.Api.Node;
        FakeTimeProvider time = new(DateTimeOffset.UtcNow);
        NodeGroups groups = new(node, time);
        GroupLags lags = new(node, groups, time, _ => { });
        Assert.Empty(lags.Latest());
        await UntilAsync(lag => lag.Records == 2);

        // Steps between two scrapes. After a longer pause, the node would read the real times of the commits.
        using KafkaCluster kafka = Connect(broker.Host);
        GroupMember member = new(kafka, "crashes", "poisoned", instance: null);
        time.Advance(TimeSpan.FromSeconds(15));
        await member.JoinAsync();
        await UntilAsync(lag => lag.StalledMs == 15_000);
        await member.CommitAsync([new(0, 2)]);
        await UntilAsync(lag => lag is { Records: 1, StalledMs: 0 });
        await member.LeaveAsync();
        await broker.Api.CallAsync("DELETE", "groups/crashes");
        await Eventually.TrueAsync(() => lags.Latest().All(lag => lag.Group != "crashes"));

        Task UntilAsync(Func<GroupLag, bool> condition)
        {
            groups.Forget();
            return Eventually.GetAsync(
                () => Task.FromResult(lags.Latest().SingleOrDefault(lag => lag.Group == "crashes")),
                lag => lag is not null && condition(lag));
        }
    }

    [Fact]
    public void Markers_and_the_time_before_a_record_came_are_no_stall()
    {
        LagPlace quiet = new(0, 0, 1, StillMs: Hour, WatchedMs: 0, null);
        Assert.Equal(2000, LagRules.StalledMs(quiet, new UnreadRecord(Hour - 2000, 1), Hour));
        Assert.Equal(0, LagRules.StalledMs(quiet with { WatchedMs = Hour }, new UnreadRecord(null, 1), Hour));
    }

    [Fact]
    public async Task With_acls_a_caller_needs_to_describe_the_group_and_the_topic()
    {
        LoginHost secured = await broker.SecuredAsync();
        await secured.AddUserAsync("scraper", "second");
        await TestCluster.CreateTopicAsync(secured.Host.Node!, "salaries", partitions: 1, replicas: 1);
        await CommitAsync(secured.Host, "payroll", "salaries", 0, "admin");
        using ApiClient admin = new(secured.Host, "admin:first"), scraper = new(secured.Host, "scraper:second");
        const string Series = """chronik_group_lag_records{group="payroll",topic="salaries"} 0""";
        await Eventually.TrueAsync(async () => (await admin.Http.GetStringAsync("/metrics")).Contains(Series));

        await AllowAsync(AclResourceType.Cluster, AclRule.ClusterName);
        Assert.DoesNotContain("payroll", await scraper.Http.GetStringAsync("/metrics"));
        await AllowAsync(AclResourceType.Group, "payroll");
        Assert.DoesNotContain("payroll", await scraper.Http.GetStringAsync("/metrics"));
        await AllowAsync(AclResourceType.Topic, "salaries");
        await Eventually.TrueAsync(async () => (await scraper.Http.GetStringAsync("/metrics")).Contains(Series));

        Task AllowAsync(AclResourceType type, string name) => TestCluster.ApplyAsync(secured.Host.Node!, new CreateAcls(
            [new(type, name, AclPatternType.Literal, "User:scraper", AclRule.AnyName, AclOperation.Describe, AclPermission.Allow)]));
    }
}
