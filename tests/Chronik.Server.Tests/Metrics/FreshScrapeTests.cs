using System.Text.RegularExpressions;
using Chronik.Architecture.Tests;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests.Metrics;

/// <summary>The metrics of a node that has just started.</summary>
public sealed partial class FreshScrapeTests
{
    /// <summary>Names that dashboards rely on, although promtool suggests others, and names of .NET.</summary>
    private static readonly string[] Tolerated =
        ["chronik_raft_leader_count", "chronik_raft_election_count", "chronik_raft_commit_latency_ms", "dotnet_"];

    /// <summary>Only standbys have these metrics; other nodes have no correct value.</summary>
    private static readonly string[] OfStandbys = ["chronik_standby_lag", "chronik_standby_lag_time_seconds"];

    /// <summary>Metrics of clients with a quota and of certificates. A new node without settings has neither.</summary>
    private static readonly string[] OfSecurity = ["chronik_client_", "chronik_certificate_"];

    [Fact]
    public async Task Every_documented_counter_and_gauge_exists_from_the_start()
    {
        string text = await ScrapeAsync();
        List<string> documented = Row().Matches(MetricsTests.Read(MetricsTests.Page)).Select(row => row.Groups[1].Value)
            .Except(PartitionSeries.All.Concat(GroupSeries.All).Concat(RiskSeries.All).Select(metric => metric.Name)).Except(OfStandbys)
            .Except(TopicSeries.All.Select(metric => metric.Name))
            .Where(name => !OfSecurity.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal))).ToList();
        Assert.True(documented.Count > 60);
        IEnumerable<string> missing = documented.Where(name => !text.Contains($"\n{name}{{", StringComparison.Ordinal));
        Assert.Equal("", string.Join('\n', missing));
    }

    [Fact]
    public async Task Metrics_of_dotnet_have_one_name_each()
    {
        string text = await ScrapeAsync();
        foreach (string name in (string[])["queue_length", "thread_count"])
        {
            Assert.Contains($"\ndotnet_thread_pool_{name}{{otel_scope_name=\"System.Runtime\"}} ", text, StringComparison.Ordinal);
            Assert.DoesNotContain($"dotnet_thread_pool_{name}_total", text, StringComparison.Ordinal);
        }

        Assert.Contains("\ndotnet_gc_pause_time_seconds_total{", text, StringComparison.Ordinal);
        Assert.Contains("\ndotnet_process_cpu_time_seconds_total{", text, StringComparison.Ordinal);
        Assert.DoesNotContain("target_info", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_counter_has_a_series_for_each_value_that_an_alert_may_ask_for()
    {
        string text = await ScrapeAsync();
        string[] expected =
        [
            """chronik_gateway_errors_total{otel_scope_name="Chronik.Gateway",reason="handler"} 0""",
            """chronik_gateway_throttled_total{otel_scope_name="Chronik.Gateway",reason="memory"} 0""",
            """chronik_partition_refused_batches_total{otel_scope_name="Chronik.Partitions",error="NotEnoughReplicas"} 0""",
            """chronik_peer_losses_total{otel_scope_name="Chronik.Peers"} 0""",
            """chronik_snapshot_transfers_total{otel_scope_name="Chronik.Snapshots",direction="sent",outcome="cut-off"} 0""",
        ];
        Assert.Empty(expected.Except(text.Split('\n')));
    }

    [PromtoolFact]
    [Trait("Tier", "2")]
    public async Task Promtool_reports_only_tolerated_names()
    {
        (int _, string? said) = Promtool.Run(await ScrapeAsync(), "check", "metrics");
        IEnumerable<string> found = said.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !Tolerated.Any(name => line.StartsWith(name, StringComparison.Ordinal)));
        Assert.Equal("", string.Join('\n', found));
    }

    /// <summary>Also checks that the text is complete and plain, even where Prometheus accepts more.</summary>
    private static async Task<string> ScrapeAsync()
    {
        await using TestCluster rig = new();
        ChronikHost host = await MetricsTests.BeginAloneAsync(rig, new MemoryDisk());
        (string? text, System.Net.Http.Headers.HttpContentHeaders? headers) = await Scrape.OfAsync(host);
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", headers.ContentType?.ToString());
        Assert.Empty(headers.ContentEncoding);
        return text;
    }

    [GeneratedRegex(@"^\| `(\w+)` \| (?:counter|gauge) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
