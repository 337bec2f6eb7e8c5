using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using YamlDotNet.Serialization;

namespace Chronik.Architecture.Tests;

/// <summary>The examples of the alerts in the files *-alerts.yaml, and the same examples in other settings.</summary>
internal static class AlertExamples
{
    private const string Folder = "tests/Chronik.Unit.Tests/Architecture";

    /// <summary>The examples use these names too, as the pods of two namespaces do.</summary>
    private static readonly string[] HealthyNodes = ["c", "d"];

    /// <summary>The first value and the step of each series.</summary>
    public static Dictionary<string, string> HealthyNode { get; } = Parse<Dictionary<string, string>>($"{Folder}/healthy-node.yaml");

    /// <summary>Each example is one of promtool's tests. The caller may change it.</summary>
    public static List<JsonNode> Read()
    {
        List<JsonNode> examples =
        [
            .. Repository.Files(Folder, "-alerts.yaml")
                .SelectMany(file => Items(JsonSerializer.SerializeToNode(Parse<object>(file))!, "tests")),
        ];

        // Every scalar is read as a text, or the series 0x10 would become 16. Only here does promtool need a number.
        foreach (JsonNode sample in examples.SelectMany(ExpectedSamples)) sample["value"] = Number(Text(sample, "value"));
        return examples;
    }

    /// <summary>The alerts that the example expects to fire.</summary>
    public static IEnumerable<string> Firing(JsonNode example) =>
        ExpectedSamples(example).Select(sample => Label(Text(sample, "labels"), "alertname")).Concat(
            Items(example, "alert_rule_test").Where(test => Items(test, "exp_alerts").Any()).Select(test => Text(test, "alertname")));

    /// <summary>Keeps one sample a minute.</summary>
    public static void ScrapeOnceAMinute(JsonNode example)
    {
        string interval = Text(example, "interval");
        int perMinute = interval == "1m" ? 1 : 60 / (int)Number(interval.TrimEnd('s'));
        foreach (JsonNode series in Items(example, "input_series"))
            series["values"] = string.Join(' ', Samples(series).Chunk(perMinute).Select(minute => minute[0]));

        // A real scrape does not coincide with an evaluation. If it did, a range of one minute could hold two samples.
        example["interval"] = "59s990ms";
    }

    /// <summary>Adds a cluster that differs only in an arbitrary label. Every alert must have the first cluster's label.</summary>
    public static void AddHealthyCluster(JsonNode example)
    {
        JsonNode[] own = [.. Items(example, "input_series")];
        int length = own.Max(series => Samples(series).Count());
        string[] jobs = [.. own.Select(series => Label(Text(series, "series"), "job")).Distinct()];
        foreach (JsonNode series in own)
        {
            string name = Text(series, "series");
            string node = Label(name, "instance");
            series["series"] = WithLabels(name, $"stage=\"ill\", pod=\"{node}\", node=\"{node}\"");
        }

        IEnumerable<JsonNode> healthy =
            from job in jobs
            from node in HealthyNodes
            from series in HealthyNode
            let labels = $"stage=\"well\", job=\"{job}\", instance=\"{node}\", pod=\"{node}\", node=\"{node}\""
            select new JsonObject { ["series"] = WithLabels(series.Key, labels), ["values"] = $"{series.Value}x{length}" };
        foreach (JsonNode series in healthy) example["input_series"]!.AsArray().Add(series);

        foreach (JsonNode alert in Items(example, "alert_rule_test").SelectMany(test => Items(test, "exp_alerts")))
        {
            JsonNode labels = alert["exp_labels"]!;
            labels["stage"] = "ill";
            if (labels["instance"] is null) continue;
            labels["pod"] = Text(labels, "instance");
            labels["node"] = Text(labels, "instance");
        }

        string end = Items(example, "alert_rule_test").Concat(Items(example, "promql_expr_test"))
            .Select(test => Text(test, "eval_time")).MaxBy(time => Number(time.TrimEnd('m')))!;
        JsonNode noOtherAlert = new JsonObject { ["eval_time"] = end, ["expr"] = "count_over_time(ALERTS{stage!=\"ill\"}[1d])" };
        example["promql_expr_test"] ??= new JsonArray();
        example["promql_expr_test"]!.AsArray().Add(noOtherAlert);
    }

    /// <summary>Expands promtool's notation: 1+2x2 is 1 3 5, 1x2 is 1 1 1, and _x2 is two gaps.</summary>
    private static IEnumerable<string> Samples(JsonNode series) => Text(series, "values").Split(' ').SelectMany(Expand);

    private static IEnumerable<string> Expand(string term)
    {
        Match run = Regex.Match(term, @"^(_|-?[\d.]+)([+-][\d.]+)?x(\d+)$");
        if (!run.Success) return [term];
        int count = (int)Number(run.Groups[3].Value);
        if (run.Groups[1].Value == "_") return Enumerable.Repeat("_", count);
        decimal first = Number(run.Groups[1].Value);
        decimal step = run.Groups[2].Success ? Number(run.Groups[2].Value) : 0;
        return Enumerable.Range(0, count + 1).Select(i => (first + (i * step)).ToString(CultureInfo.InvariantCulture));
    }

    private static string WithLabels(string series, string labels) =>
        series.EndsWith('}') ? series[..^1] + ", " + labels + "}" : series + "{" + labels + "}";

    /// <summary>Empty if the series lacks the label, as in Prometheus.</summary>
    private static string Label(string series, string name) => Regex.Match(series, $"\\b{name}=\"([^\"]*)\"").Groups[1].Value;

    private static IEnumerable<JsonNode> ExpectedSamples(JsonNode example) =>
        Items(example, "promql_expr_test").SelectMany(test => Items(test, "exp_samples"));

    private static IEnumerable<JsonNode> Items(JsonNode node, string name) => node[name]?.AsArray().OfType<JsonNode>() ?? [];

    private static string Text(JsonNode node, string name) => node[name]!.GetValue<string>();

    private static decimal Number(string text) => decimal.Parse(text, CultureInfo.InvariantCulture);

    private static T Parse<T>(string file) => new DeserializerBuilder().Build().Deserialize<T>(Repository.Read(file));
}
