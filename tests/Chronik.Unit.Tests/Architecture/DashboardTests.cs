using System.Text.Json;
using System.Text.RegularExpressions;

namespace Chronik.Architecture.Tests;

/// <summary>
/// The dashboard and the alerts must use existing metrics and labels. docs/reference/metrics.md lists them; another test generates it from
/// the code.
/// </summary>
public sealed partial class DashboardTests
{
    private const string Dashboard = "deploy/grafana/chronik.json";
    private const string Alerts = "deploy/prometheus/alerts.yaml";
    private const string Runbook = "docs/troubleshooting.md";

    /// <summary>Labels that Prometheus, its discovery in Kubernetes, and the exporter add to every series.</summary>
    private static readonly string[] Given = ["instance", "job", "pod", "node", "otel_scope_name"];

    [Fact]
    public void The_dashboard_uses_only_metrics_that_exist()
    {
        using JsonDocument document = JsonDocument.Parse(Repository.Read(Dashboard));
        List<string> wrong = new();
        List<(string Title, string Expression, string Legend)> targets = document.RootElement.GetProperty("panels").EnumerateArray()
            .Where(panel => panel.TryGetProperty("targets", out _))
            .SelectMany(panel => panel.GetProperty("targets").EnumerateArray(), (panel, target) => (
                Title: panel.GetProperty("title").GetString()!,
                Expression: target.GetProperty("expr").GetString()!,
                Legend: target.GetProperty("legendFormat").GetString()!)).ToList();
        Assert.True(targets.Count > 20);
        foreach ((string? title, string? expression, string? legend) in targets)
        {
            HashSet<string> labels = Check(expression, $"{Dashboard}: {title}", wrong);
            wrong.AddRange(Braced().Matches(legend).Select(m => m.Groups[1].Value).Except(labels)
                .Select(label => $"{Dashboard}: {title}: its legend names {label}, which no metric of it has"));
        }

        Repository.Empty(wrong, "Not as docs/reference/metrics.md says:");
    }

    /// <summary>With a query for the whole time range, a tile would keep its last value when all nodes are down.</summary>
    [Fact]
    public void A_tile_shows_only_the_present()
    {
        using JsonDocument document = JsonDocument.Parse(Repository.Read(Dashboard));
        List<JsonElement> targets =
        [
            .. document.RootElement.GetProperty("panels").EnumerateArray().Where(panel => panel.GetProperty("type").GetString() == "stat")
                .SelectMany(panel => panel.GetProperty("targets").EnumerateArray()),
        ];
        Assert.NotEmpty(targets);
        Assert.All(targets, target => Assert.True(target.GetProperty("instant").GetBoolean()));
    }

    /// <summary>Unless a query has an interval, Grafana assumes a scrape every 15 s, and takes rates over one minute.</summary>
    [Fact]
    public void The_dashboard_shows_one_cluster_and_needs_one_scrape_a_minute()
    {
        using JsonDocument document = JsonDocument.Parse(Repository.Read(Dashboard));
        IEnumerable<JsonElement> targets = document.RootElement.GetProperty("panels").EnumerateArray()
            .Where(panel => panel.TryGetProperty("targets", out _)).SelectMany(panel => panel.GetProperty("targets").EnumerateArray());
        foreach (JsonElement target in targets)
        {
            string expression = target.GetProperty("expr").GetString()!;
            foreach (Match selector in Selector().Matches(expression)) Assert.Contains("${cluster:raw}", selector.Value);
            if (expression.Contains("rate(", StringComparison.Ordinal)) Assert.Equal("1m", target.GetProperty("interval").GetString());
        }
    }

    [Fact]
    public void Every_alert_has_an_example_and_a_healthy_counterpart()
    {
        List<(string Name, Dictionary<string, string> Rule)> rules = Rules();
        Repository.Empty(
            rules.Select(rule => rule.Name).Except(AlertExamples.Read().SelectMany(AlertExamples.Firing)),
            "Alerts that fire in no example of the files *-alerts.yaml:");
        Repository.Empty(
            rules.SelectMany(rule => Selector().Matches(rule.Rule["expr"]).Select(match => match.Groups[1].Value))
                .Except(AlertExamples.HealthyNode.Keys.Select(series => series.Split('{')[0])),
            "Metrics that healthy-node.yaml lacks:");
    }

    [Fact]
    public void The_alerts_use_only_metrics_that_exist_and_say_what_to_do()
    {
        HashSet<string> parts = [.. PartsOf(Runbook), .. PartsOf("docs/operate/monitoring.md")];
        List<(string Name, Dictionary<string, string> Rule)> rules = Rules();
        List<string> wrong = new();
        Assert.True(rules.Count >= 12);
        foreach ((string? name, Dictionary<string, string>? rule) in rules)
        {
            if (!rule.TryGetValue("expr", out string? expression)) wrong.Add($"{name} has no expression");
            else Check(expression, $"{Alerts}: {name}", wrong);
            string runbook = rule.GetValueOrDefault("runbook", "");
            if (!parts.Contains(runbook)) wrong.Add($"{name} does not say what to do: '{runbook}' is no part of the manual");
            if (!rule.ContainsKey("summary") || !rule.ContainsKey("labels")) wrong.Add($"{name} lacks a summary or a severity");
        }

        Repository.Empty(wrong, "Not as docs/reference/metrics.md says:");
    }

