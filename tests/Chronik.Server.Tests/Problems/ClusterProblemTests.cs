using Chronik.Admin;
using Chronik.Metadata;
using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests.Problems;

/// <summary>The problems of three nodes with 72 partitions, as node 1 sees them.</summary>
public sealed class ClusterProblemTests
{
    private static readonly ProblemCounts Well = new(Topics: 3, All: 72, 0, 0, 0, 0, 0, 0);
    private static readonly UnfitStatus Stalled = new("stalled", "work is stalled", IsStalled: true) { Moved = 24 };

    private static readonly NodeReport Fine = new()
    {
        Version = "1",
        UptimeSeconds = 1,
        Directory = "",
        DiskTotal = 0,
        DiskFree = 0,
        WalBytes = 0,
        Connections = 1,
        Replicas = 0,
        Leading = 0,
        Samples = null!,
        Transfers = [],
    };

    [Fact]
    public void Partitions_that_start_or_move_are_no_problem() =>
        Assert.Empty(ClusterProblems.Of(Cluster(Well with { Starting = 3, Moving = 2 })));

    [Fact]
    public void Topics_at_risk_are_one_problem_with_their_cures()
    {
        TopicRisk[] risks =
            [.. "ab".Select(topic => new TopicRisk($"{topic}", "node", "it has 1 replica", $"chronik topic replicas {topic} 3"))];
        Problem problem = Only(Cluster(Well) with { AtRisk = risks, AtRiskCount = 9 });
        Assert.Equal(("warn", "The loss of one node would stop 9 topics."), (problem.Level, problem.What));
        Assert.Equal("a: it has 1 replica. b: it has 1 replica. And 7 more.", problem.More);
        Assert.StartsWith("Run chronik topic replicas a 3; chronik topic replicas b 3.", problem.Advice);
    }

    [Fact]
    public void A_lost_node_is_one_problem_and_clients_go_on()
    {
        Problem problem = Only(Cluster(Well with { UnderReplicated = 72 }, down: 3));
        Assert.Equal(("node 3", "Node 3 is unreachable.", 1_000_000), (problem.Subject, problem.What, problem.SinceMs));
        Assert.Equal("72 partitions have replicas out of sync.", problem.More);
        Assert.Contains("add another node, and run chronik cluster remove 3.", problem.Advice);
        Assert.Contains("go on with the other nodes", problem.Clients);
    }

    [Fact]
    public void The_advice_does_not_remove_a_node_that_has_the_only_replica()
    {
        Problem problem = Only(Saying(Cluster(Well with { Leaderless = 1 }, down: 3), "1 partition has no leader", "leaderless"));
        Assert.DoesNotContain("remove", $"{problem}");
        Assert.DoesNotContain("go on", problem.Clients);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(40)]
    [InlineData(72)]
    public void Without_a_majority_nothing_says_that_clients_go_on(int leaderless)
    {
        ClusterReport cluster = Cluster(Well with { Leaderless = leaderless }, 2, 3) with { Controller = -1 };
        Problem problem = Only(Saying(cluster, "No controller is known.", "no-controller"));
        Assert.Equal("Nodes 2 and 3 are unreachable.", problem.What);
        Assert.StartsWith("The majority is gone: only 1 of 3 nodes is up. There is no controller.", problem.More);
        Assert.DoesNotMatch("go on|partitions work", problem.Clients);
    }

    [Fact]
    public void Nodes_with_the_same_problem_share_an_entry_with_one_full_stop() =>
        Assert.Equal("Nodes 1, 2 and 3: the disk is slow.", Only(Saying(Cluster(Well), "the disk is slow.", symptom: null)).What);

    [Fact]
    public void A_stalled_node_is_named_with_what_has_moved_and_what_suffers_and_nothing_says_to_wait()
    {
        UnfitStatus unfit = Stalled with { Staying = 2, StayingNames = ["a-0"] };
        IReadOnlyList<Problem> found = ClusterProblems.Of(WithUnfit(Cluster(Well with { UnderReplicated = 70 }), 3, unfit));
        Assert.Equal(["bad Node 3: work is stalled.", "warn Some replicas are behind."], found.Select(one => $"{one.Level} {one.What}"));
        Assert.Matches(@"^Other nodes lead 24 partitions in its place\. It keeps leading .*: a-0 and 1 more\.$", found[0].More);
        Assert.StartsWith("It leads 2 partitions. There, producers and consumers wait", found[0].Clients);
        Assert.DoesNotMatch("Nothing|Wait", string.Concat(found));
    }

    [Fact]
    public void Replicas_that_are_only_behind_catch_up_unless_a_node_does_not_answer()
    {
        ClusterReport cluster = Cluster(Well with { UnderReplicated = 3 });
        Assert.Matches(@"^Nothing\..* Wait:", $"{Only(cluster).Clients} {Only(cluster).Advice}");
        cluster = Changing(cluster, 3, node => node with { State = "silent", Why = "does not answer", Report = null });
        Assert.DoesNotMatch("Nothing|Wait", string.Concat(ClusterProblems.Of(cluster)));
    }

    [Fact]
    public void With_one_node_down_and_one_stalled_nothing_says_that_clients_go_on() => Assert.DoesNotContain(
        "go on", string.Concat(ClusterProblems.Of(WithUnfit(Cluster(Well with { UnderReplicated = 72 }, down: 2), 3, Stalled))));

