using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Registry;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.WebConsole;

namespace Chronik.Server.Hosting;

/// <summary>Puts the HTTP port together.</summary>
internal static class HostHttp
{
    private const string NotFound = "There are / for people, /api/v1, /health/live, /health/ready, /metrics and /cluster/status.";

    /// <summary>All families of routes. A new one needs a line here.</summary>
    public static RouteTable RoutesOf(ChronikHost host, HttpGuard guard, AuditLog audit, IServiceProvider services)
    {
        RouteFamily[] families =
        [
            new HealthRoutes(() => host.WhyNotReady, () => host.Remark, NotFound),
            new MetricsRoutes(context => ScrapeAsync(host, context)),
            .. NodeConsole.Routes(() => host.Console, audit),
        ];
        return new RouteTable(guard, families, NotFound, services);
    }

    /// <summary>The hosts of all listeners, the advertised hosts, and chronik.http-hosts.</summary>
    public static HostNames NamesOf(ChronikOptions options, ILogger log)
    {
        List<Listener> listeners = [.. options.Kafka, options.Http];
        if (options.Cluster is { } cluster) listeners.Add(cluster.Listener);
        string?[] names =
        [
            .. options.HttpHosts,
            .. listeners.Select(listener => listener.Text[..listener.Text.LastIndexOf(':')]),
            .. options.Kafka.Select(listener => options.Gateway.AdvertisedBy(listener.Info).Host),
        ];
        return new HostNames(names.OfType<string>().Where(name => name.Length > 0), line => log.Say(LogLevel.Warning, line));
    }

    private static async Task ScrapeAsync(ChronikHost host, HttpContext context)
    {
        if (host.Metrics is not { } building)
        {
            await PlainText.WriteAsync(context, HttpRefusal.Starting.Status, HttpRefusal.Starting.Reason).ConfigureAwait(false);
            return;
        }

        Task answer = await building.ConfigureAwait(false) is { } metrics
            ? metrics.ScrapeAsync(context)
            : PlainText.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "this node has no metrics");
        await answer.ConfigureAwait(false);
    }
}
