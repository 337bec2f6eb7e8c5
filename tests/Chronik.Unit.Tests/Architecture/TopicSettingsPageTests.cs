using System.Text.RegularExpressions;
using Chronik.Metadata;

namespace Chronik.Architecture.Tests;

/// <summary>docs/reference/topic-settings.md is generated from <see cref="TopicConfigTable"/> and <see cref="TopicRules"/>.</summary>
public sealed partial class TopicSettingsPageTests
{
    private const string Page = "docs/reference/topic-settings.md";

    private static readonly Section[] Sections =
    [
        new("Retention", @"^(cleanup|retention|segment)\.", "A partition is stored in segments. Retention deletes whole segments."),
        new("Compaction", @"compaction|cleanable|^delete\.", "These settings apply if `cleanup.policy` includes `compact`."),
        new("Records", @"message\.|^compression\.", "See also [limits](limits.md)."),
        new(
            "Replication", @"^durability|replicas$|^leader\.",
            "See [guarantees](guarantees.md) and [data centres](../operate/data-centres.md)."),
        new("Object store", @"^(local|remote)\.", "See [backup](../operate/backup.md) and [tiered storage](../operate/tiered-storage.md)."),
        new("Keys", @"^key\.", "See [keys](../build/keys.md) and [erasure](../build/erasure.md)."),
        new("Schemas", @"^(confluent|chronik\.schema)\.", "See the [schema registry](../build/schemas.md)."),
        new("Schedules", @"^schedule\.", "See [scheduled records](../build/schedules.md)."),
        new("Dead letters", @"^errors\.", "The other settings for [dead letters](../build/dead-letters.md) belong to the group."),
        new("Import", @"^chronik\.import\.", "See [coming from Kafka](../migrate/from-kafka.md)."),
    ];

    private static IEnumerable<ConfigKey> Served => TopicConfigTable.Keys.Where(key => key.Effect != ConfigEffect.None);

    [Fact]
    public void Every_setting_with_an_effect_is_in_one_section() => Repository.Empty(
        Served.Where(key => Sections.Count(section => section.Has(key)) != 1).Select(key => key.Name),
        $"Settings that do not match exactly one of {nameof(Sections)}:");

    [Fact]
    public void The_page_matches_the_settings_and_rules() => Repository.AssertGenerated(Page, MakePage());

    private static string MakePage() => $"""
        # Topic settings

        You can give a topic its settings when you create it, and change most of them later. Use the console, any Kafka admin client, or
        these commands:

        ```sh
        chronik topic create visits -c retention.ms=30d
        chronik topic config visits max.message.bytes=4MiB
        chronik topic config visits --reset retention.ms
        ```

        - Commands and the console accept [units](commands.md#positions-times-and-units). Kafka clients send milliseconds and bytes.
        - Where the column "default" also has a name, that [broker setting](../operate/cluster.md#change-settings) changes the default.
        - An unknown name or an invalid value is refused with `INVALID_CONFIG`. Some features
          [exclude each other](#which-settings-go-together).

        A test writes this page from `TopicConfigTable` and `TopicRules` in [the code](../../src/core/Chronik.Metadata/Configs): change
        the texts there.

        {string.Join("\n\n", Sections.Select(one => $"## {one.Title}\n\n{one.Introduction}\n\n{Table(Served.Where(one.Has), "meaning")}"))}

        ## Accepted without effect

        Tools for Kafka often send these settings, so Chronik checks and stores them. They change nothing.

        {Table(TopicConfigTable.Keys.Except(Served), "why it has no effect")}

        ## Which settings go together

        The broker refuses a request that breaks one of these rules, and says why. A cluster's [restore](../operate/restore.md)
        does not check them.
        `chronik topic restore` checks only that the topic suits its new name: as a schedule's target, a dead-letter topic or `_schemas`.

        {string.Join("\n\n", TopicRules.All.GroupBy(HeadingOf).OrderByDescending(rules => rules.Count()).Select(RuleList))}

        """;

