using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>Serves the console at "/", and its files below /page. The console gets its data from /api/v1.</summary>
internal sealed class PageRoutes : RouteFamily
{
    private const string Prefix = "/page/";

    private static readonly RouteAccess Users = new(HttpAudience.OperatorsAndClients, CrossSiteCheck.None);
    private static readonly RouteAccess Operators = new(HttpAudience.Operators, CrossSiteCheck.None);

    // AfterChecksAsync refuses all methods but GET, also for paths without a route.
    public override IEnumerable<HttpRoute> Routes =>
    [
        new HttpRoute(HttpRoute.AnyMethod, "/", Users, FirstView.SendAsync).Does("The console"),
        new HttpRoute(HttpRoute.AnyMethod, Prefix + "{**file}", Users, SendFileAsync) { Condition = path => Path.HasExtension(path.Value) }
            .Does("A file of the console"),
    ];

    public override RouteAccess AccessWithoutRoute => Operators;

    public override bool Owns(PathString path) => path == "/" || $"{path.Value}".StartsWith(Prefix, StringComparison.Ordinal);

    public override Task AfterChecksAsync(HttpContext context, RequestDelegate next)
    {
        // The console shows records and names that clients chose. So browsers run only its own scripts, never turn text into markup, and
        // do not let other sites frame it.
        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; "
            + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "same-origin";
        headers.CacheControl = "no-cache";
        if (HttpMethods.IsGet(context.Request.Method)) return next(context);
        headers.Allow = "GET";
        context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
        return Task.CompletedTask;
    }

    private static async Task SendFileAsync(HttpContext context)
    {
        string name = (string)context.Request.RouteValues["file"]!;
        if (!await WebFiles.TrySendAsync(name, context).ConfigureAwait(false)) context.Response.StatusCode = StatusCodes.Status404NotFound;
    }
}