    [Fact]
    public void The_texts_about_metrics_are_correct()
    {
        Dictionary<string, (string Kind, string[] Labels)> known = Known();
        IEnumerable<string> wrong =
            from file in Repository.Files("docs/operate", ".md").Concat([Runbook, "README.md", "docs/reference/chart.md"])
            from match in MetricName().Matches(Repository.Read(file))
            where !known.ContainsKey(match.Value)
            select $"{file}: {match.Value}";
        Repository.Empty(wrong, "Metrics that do not exist:");
    }

    private static IEnumerable<string> PartsOf(string page) =>
        Repository.Lines(page).Where(l => l.StartsWith("## ", StringComparison.Ordinal))
            .Select(l => page + "#" + l[3..].ToLowerInvariant().Replace(",", "", StringComparison.Ordinal).Replace(' ', '-'));

    /// <summary>Checks every metric in an expression, and returns the labels that its result may have.</summary>
    private static HashSet<string> Check(string expression, string where, List<string> wrong)
    {
        Dictionary<string, (string Kind, string[] Labels)> known = Known();
        HashSet<string> labels = new(Given);
        foreach (Match match in Selector().Matches(expression))
        {
            string name = match.Groups[1].Value;
            string[] own = [];
            if (name != "up" && !name.StartsWith("dotnet_", StringComparison.Ordinal))
            {
                if (Find(known, name) is not { } found)
                {
                    wrong.Add($"{where}: there is no metric {name}");
                    continue;
                }

                own = found;
            }

            labels.UnionWith(own);
            wrong.AddRange(Matcher().Matches(match.Groups[2].Value).Select(m => m.Groups[1].Value).Except([.. own, .. Given])
                .Select(label => $"{where}: {name} has no label {label}"));
        }

        List<string> grouped =
            By().Matches(expression).SelectMany(m => m.Groups[1].Value.Split(',', StringSplitOptions.TrimEntries)).ToList();
        wrong.AddRange(grouped.Except([.. labels]).Select(label => $"{where}: no metric in it has the label {label}"));
        if (!Selector().IsMatch(expression)) wrong.Add($"{where}: no metric in '{expression}'");
        return labels;
    }

    /// <summary>The labels of a metric, or of a histogram's series; null for an unknown name.</summary>
    private static string[]? Find(IReadOnlyDictionary<string, (string Kind, string[] Labels)> known, string name)
    {
        if (known.TryGetValue(name, out (string Kind, string[] Labels) metric)) return metric.Kind == "histogram" ? null : metric.Labels;
        Match series = HistogramSeries().Match(name);
        if (!series.Success || !known.TryGetValue(series.Groups[1].Value, out metric) || metric.Kind != "histogram") return null;
        return series.Groups[2].Value == "bucket" ? [.. metric.Labels, "le"] : metric.Labels;
    }

    private static Dictionary<string, (string Kind, string[] Labels)> Known() =>
        Repository.Lines("docs/reference/metrics.md").Select(l => Row().Match(l)).Where(m => m.Success).ToDictionary(
            m => m.Groups[1].Value,
            m => (m.Groups[2].Value, Quoted().Matches(m.Groups[3].Value).Select(label => label.Groups[1].Value).ToArray()));

    /// <summary>The rules, read from the file's simple layout: a key and a value on each line, unless the value is folded.</summary>
    private static List<(string Name, Dictionary<string, string> Rule)> Rules()
    {
        List<(string Name, Dictionary<string, string> Rule)> rules = new List<(string Name, Dictionary<string, string> Rule)>();
        string unfolded = Folded().Replace(string.Join('\n', Repository.Lines(Alerts)), " ");
        foreach (string line in unfolded.Split('\n', StringSplitOptions.TrimEntries))
        {
            Match match = KeyValue().Match(line);
            if (!match.Success || line.StartsWith('#')) continue;
            (string? key, string? value) = (match.Groups[1].Value, match.Groups[2].Value.Trim('\''));
            if (key == "alert") rules.Add((value, []));
            else if (rules.Count > 0) Assert.True(rules[^1].Rule.TryAdd(key, value), $"{Alerts}: {rules[^1].Name} says {key} twice");
        }

        return rules;
    }

    [GeneratedRegex(@"^\| `(\w+)` \| (\w+) \| ([^|]*) \|")]
    private static partial Regex Row();

    [GeneratedRegex(@"`(\w+)`")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"\b(chronik_\w+|dotnet_\w+|up)\b(\{[^}]*\})?")]
    private static partial Regex Selector();

    [GeneratedRegex(@"(\w+)\s*(?:=~|!~|!=|=)")]
    private static partial Regex Matcher();

    [GeneratedRegex(@"\b(?:by|without)\s*\(([^)]*)\)")]
    private static partial Regex By();

    [GeneratedRegex(@"\{\{(\w+)\}\}")]
    private static partial Regex Braced();

    [GeneratedRegex(@"^(\w+)_(bucket|sum|count)$")]
    private static partial Regex HistogramSeries();

    [GeneratedRegex(@"^(?:- )?(\w+): (.+)$")]
    private static partial Regex KeyValue();

    [GeneratedRegex(@"(?: >-)?\n {10,}(?!summary:|runbook:| )")]
    private static partial Regex Folded();

    [GeneratedRegex(@"\bchronik_\w+")]
    private static partial Regex MetricName();
}