    private static TopicChangeKind HeadingOf(TopicRule rule) => rule.Kinds & ~TopicChangeKind.Undo;

    private static string RuleList(IGrouping<TopicChangeKind, TopicRule> rules)
    {
        string action = rules.Key switch
        {
            TopicChangeKind.Create | TopicChangeKind.Configure => "create or change a topic",
            TopicChangeKind.Create => "create a topic",
            TopicChangeKind.Configure => "change a topic",
            TopicChangeKind.AddPartitions => "add partitions",
            _ => throw new InvalidOperationException($"The page has no heading for the rules of {rules.Key}."),
        };
        return $"### When you {action}\n\n{string.Join('\n', rules.Select(rule => $"- {Markdown(rule.Doc)}"))}";
    }

    private static string Table(IEnumerable<ConfigKey> keys, string lastColumn) =>
        $"| setting | default | values | {lastColumn} |\n|---|---|---|---|\n{string.Join('\n', keys.Select(Row))}";

    private static string Row(ConfigKey key)
    {
        string brokerKey = key.BrokerKey is null ? "" : $"<br>`{key.BrokerKey}`";
        return $"| `{key.Name}` | {Default(key)}{brokerKey} | {Values(key)} | {Markdown(key.Doc.Replace("No effect. ", ""))} |";
    }

    private static string Default(ConfigKey key)
    {
        if (key.Default.Length == 0) return "empty";
        if (!long.TryParse(key.Default, out long number) || number <= 0) return $"`{key.Default}`";
        if (number == long.MaxValue) return "no limit (2⁶³ − 1)";
        (long Size, string Name)[] units = key.Name.Split('.')[^1] switch
        {
            "ms" => [(86_400_000, "d"), (3_600_000, "h"), (1000, "s")],
            "bytes" => [(1 << 30, "GiB"), (1 << 20, "MiB")],
            _ => [],
        };
        return units.Where(unit => number % unit.Size == 0).Select(unit => $"`{number}` ({number / unit.Size} {unit.Name})")
            .FirstOrDefault($"`{number}`");
    }

    /// <summary>A check says what it allows when it refuses a value, so the page quotes the refusals of extreme values.</summary>
    private static string Values(ConfigKey key)
    {
        if (key.Name == ScheduleConfigs.ResumeAt) return "a time, as in [`chronik.deliver.at`](../build/schedules.md#headers-and-settings)";
        if (key.Name == TopicConfigs.LeaderDataCenter) return "the data centre of a broker"; // The command checks it, not the key.
        (string kind, string[] extremes) = key.Type switch
        {
            ConfigType.Boolean => ("`true`, `false`", new[] { "true", "false" }),
            ConfigType.Int => ("a number", ["-2147483648", "2147483647"]),
            ConfigType.Long or ConfigType.Double => ("a number", ["-9223372036854775808", "9223372036854775807"]),
            _ => ("text", ["§"]),
        };
        string[] refusals = [.. extremes.Select(key.Check).OfType<string>().Distinct()];
        Assert.All(refusals, refusal => Assert.StartsWith("must be ", refusal));
        string allowed = string.Join(", ", refusals).Replace("must be ", "");
        if (allowed == $"one of {key.Default}") return "only the default";
        if (allowed.Split("one of ") is ["", var choices]) return $"`{choices.Replace(", ", "`, `")}`";
        if (key.Type == ConfigType.Int && key.Check(extremes[^1]) is null) return $"{(allowed.Length == 0 ? kind : allowed)}, below 2³¹";
        return allowed.Length == 0 ? kind : Markdown(allowed);
    }

    private static string Markdown(string text) => Code().Replace(text, "`$0`").Replace("|", @"\|");

    [GeneratedRegex(@"[a-z]+(\.[a-z*][a-z-]*)+(=\w+)?|\w+[=|:]\w+|\w*_\w+|TOPIC-\w+|\*")]
    private static partial Regex Code();

    private sealed record Section(string Title, string NamePattern, string Introduction)
    {
        public bool Has(ConfigKey key) => Regex.IsMatch(key.Name, NamePattern);
    }
}
