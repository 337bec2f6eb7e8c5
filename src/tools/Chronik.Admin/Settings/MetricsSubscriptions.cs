using Chronik.Client;
using Chronik.Metadata;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <param name="Metrics">The beginnings of the metrics' names, separated by commas; * for all.</param>
/// <param name="Match">The conditions that a client must meet; empty for all clients.</param>
internal sealed record SubscriptionRow(string Name, string Metrics, long? IntervalMs, string Match);

/// <summary>Reads and changes which metrics clients send to the brokers (KIP-714).</summary>
internal static class MetricsSubscriptions
{
    public const string Metrics = "metrics";
    public const string Interval = "interval.ms";
    public const string Match = "match";

    private const short ListVersion = 0; // Lists only subscriptions.

    public static SettingsOwner Of(string name) => new(ConfigResourceKind.ClientMetrics, name);

    public static async Task<IReadOnlyList<string>> NamesAsync(KafkaCluster cluster)
    {
        ListConfigResourcesResponse answer = await cluster.AskAnyAsync(new ListConfigResourcesRequest(), ListVersion);
        Refusal.ThrowIfError("client metrics", answer.ErrorCode);
        return [.. answer.ConfigResources.Select(one => one.ResourceName).Order(StringComparer.Ordinal)];
    }

    public static async Task<SubscriptionRow> ReadAsync(KafkaCluster cluster, string name)
    {
        Dictionary<string, string?> values = (await Of(name).ReadAsync(cluster)).ToDictionary(one => one.Name, one => one.Value);
        long? interval = long.TryParse(values.GetValueOrDefault(Interval), out long ms) ? ms : null;
        return new SubscriptionRow(name, values.GetValueOrDefault(Metrics) ?? "", interval, values.GetValueOrDefault(Match) ?? "");
    }

    /// <summary>A subscription without settings no longer exists.</summary>
    public static Task DeleteAsync(KafkaCluster cluster, string name) =>
        Of(name).AlterAsync(cluster, [(Metrics, null), (Interval, null), (Match, null)]);
}
