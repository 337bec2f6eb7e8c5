using Chronik.Admin;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>The requests below /api: serves the routes of <see cref="ApiV1"/>, and turns failures into answers.</summary>
/// <param name="api">Returns null while the node is starting.</param>
internal sealed class ApiRoutes(Func<ConsoleApi?> api, HttpCommandLog commands) : RouteFamily
{
    private const string Nodes = $"{ApiV1.Prefix}nodes";

    public override IEnumerable<HttpRoute> Routes => ApiV1.Routes.Select(route =>
        new HttpRoute(route.Method, ApiV1.Prefix + route.Path, new RouteAccess(route.Audience), context => ServeAsync(route, context))
        {
            Input = InputOf(route),
        }.Does(route.Summary));

    public override RouteAccess AccessWithoutRoute => new(HttpAudience.Anybody, CrossSiteCheck.None);

    public override bool Owns(PathString path) => path.StartsWithSegments("/api", StringComparison.Ordinal);

    public override async Task AroundChecksAsync(HttpContext context, RequestDelegate next)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.CacheControl = "no-store";
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        try
        {
            await next(context);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The caller has gone away, or has stopped a search.
        }
        catch (Exception e) when (!context.Response.HasStarted && ApiException.Of(e) is { } refusal)
        {
            await WriteAsync(context, refusal);
        }
        finally
        {
            if (context.Request.Path.StartsWithSegments(Nodes, StringComparison.Ordinal)) commands.AuditIfCommand(context);
        }
    }

    public override Task RefuseAsync(HttpContext context, HttpRefusal refusal) =>
        WriteAsync(context, new ApiException(refusal.Status, refusal.Reason));

    public override Task NotFoundAsync(HttpContext context) =>
        RefuseAsync(context, new HttpRefusal(StatusCodes.Status404NotFound, $"{ApiV1.Prefix}openapi.json lists all routes"));

    /// <summary>Names the path without its escapes, as the other messages of the API name topics and groups.</summary>
    public override Task MethodNotAllowedAsync(HttpContext context, string allowed) =>
        RefuseAsync(context, new HttpRefusal(StatusCodes.Status405MethodNotAllowed, $"{context.Request.Path.Value} takes {allowed}"));

    private static Task WriteAsync(HttpContext context, ApiException refusal)
    {
        context.Response.StatusCode = refusal.Status;
        return ApiCall.WriteAsync(context, refusal.Answer, ClusterJson.Default.OperationAnswer);
    }

    private static RouteInput InputOf(ApiRoute route) => new()
    {
        Parameters = [.. route.Parameters.Select(one => one.Name).Where(name => name != InputCheck.DryRun)],
        Flags = route.IsChange ? [InputCheck.DryRun] : [],
        HasBody = route.Body is not null,
    };

    private async Task ServeAsync(ApiRoute route, HttpContext context)
    {
        ConsoleApi started = api() ?? throw new ApiException(HttpRefusal.Starting.Status, HttpRefusal.Starting.Reason);
        using ApiCall call = new(started, context) { Timeout = route.IsChange ? ApiCall.ChangeTimeout : ApiCall.ReadTimeout };
        await route.ServeAsync(call);
    }
}
