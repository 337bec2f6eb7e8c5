using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Server.Hosting;

namespace Chronik.Server.Page;

/// <summary>
/// Serves the console at "/", and its files below /page. The console gets its data from /api/v1. The data below /page stays for scripts
/// that are older than the API.
/// </summary>
internal static class PageEndpoints
{
    private const string Prefix = "/page/";

    /// <summary>True if a path belongs to the page.</summary>
    public static bool Has(PathString path) => path == "/" || path.Value!.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>True if a path is that of a file, which every user of the console may load.</summary>
    public static bool IsFile(PathString path) => path == "/" || (Has(path) && Path.HasExtension(path.Value));

    /// <summary>Answers a request. Data requests get 503 while the node is starting.</summary>
    /// <param name="sendPage">Sends the page at "/".</param>
    public static async Task RespondAsync(ClusterPage? cluster, HttpContext context, Func<Task> sendPage)
    {
        (HttpRequest request, HttpResponse response) = (context.Request, context.Response);

        // The page shows records and names that clients chose. So browsers run only the page's own scripts, never turn text into markup,
        // and do not let other sites frame the page.
        response.Headers.ContentSecurityPolicy =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; "
            + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers["Referrer-Policy"] = "same-origin";
        response.Headers.CacheControl = "no-cache";
        if (!HttpMethods.IsGet(request.Method))
        {
            response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            response.Headers.Allow = "GET";
        }
        else if (request.Path == "/")
        {
            await sendPage().ConfigureAwait(false);
        }
        else if (IsFile(request.Path))
        {
            string name = request.Path.Value![Prefix.Length..];
            if (!await PageFiles.TrySendAsync(name, context).ConfigureAwait(false)) response.StatusCode = StatusCodes.Status404NotFound;
        }
        else if (cluster is null)
        {
            response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        else
        {
            await SendDataAsync(cluster, context).ConfigureAwait(false);
        }
    }

    private static Task SendDataAsync(ClusterPage cluster, HttpContext context)
    {
        string Text(string name) => context.Request.Query[name].ToString() is { Length: <= 300 } text ? text : "";
        int Number(string name, int otherwise) => int.TryParse(Text(name), out int number) ? number : otherwise;
        ListQuery query = new(Text("filter"), Text("order"), Number("offset", 0), Number("limit", ListQuery.Rows));
        switch (context.Request.Path.Value)
        {
            case Prefix + "cluster":
                return WriteAsync(cluster.ClusterAsync(), PageJson.Default.ClusterReport, context);
            case Prefix + "partitions":
                return WriteAsync(
                    cluster.PartitionsAsync(query, Text("only") == "problems", Text("internal") != "", HttpCaller.Of(context).SeesTopic),
                    PageJson.Default.PartitionPage, context);
            case Prefix + "groups":
                return WriteAsync(cluster.Groups.PageAsync(query, null, HttpCaller.Of(context).Sees), PageJson.Default.GroupPage, context);
            default:
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return Task.CompletedTask;
        }
    }

    private static async Task WriteAsync<T>(Task<T> value, JsonTypeInfo<T> type, HttpContext context)
    {
        T found = await value.ConfigureAwait(false);
        context.Response.ContentType = "application/json; charset=utf-8";
        await JsonSerializer.SerializeAsync(context.Response.Body, found, type, context.RequestAborted).ConfigureAwait(false);
    }
}
