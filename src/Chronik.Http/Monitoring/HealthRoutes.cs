namespace Chronik.Http;

/// <summary>
/// /health/live: 200 while the process answers. /health/ready: 200 while the node serves clients, and then every other route serves, too;
/// otherwise 503 with the reason.
/// </summary>
/// <param name="whyNotReady">Why the node does not serve clients; null if it does.</param>
/// <param name="remark">A problem of a node that serves clients, such as a full disk; null if there is none.</param>
/// <param name="notFound">The answer for other paths below /health.</param>
internal sealed class HealthRoutes(Func<string?> whyNotReady, Func<string?> remark, string notFound) : RouteFamily
{
    private static readonly RouteAccess Probes = new(HttpAudience.Probes);

    public override IEnumerable<HttpRoute> Routes =>
    [
        new(HttpRoute.AnyMethod, "/health/live", Probes, context => PlainText.WriteAsync(context, StatusCodes.Status200OK, "live")),
        new(HttpRoute.AnyMethod, "/health/ready", Probes, ReadyAsync),
    ];

    public override RouteAccess AccessWithoutRoute => Probes;

    public override bool Owns(PathString path) => path.StartsWithSegments("/health", StringComparison.Ordinal);

    public override Task NotFoundAsync(HttpContext context) => PlainText.WriteAsync(context, StatusCodes.Status404NotFound, notFound);

    private Task ReadyAsync(HttpContext context)
    {
        if (whyNotReady() is { } reason) return PlainText.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, reason);
        return PlainText.WriteAsync(context, StatusCodes.Status200OK, remark() is { } problem ? $"ready, but {problem}" : "ready");
    }
}
