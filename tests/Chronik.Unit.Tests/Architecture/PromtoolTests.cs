using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Architecture.Tests;

/// <summary>Checks the files for Prometheus with its own tool; DashboardTests only checks the names in them.</summary>
[Trait("Tier", "2")]
public sealed class PromtoolTests
{
    [PromtoolTheory]
    [InlineData("rules", "alerts.yaml")]
    [InlineData("config", "prometheus.yaml")]
    public void Prometheus_accepts_our_files(string kind, string file)
    {
        (int code, string? output) = Promtool.Run("", "check", kind, Path.Combine(Repository.Root, "deploy/prometheus", file));
        Assert.True(code == 0, output);
    }

    [PromtoolTheory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Alerts_fire_and_end_as_their_examples_say(bool onceAMinute, bool besideHealthyCluster)
    {
        List<JsonNode> examples = AlertExamples.Read();
        if (onceAMinute) examples.ForEach(AlertExamples.ScrapeOnceAMinute);
        if (besideHealthyCluster) examples.ForEach(AlertExamples.AddHealthyCluster);
        Dictionary<string, object> tests = new()
        {
            ["rule_files"] = new[] { Path.Combine(Repository.Root, "deploy/prometheus/alerts.yaml") },
            ["evaluation_interval"] = "1m",
            ["tests"] = examples,
        };
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, JsonSerializer.Serialize(tests));
            (int code, string? output) = Promtool.Run("", "test", "rules", file);
            Assert.True(code == 0, output);
        }
        finally
        {
            File.Delete(file);
        }
    }
}
