namespace Chronik.Http;

/// <summary>
/// /health/live: 200 while the process answers. /health/ready: 200 while the node serves clients, and then every other route serves, too;
/// otherwise 503 with the reason. With ?in-sync=true, the node must also have caught up since its start.
/// </summary>
/// <param name="whyNotReady">Why the node does not serve clients; null if it does.</param>
/// <param name="whyNotCaughtUp">Asked only while the node serves clients. Returns null if it has caught up.</param>
/// <param name="remark">A problem of a node that serves clients, such as a full disk; null if there is none.</param>
/// <param name="notFound">The answer for other paths below /health.</param>
internal sealed class HealthRoutes(Func<string?> whyNotReady, Func<Task<string?>> whyNotCaughtUp, Func<string?> remark, string notFound)
    : RouteFamily
{
    private static readonly RouteAccess Probes = new(HttpAudience.Probes);

    public override IEnumerable<HttpRoute> Routes =>
    [
        new HttpRoute(HttpRoute.AnyMethod, "/health/live", Probes, LiveAsync).Does("200 while the process answers"),
        new HttpRoute(HttpRoute.AnyMethod, "/health/ready", Probes, ReadyAsync) { Input = new() { Flags = ["in-sync"] } }
            .Does("200 while the node serves clients, or 503 with the reason"),
    ];

    public override RouteAccess AccessWithoutRoute => Probes;

    public override bool Owns(PathString path) => path.StartsWithSegments("/health", StringComparison.Ordinal);

    public override Task NotFoundAsync(HttpContext context) => PlainText.WriteAsync(context, StatusCodes.Status404NotFound, notFound);

    private static Task LiveAsync(HttpContext context) => PlainText.WriteAsync(context, StatusCodes.Status200OK, "live");

    private async Task ReadyAsync(HttpContext context)
    {
        (int status, string text) = await JudgeAsync(context.IsFlagSet("in-sync")).ConfigureAwait(false);
        await PlainText.WriteAsync(context, status, text).ConfigureAwait(false);
    }

    private async Task<(int Status, string Text)> JudgeAsync(bool inSync)
    {
        string? reason = whyNotReady();
        if (reason is null && inSync) reason = await whyNotCaughtUp().ConfigureAwait(false);
        if (reason is not null) return (StatusCodes.Status503ServiceUnavailable, reason);
        return (StatusCodes.Status200OK, remark() is { } problem ? $"ready, but {problem}" : "ready");
    }
}
