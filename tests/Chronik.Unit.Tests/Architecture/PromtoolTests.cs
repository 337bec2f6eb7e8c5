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
    [InlineData("queue-alerts.yaml")]
    [InlineData("group-alerts.yaml")]
    [InlineData("wal-alerts.yaml")]
    [InlineData("import-alerts.yaml")]
    [InlineData("client-alerts.yaml")]
    [InlineData("leader-alerts.yaml")]
    [InlineData("unfit-alerts.yaml")]
    public void Alerts_fire_and_end_as_their_examples_say(string file)
    {
        string examples = Path.Combine(Repository.Root, "tests/Chronik.Unit.Tests/Architecture", file);
        (int code, string? output) = Promtool.Run("", "test", "rules", examples);
        Assert.True(code == 0, output);
    }
}