    [Fact]
    public void A_full_disk_is_serious_only_while_the_node_leads_partitions()
    {
        UnfitStatus full = new("full-disk", "the disk is full", IsStalled: false);
        Assert.Equal("warn", Only(WithUnfit(Cluster(Well), 3, full)).Level);
        Problem problem = Only(WithUnfit(Cluster(Well), 3, full with { Leaving = 1 }));
        Assert.Equal(("bad", "It leads 1 partition. There, writes are refused."), (problem.Level, problem.Clients));
    }

    [Fact]
    public void A_demoted_node_is_one_problem_with_the_way_back() => Assert.Equal(
        "chronik cluster demote 2 --cancel", Only(WithUnfit(Cluster(Well), 2, new("demoted", "it is demoted", IsStalled: false))).Command);

    [Fact]
    public void A_node_that_is_cut_off_says_that_the_others_may_serve()
    {
        ClusterReport cluster = Cluster(Well with { Leaderless = 72 }, 2, 3) with { Controller = -1 };
        Problem problem = Only(WithUnfit(cluster, 1, new("cut-off", "cut off", IsStalled: false)));
        Assert.Contains("if only node 1 is cut off, the other nodes serve", problem.Clients);
    }

    [Fact]
    public void A_backup_is_a_problem_only_with_a_fault()
    {
        BackupStatus whole = new("s3://b", 0, 0, 0, Problem: null);
        Assert.Empty(ClusterProblems.Of(Cluster(Well) with { Backup = whole }));
        Assert.Equal("warn", Of(whole with { Problem = "no answer" }).Level);
        Assert.Equal("bad", Of(whole with { LostObjects = 2 }).Level);
        Assert.Equal("it keeps versions", Of(whole with { Warnings = ["it keeps versions"] }).More);

        static Problem Of(BackupStatus backup) => Only(Cluster(Well) with { Backup = backup });
    }

    /// <param name="growth">Of partitions that the nodes 1, 2 and 3 lead in turn.</param>
    /// <param name="start">Where they all end at first.</param>
    [Theory]
    [InlineData(new[] { 50, 50, 0 }, 1, true)]
    [InlineData(new[] { 50, 50, 0, 50, 50, 0 }, 0, true)]
    [InlineData(new[] { 50, 50, 0 }, 0, false)] // There may be only two keys.
    [InlineData(new[] { 50, 0, 0 }, 1, false)]
    [InlineData(new[] { 50, 50, 1 }, 1, false)]
    [InlineData(new[] { 2, 2, 0 }, 1, false)]
    public async Task A_node_without_writes_is_named_if_the_rest_of_its_topic_is_busy(int[] growth, int start, bool isNamed)
    {
        FakeTimeProvider time = new();
        int looks = 0;
        NodesWithoutWrites watch = new(CollectAsync, leaderOf: (_, partition) => (partition % 3) + 1, time);
        IReadOnlyList<NodeRow> nodes = Cluster(Well).Nodes;
        Assert.Empty(await watch.FindAsync(nodes, hasWrites: _ => true));
        Assert.Empty(await watch.FindAsync(nodes, hasWrites: _ => false));
        Assert.Equal(0, looks);
        Assert.Empty(await watch.FindAsync(nodes, node => node != 3));
        time.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal(isNamed ? ["node 3"] : [], (await watch.FindAsync(nodes, node => node != 3)).Select(problem => problem.Subject));
        Assert.Empty(await watch.FindAsync(nodes, hasWrites: _ => true));

        Task<Dictionary<string, LogFigures?[]>> CollectAsync()
        {
            LogFigures?[] logs = [.. growth.Select(records => new LogFigures(0, start + (looks * records), 0))];
            looks++;
            return Task.FromResult(new Dictionary<string, LogFigures?[]> { ["orders"] = logs });
        }
    }

    private static Problem Only(ClusterReport cluster) => Assert.Single(ClusterProblems.Of(cluster));

    private static ClusterReport Cluster(ProblemCounts counts, params int[] down) => new()
    {
        ClusterId = "",
        Self = 1,
        Controller = 1,
        Level = 8,
        Partitions = counts,
        Moves = [],
        Nodes = [.. Enumerable.Range(1, 3).Select(id => Node(id, down.Contains(id)))],
        AtRisk = [],
        AtRiskCount = 0,
        Samples = null!,
    };

    private static NodeRow Node(int id, bool isDown) =>
        new(id, "", Rack: null, isDown ? "down" : "up", Why: null, HeardAt: 1_000, isDown ? null : Fine) { Leads = 24 };

    private static ClusterReport Changing(ClusterReport cluster, int id, Func<NodeRow, NodeRow> change) =>
        cluster with { Nodes = [.. cluster.Nodes.Select(node => node.Id == id ? change(node) : node)] };

    /// <summary>Each node that is up reports a problem.</summary>
    private static ClusterReport Saying(ClusterReport cluster, string problem, string? symptom)
    {
        NodeReport report = Fine with { Problem = problem, Symptom = symptom };
        return cluster with { Nodes = [.. cluster.Nodes.Select(node => node.Report is null ? node : node with { Report = report })] };
    }

    /// <summary>The node also reports its problem itself.</summary>
    private static ClusterReport WithUnfit(ClusterReport cluster, int id, UnfitStatus unfit) =>
        Changing(cluster, id, node => node with { Unfit = unfit, Report = Fine with { Problem = unfit.Problem } });
}
