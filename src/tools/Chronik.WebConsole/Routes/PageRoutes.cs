using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>
/// Serves the console at "/", and its files below /page. The console gets its data from /api/v1. The data below /page stays for scripts
/// that are older than the API.
/// </summary>
/// <param name="cluster">Returns null while the node is starting. Requests for data then get 503.</param>
internal sealed class PageRoutes(Func<ClusterView?> cluster) : RouteFamily
{
    private const string Prefix = "/page/";
    private const int ParameterLengthMax = 300;

    private static readonly RouteAccess Users = new(HttpAudience.OperatorsAndClients, CrossSiteCheck.None);
    private static readonly RouteAccess Operators = new(HttpAudience.Operators, CrossSiteCheck.None);
    private static readonly RouteInput ListInput = new() { Parameters = ["filter", "order", "offset", "limit"] };

    // AfterChecksAsync refuses all methods but GET, also for paths without a route.
    public override IEnumerable<HttpRoute> Routes =>
    [
        new HttpRoute(HttpRoute.AnyMethod, "/", Users, FirstView.SendAsync).Does("The console"),
        new HttpRoute(HttpRoute.AnyMethod, Prefix + "{**file}", Users, SendFileAsync) { Condition = path => Path.HasExtension(path.Value) }
            .Does("A file of the console"),
        Older("cluster", SendClusterAsync, RouteInput.None),
        Older("partitions", SendPartitionsAsync, ListInput with { Parameters = [.. ListInput.Parameters, "only", "internal"] }),
        Older("groups", SendGroupsAsync, ListInput),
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
        return SendStatusAsync(context, StatusCodes.Status405MethodNotAllowed);
    }

    public override Task NotFoundAsync(HttpContext context) => WhenStartedAsync(context, (_, _) => base.NotFoundAsync(context));

    private static async Task SendFileAsync(HttpContext context)
    {
        string name = (string)context.Request.RouteValues["file"]!;
        if (!await WebFiles.TrySendAsync(name, context).ConfigureAwait(false)) context.Response.StatusCode = StatusCodes.Status404NotFound;
    }

    private static Task SendClusterAsync(ClusterView view, HttpContext context) =>
        WriteAsync(view.ClusterAsync(), StatusJson.Default.ClusterReport, context);

    private static Task SendPartitionsAsync(ClusterView view, HttpContext context)
    {
        bool onlyProblems = Choice(context, "only", "problems") == "problems";
        bool withInternal = Text(context, "internal").ToUpperInvariant() is not ("" or "FALSE" or "0" or "NO" or "OFF");
        ListQuery query = QueryOf(context, "name", "state", "lag", "size");
        Task<PartitionPage> page = view.PartitionsAsync(query, onlyProblems, withInternal, HttpCaller.Of(context).SeesTopic);
        return WriteAsync(page, StatusJson.Default.PartitionPage, context);
    }

    private static Task SendGroupsAsync(ClusterView view, HttpContext context)
    {
        Task<GroupPage> page = view.Groups.PageAsync(QueryOf(context, "id", "lag", "condition"), topic: null, HttpCaller.Of(context).Sees);
        return WriteAsync(page, StatusJson.Default.GroupPage, context);
    }

    private static ListQuery QueryOf(HttpContext context, params string[] orders) => new(
        Text(context, "filter"), Choice(context, "order", orders), Number(context, "offset", 0), Number(context, "limit", ListQuery.Rows));

    private static int Number(HttpContext context, string name, int otherwise) =>
        int.TryParse(Read(context, name, text => int.TryParse(text, out _), "a whole number"), out int number) ? number : otherwise;

    private static string Choice(HttpContext context, string name, params string[] choices) =>
        Read(context, name, text => choices.Contains(text), string.Join(" or ", choices));

    private static string Text(HttpContext context, string name) =>
        Read(context, name, text => text.Length <= ParameterLengthMax, $"at most {ParameterLengthMax} characters long");

    /// <summary>Empty for a wrong value. That gets only a warning, because released nodes have accepted it.</summary>
    private static string Read(HttpContext context, string name, Func<string, bool> isValid, string expected)
    {
        string text = context.Request.Query[name].ToString();
        if (text.Length == 0 || isValid(text)) return text;
        InputCheck.Warn(context, $"{name} was ignored: it must be {expected}");
        return "";
    }

    private static Task SendStatusAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    private static async Task WriteAsync<T>(Task<T> value, JsonTypeInfo<T> type, HttpContext context)
    {
        T found = await value.ConfigureAwait(false);
        context.Response.ContentType = "application/json; charset=utf-8";
        await JsonSerializer.SerializeAsync(context.Response.Body, found, type, context.RequestAborted).ConfigureAwait(false);
    }

    private HttpRoute Older(string name, Func<ClusterView, HttpContext, Task> send, RouteInput input) =>
        new HttpRoute(HttpRoute.AnyMethod, Prefix + name, Operators, context => WhenStartedAsync(context, send)) { Input = input }
            .Does($"For older scripts. New ones use `{ApiV1.Prefix}{name}`");

    private Task WhenStartedAsync(HttpContext context, Func<ClusterView, HttpContext, Task> send) =>
        cluster() is { } view ? send(view, context) : SendStatusAsync(context, StatusCodes.Status503ServiceUnavailable);
}
