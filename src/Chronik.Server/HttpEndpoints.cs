using Chronik.Server.Api;
using Chronik.Server.Cluster;
using Chronik.Server.Hosting;
using Chronik.Server.Page;

namespace Chronik.Server;

/// <summary>Answers HTTP requests. There are so few paths that ASP.NET's routing is not needed.</summary>
internal static class HttpEndpoints
{
    public const string Metrics = "/metrics";

    private const string Health = "/health";

    /// <summary>
    /// /health/live: 200 while the process answers. /health/ready: 200 while the node serves clients, with a remark if it cannot write to a
    /// full disk, for example; otherwise 503 with the reason. Once the node is ready, every route serves. For / and /page, see
    /// <see cref="PageEndpoints"/>; for /api, <see cref="ApiEndpoints"/>. All but /health: 403 under an unknown host name
    /// (<see cref="HttpNames"/>), and 401 or 403 without a login that may do this (<see cref="HttpLogins"/>).
    /// </summary>
    public static async Task RespondAsync(ChronikHost host, HttpContext context)
    {
        try
        {
            await AdmitAsync(host, context).ConfigureAwait(false);
        }
        finally
        {
            host.HttpCommands.Note(context); // Also if the caller has not waited for the answer.
        }
    }

    private static async Task AdmitAsync(ChronikHost host, HttpContext context)
    {
        if (context.Request.Path.StartsWithSegments(ApiEndpoints.Prefix, StringComparison.Ordinal))
        {
            await ApiEndpoints.RespondAsync(host, context).ConfigureAwait(false);
            return;
        }

        HttpAudience audience = PageEndpoints.IsFile(context.Request.Path) ? HttpAudience.Both : HttpAudience.Operators;
        bool isHealth = context.Request.Path.StartsWithSegments(Health, StringComparison.Ordinal);
        string? refusal = isHealth ? null : await host.Names.RefusalAsync(context.Request).ConfigureAwait(false);
        (int Status, string Reason)? refused = refusal is not null ? (StatusCodes.Status403Forbidden, refusal)
            : isHealth ? null
            : await host.HttpLogins.RefusalAsync(context, audience).ConfigureAwait(false);
        Task answer = refused is var (status, reason) ? RefuseAsync(context, status, reason) : AnswerAsync(host, context);
        await answer.ConfigureAwait(false);
    }

    private static Task AnswerAsync(ChronikHost host, HttpContext context)
    {
        if (PageEndpoints.Has(context.Request.Path))
            return PageEndpoints.RespondAsync(host.Page, context, () => FirstView.SendAsync(host, context));
        if (context.Request.Path == Metrics && host.Metrics is { } metrics) return ScrapeAsync(metrics, context);
        if (context.Request.Path.StartsWithSegments(ClusterEndpoints.Prefix, StringComparison.Ordinal))
        {
            return ClusterEndpoints.RespondAsync(host.Operator, host.Restore, host.Names, context);
        }

        (int status, string text) = context.Request.Path.Value switch
        {
            "/health/live" => (StatusCodes.Status200OK, "live"),
            "/health/ready" when host.WhyNotReady is { } reason => (StatusCodes.Status503ServiceUnavailable, reason),
            "/health/ready" when host.Remark is { } remark => (StatusCodes.Status200OK, $"ready, but {remark}"),
            "/health/ready" => (StatusCodes.Status200OK, "ready"),
            Metrics => (StatusCodes.Status503ServiceUnavailable, "the node is starting"),
            _ => (StatusCodes.Status404NotFound,
                "There are / for people, /api/v1, /health/live, /health/ready, /metrics and /cluster/status."),
        };
        return WriteAsync(context, status, text);
    }

    private static async Task ScrapeAsync(Task<NodeMetrics?> building, HttpContext context)
    {
        Task answer = await building.ConfigureAwait(false) is { } metrics
            ? metrics.ScrapeAsync(context)
            : WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "this node has no metrics");
        await answer.ConfigureAwait(false);
    }

    private static Task RefuseAsync(HttpContext context, int status, string refusal) =>
        context.Request.Path.StartsWithSegments(ClusterEndpoints.Prefix, StringComparison.Ordinal)
            ? ClusterEndpoints.RefuseAsync(context, refusal, status)
            : WriteAsync(context, status, refusal);

    private static Task WriteAsync(HttpContext context, int status, string text)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text + "\n", context.RequestAborted);
    }
}
