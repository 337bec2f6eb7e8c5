using System.Collections.Immutable;
using Chronik.Model;
using static Chronik.Metadata.ConfigValues;

namespace Chronik.Metadata;

/// <summary>Which clients are to send which metrics.</summary>
/// <param name="Metrics">The beginnings of their names; * for all.</param>
/// <param name="Match">The conditions that a client must meet.</param>
internal sealed record MetricsSubscription(IReadOnlyList<string> Metrics, int IntervalMs, IReadOnlyList<ClientMatch> Match);

/// <summary>The configs of a subscription to metrics of clients (KIP-714).</summary>
internal static class ClientMetricsConfigs
{
    internal const string Metrics = "metrics";
    internal const string IntervalMs = "interval.ms";
    internal const string Match = "match";
    private const int LengthMax = 10_000;

    private static readonly ConfigKey[] Table =
    [
        new ConfigKey
        {
            Name = IntervalMs,
            Type = ConfigType.Int,
            Default = "300000",
            Check = Range(100, 3_600_000),
            Doc = "How often clients send the metrics, in milliseconds.",
        },
        new ConfigKey
        {
            Name = Match,
            Type = ConfigType.List,
            Default = "",
            Check = value => CheckLength(value) ?? ClientMatch.WhyNotValid(value),
            Doc = "Which clients send them, such as client_id=app-.*,client_software_name=.*java.*; all conditions must hold. Empty: all.",
        },
        new ConfigKey
        {
            Name = Metrics,
            Type = ConfigType.List,
            Default = "",
            Check = value => CheckLength(value) ?? CheckItems(value),
            Doc = "Which metrics clients send: the beginnings of their names, or * for all. Empty: none.",
        },
    ];

    private static readonly Dictionary<string, ConfigKey> ByName = Table.ToDictionary(key => key.Name, StringComparer.Ordinal);

    public static ConfigKey? Find(string name) => ByName.GetValueOrDefault(name);

    public static MetricsSubscription Parse(ImmutableSortedDictionary<string, string> configs)
    {
        string Value(string key) => configs.GetValueOrDefault(key) ?? ByName[key].Default;
        return new MetricsSubscription(List(Value(Metrics)), Int(Value(IntervalMs)), ClientMatch.Parse(Value(Match)));
    }

    public static IReadOnlyList<ConfigDescription> Describe(MetadataImage image, string subscription)
    {
        ImmutableSortedDictionary<string, string> own = image.ConfigsOf(ConfigResource.OfClientMetrics(subscription));
        return [.. Table.Select(Describe)];

        ConfigDescription Describe(ConfigKey key) => own.TryGetValue(key.Name, out string? value)
            ? new(key, value, ConfigSource.DynamicClientMetrics, IsReadOnly: false,
                [new(key.Name, value, ConfigSource.DynamicClientMetrics)])
            : new(key, key.Default, ConfigSource.Default, IsReadOnly: false, []);
    }

    /// <summary>Why a subscription's config cannot have this value, naming both; null if it can.</summary>
    internal static string? WhyNotValid(string name, string value) => Find(name) is { } key
        ? ConfigValues.WhyNotValid(key, value)
        : $"Unknown client metrics configuration: {name}{Nearest.Question(name, ByName.Keys)}";

    private static string? CheckLength(string value) =>
        value.Length <= LengthMax ? null : $"must have at most {LengthMax} characters";

    private static string? CheckItems(string value) =>
        value.Length == 0 || List(value).Length == value.Split(',').Length ? null : "must not have empty items";
}
