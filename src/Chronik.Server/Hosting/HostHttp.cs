using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Registry;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;
using Chronik.Server.Logging;
using Chronik.WebConsole;

namespace Chronik.Server.Hosting;

/// <summary>Puts the HTTP port and the port of the schema registry together.</summary>
internal sealed class HostHttp
{
    private const string NotFound = "There are / for people, /api/v1, /health/live, /health/ready, /metrics and /cluster/status.";

    private readonly List<HttpLogins> _logins = [];
    private readonly Listener _consolePort;
    private readonly RouteTable _console;
    private readonly RouteTable? _registry;
    private volatile QuotaManager? _quotas;

    public HostHttp(
        ChronikHost host, ChronikOptions options, NodeEndpoints endpoints, AuditLog audit, ILogger log, IServiceProvider services)
    {
        HostNames names = NamesOf(options, log);
        _consolePort = options.Http;
        _console = RoutesOf(host, HealthOf(host, endpoints.IsKafkaGuarded), GuardOf(endpoints.Http), audit, services);
        if (endpoints.Registry is { } registry)
        {
            RegistryRoutes routes = new(() => host.Schemas, () => _quotas, () => $"{host.Node!.ClusterId}", audit);
            _registry = new RouteTable(GuardOf(registry), [routes], NotFound, services);
            RegisterSchema = routes.RegisterAsync;
        }

        HttpGuard GuardOf(NodeEndpoint endpoint)
        {
            _logins.Add(new HttpLogins(options.Gateway.Access, endpoints.PolicyOf(endpoint)));
            return new HttpGuard(names, _logins[^1]);
        }
    }

    /// <summary>Null without chronik.registry.</summary>
    public SchemaRegistrar? RegisterSchema { get; }

    /// <summary>The node is ready: it knows users and ACLs.</summary>
    public void OnNodeReady(GatewayServices services)
    {
        _quotas = services.Quotas;
        _logins.ForEach(logins => logins.OnNodeReady(services));
    }

    public Task RespondAsync(HttpContext context)
    {
        if (_registry is null || ReferenceEquals(HostPorts.PortOf(context), _consolePort)) return _console.RespondAsync(context);
        return _registry.RespondAsync(context);
    }

    /// <summary>All families of routes. A new one needs a line here.</summary>
    private static RouteTable RoutesOf(ChronikHost host, HealthRoutes health, HttpGuard guard, AuditLog audit, IServiceProvider services)
    {
        RouteFamily[] families =
        [
            health,
            new MetricsRoutes(context => ScrapeAsync(host, context)),
            .. NodeConsole.Routes(() => host.Console, audit),
        ];
        return new RouteTable(guard, families, NotFound, services);
    }

    /// <summary>These routes need no login. So they name no topic where other callers need a login or a permission for that.</summary>
    private static HealthRoutes HealthOf(ChronikHost host, bool isGuarded)
    {
        return new(() => Shown(host.WhyNotReady), host.WhyNotCaughtUpAsync, () => Shown(host.ServingProblemText), NotFound);

        string? Shown(string? problem) => isGuarded && problem is not null && host.Node is { } node
            ? new HiddenTopics(node.Metadata.Topics.ContainsKey, sees: _ => false).Mask(problem)
            : problem;
    }

    /// <summary>The hosts of all listeners, the advertised hosts, and chronik.http-hosts.</summary>
    public static HostNames NamesOf(ChronikOptions options, ILogger log)
    {
        List<Listener> listeners = [.. options.Kafka, .. options.HttpPorts];
        if (options.Cluster is { } cluster) listeners.Add(cluster.Listener);
        string?[] names =
        [
            .. options.HttpHosts,
            .. listeners.Select(listener => listener.Text[..listener.Text.LastIndexOf(':')]),
            .. options.Kafka.Select(listener => options.Gateway.AdvertisedBy(listener.Info).Host),
        ];
        return new HostNames(names.OfType<string>().Where(name => name.Length > 0), line => log.LogLine(LogLevel.Warning, line));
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
