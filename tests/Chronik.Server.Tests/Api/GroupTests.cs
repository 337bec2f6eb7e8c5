using System.Net;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.WebConsole;
using Confluent.Kafka;
using static Chronik.Server.Tests.Api.ConsoleBroker;
using TopicPartition = Chronik.Model.TopicPartition;

namespace Chronik.Server.Tests.Api;

/// <summary>Groups of all kinds in the API, and the reasons that it gives for their lag.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class GroupTests(ConsoleBroker broker)
{
    private const int LongMs = 300_000;

    private ApiClient Api => broker.Api;

    [Fact]
    public async Task A_rebalance_of_a_consumer_group_shows_who_waits_for_whom()
    {
        await broker.CreateAsync("handed", partitions: 2);
        await broker.WriteAsync("handed", Record("k", "v"));
        Dictionary<string, int> epochs = [];
        await BeatAsync("first", group => group.Texts("members.0.reads", "members.0.waitsFor.0") == "handed 0–1 -");
        await BeatAsync("second", group => group.Texts("members.0.id", "members.0.waitsFor.0") == "second first");

        // Once the first member is told to give a partition up, no member has that partition in the description.
        await BeatAsync("first", group => group.Text("members.1.reads") != "handed 0–1");
        JsonElement group = await Api.GetAsync("groups/handover");
        Assert.Equal("consumer Reconciling second first", group.Texts("kind", "state", "members.0.id", "members.0.waitsFor.0"));
        Assert.Contains(" waits for ", group.Text("findings.0.text"));
        await Api.UntilAsync("groups?topic=handed", page => page.Texts("rows.0.kind", "rows.0.members", "rows.0.lag") == "consumer 2 1");
        Assert.Contains(
            "has members", await Api.RefusedAsync(HttpStatusCode.Conflict, "POST", "groups/handover/reset", new { to = "end" }));

        Task BeatAsync(string member, Func<JsonElement, bool> until) => Eventually.TrueAsync(async () =>
        {
            ConsumerGroupHeartbeatRequest beat = new()
            {
                GroupId = "handover",
                MemberId = member,
                MemberEpoch = epochs.GetValueOrDefault(member),
                RebalanceTimeoutMs = LongMs,
                SubscribedTopicNames = ["handed"],
                TopicPartitions = epochs.ContainsKey(member) ? null : [],
            };
            epochs[member] = (await broker.AskAsync("handover", beat, 1, answer => answer.ErrorCode)).MemberEpoch;
            return until(await Api.GetAsync("groups/handover"));
        });
    }

    [Fact]
    public async Task A_rebalance_of_a_classic_group_shows_the_new_member_waiting()
    {
        await broker.CreateAsync("classics");
        using KafkaCluster one = Connect(broker.Host), other = Connect(broker.Host);
        GroupMember first = MemberOn(one);
        await first.JoinAsync();
        Assert.Equal("classic Stable classics 0", (await Api.GetAsync("groups/classic")).Texts("kind", "state", "members.0.reads"));
        Task<int[]> joining = MemberOn(other).JoinAsync();
        JsonElement group = await Api.UntilAsync("groups/classic", now => now.Text("memberCount") == "2");
        Assert.Equal($"PreparingRebalance {first.Id}", group.Texts("state", "members.0.waitsFor.0"));
        await Task.WhenAll(first.JoinAsync(), joining);
        Assert.Contains("has members", await Api.RefusedAsync(HttpStatusCode.Conflict, "DELETE", "groups/classic?dry-run=true"));
        Assert.StartsWith("Without a partition: ", (await Api.GetAsync("groups/classic")).Text("findings.1.text"));

        static GroupMember MemberOn(KafkaCluster kafka) => new(kafka, "classic", "classics", instance: null);
    }

    [Fact]
    public async Task A_share_group_is_shown_with_its_lag_and_can_be_reset()
    {
        await broker.CreateAsync("jobs");
        await broker.WriteAsync("jobs", Record(null, "old"));
        int epoch = 0;
        await Eventually.TrueAsync(async () =>
        {
            epoch = (await BeatAsync(epoch)).MemberEpoch;
            return (await Api.GetAsync("groups/workers")).Texts("kind", "members.0.reads", "lag") == "share jobs 0 0";
        });
        await broker.WriteAsync("jobs", Record(null, "new"));
        await Api.UntilAsync("groups?topic=jobs", page => page.Texts("rows.0.kind", "rows.0.members", "rows.0.lag") == "share 1 1");
        await BeatAsync(-1);
        await Api.CallAsync("POST", "groups/workers/reset", new { to = "start" });
        Assert.Equal("Empty 0 2", (await Api.GetAsync("groups/workers")).Texts("state", "rows.0.committed", "lag"));

        Task<ShareGroupHeartbeatResponse> BeatAsync(int at) => broker.AskAsync(
            "workers",
            new ShareGroupHeartbeatRequest { GroupId = "workers", MemberId = "m", MemberEpoch = at, SubscribedTopicNames = ["jobs"] },
            1, answer => answer.ErrorCode);
    }

    [Fact]
    public async Task A_streams_group_is_shown_with_the_partitions_of_its_tasks()
    {
        await broker.CreateAsync("clicks", partitions: 3);
        await broker.WriteAsync("clicks", Record("k", "v"));
        StreamsGroupHeartbeatRequest beat = new()
        {
            GroupId = "counting",
            MemberId = "m",
            ProcessId = "p",
            RebalanceTimeoutMs = LongMs,
            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = ["clicks"] }] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };
        await Eventually.TrueAsync(async () =>
        {
            beat.MemberEpoch = (await broker.AskAsync("counting", beat, 0, answer => answer.ErrorCode)).MemberEpoch;
            beat.Topology = null;
            return (await Api.GetAsync("groups/counting")).Texts("kind", "members.0.reads", "lag") == "streams clicks 0–2 1";
        });
        await Api.UntilAsync("groups?topic=clicks", page => page.Texts("rows.0.kind", "rows.0.members", "rows.0.lag") == "streams 1 1");
    }

    [Fact]
    public async Task A_reset_creates_a_group_only_with_its_kind()
    {
        await broker.CreateAsync("unread");
        await broker.CommitAsync("older", "unread", 0); // The API knows no groups until the first one has created the offsets' topic.
        const string Reset = "groups/newer/reset";
        string refusal = await Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", Reset, new { to = "end", topic = "unread" });
        Assert.Contains("name its kind", refusal);
        await Api.RefusedAsync(HttpStatusCode.BadRequest, "POST", Reset, new { to = "end", topic = "unread", kind = "queue" });
        JsonElement done = await Api.CallAsync("POST", Reset, new { to = "end", topic = "unread", kind = "share" });
        Assert.Contains("--kind share", done.Text("command"));
        Assert.Equal("share", (await Api.GetAsync("groups/newer")).Text("kind"));
    }

    [Fact]
    public async Task A_group_is_deleted_only_after_the_dry_run()
    {
        await broker.CreateAsync("left");
        await broker.WriteAsync("left", Record("k", "v"));
        await broker.CommitAsync("a/b c", "left", 0);
        JsonElement plan = await Api.CallAsync("DELETE", "groups/-?id=a/b c&dry-run=true");
        Assert.StartsWith("chronik group delete 'a/b c'", plan.Text("command"));
        Assert.Equal("The group has 1 record left to read in left.", plan.Text("warnings.1"));
        await Api.CallAsync("DELETE", "groups/-?id=a/b c");
        Assert.Equal("0", (await Api.GetAsync("groups?topic=left")).Text("total"));
        await Api.RefusedAsync(HttpStatusCode.NotFound, "DELETE", "groups/-?id=a/b c&dry-run=true");
    }

    [Fact]
    public async Task Deleted_records_are_no_lag()
    {
        await broker.CreateAsync("emptied");
        await broker.WriteAsync("emptied", Enumerable.Repeat(Record("k", "v"), 10));
        await broker.CommitAsync("late", "emptied", 2);
        await Api.UntilAsync("groups?topic=emptied", page => page.Text("rows.0.lag") == "8");
        await Api.CallAsync("DELETE", "topics/emptied/records");
        Assert.Equal("0", (await Api.GetAsync("groups?topic=emptied")).Text("rows.0.lag"));
        await broker.WriteAsync("emptied", Record("k", "v"));
        Assert.Equal("2 1", (await Api.GetAsync("groups/late")).Texts("rows.0.committed", "lag"));
        JsonElement reset = await Api.CallAsync("POST", "groups/late/reset?dry-run=true", new { to = "end" });
        Assert.Equal("The group will skip 1 record.", reset.Text("warnings.0"));
    }

    [Fact]
    public async Task No_records_wait_where_only_markers_and_aborted_records_follow()
    {
        await broker.CreateAsync("marked");
        ProducerConfig config = new() { BootstrapServers = $"{broker.Host.KafkaEndpoints[0]}", TransactionalId = "marked" };
        using IProducer<string, string> producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach (Action end in (Action[])[producer.CommitTransaction, producer.AbortTransaction])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("marked", new Message<string, string> { Value = "x" });
            end();
        }

        await broker.CommitAsync("tills", "marked", 1);
        JsonElement group = await Api.UntilAsync("groups/tills", now => now.Text("lag") == "3");
        Assert.Equal("No consumer of this group is running.", group.Text("findings.0.text"));
        Assert.Contains("marked-0 is only markers", group.Text("findings.1.text"));
        Assert.Equal("0", group.Text("rows.0.behindSeconds"));
        await broker.WriteAsync("marked", Record("k", "v"));
        Assert.Contains("left to read", (await Api.GetAsync("groups/tills")).Text("findings.0.text"));
    }

    [Theory]
    [InlineData(0, 0, 0, "good The group has read everything.")]
    [InlineData(5000, 5300, 600, "warn The group does not catch up: it reads 10 records a second, and 20 arrive.")]
    [InlineData(5900, 5600, 600, "note The group catches up: it reads 30 records a second, and 20 arrive. At this rate it needs 9 min.")]
    [InlineData(100, 120, 600, "good The group keeps up: it reads 19.3 records a second, and 20 arrive.")]
    public void The_past_of_a_group_explains_its_lag(long before, long lag, long written, string finding)
    {
        TopicPartition partition = new("t", 0);
        GroupDetails group = new(
            "g", "classic", "Stable", [new LagRow("t", 0, 9000 - lag, 9000, lag, "app/host")],
            [new MemberRow("m", "app", "/host", [partition])]);
        LagSample[] past = [new LagSample(0, before, 9000 - written), new LagSample(30_000, lag, 9000)];
        IReadOnlyList<Finding> findings = GroupFindings.Of(group, past, new HashSet<TopicPartition>(), verdict: null);
        Assert.Contains(finding, findings.Select(one => $"{one.Level} {one.Text}"));
    }
}
