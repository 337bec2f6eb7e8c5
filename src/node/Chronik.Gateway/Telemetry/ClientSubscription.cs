using System.Text;
using Chronik.Metadata;
using Chronik.Protocol;

namespace Chronik.Gateway.Telemetry;

/// <summary>What one client is to send: the union of all subscriptions that it matches.</summary>
/// <param name="Id">The same on every broker, and another one after a change.</param>
/// <param name="IntervalMs">How often the client sends.</param>
/// <param name="Metrics">The beginnings of names; * alone for all; empty for none.</param>
internal sealed record ClientSubscription(int Id, int IntervalMs, IReadOnlyList<string> Metrics)
{
    private const int DefaultIntervalMs = 300_000;
    private const string All = "*";

    /// <param name="subscriptions">All of the cluster.</param>
    /// <param name="properties">The client's values of the properties in <see cref="ClientMatch"/>.</param>
    public static ClientSubscription Of(IEnumerable<MetricsSubscription> subscriptions, IReadOnlyDictionary<string, string> properties)
    {
        int interval = DefaultIntervalMs;
        SortedSet<string> metrics = new(StringComparer.Ordinal);
        foreach (MetricsSubscription subscription in subscriptions)
        {
            if (!subscription.Match.All(condition => condition.Pattern.IsMatch(properties[condition.Property]))) continue;
            interval = Math.Min(interval, subscription.IntervalMs);
            metrics.UnionWith(subscription.Metrics);
        }

        string[] asked = metrics.Contains(All) ? [All] : [.. metrics];
        uint id = Crc32C.Compute(Encoding.UTF8.GetBytes($"{interval},{string.Join(',', asked)}"));
        return new ClientSubscription((int)id, interval, asked);
    }
}
