using Chronik.Clients;
using Chronik.Server.Hosting;

namespace Chronik.Server.Api;

/// <summary>Answers the requests below /api: finds the route, checks the caller, and turns failures into answers.</summary>
internal static class ApiEndpoints
{
    public const string Prefix = "/api";

    public const string Version = "/api/v1/";

    public static async Task RespondAsync(ChronikHost host, HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.CacheControl = "no-store";
        headers.XContentTypeOptions = "nosniff";
        headers.ContentSecurityPolicy = "default-src 'none'; frame-ancestors 'none'";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        try
        {
            if (await host.Names.RefusalAsync(context.Request) is { } unknown) throw Forbidden(unknown);
            (ApiRoute route, Dictionary<string, string> path) = Find(context);
            await AdmitAsync(host, context, route);
            ConsoleApi api = host.Api ?? throw new ApiException(StatusCodes.Status503ServiceUnavailable, "the node is starting");
            using ApiCall call = route.IsChange ? new(api, context, path) : new(api, context, path) { Patience = ApiCall.ReadPatience };
            await route.ServeAsync(call);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The caller has gone away, or has stopped a search.
        }
        catch (Exception e) when (!context.Response.HasStarted && ApiException.Of(e) is { } refusal)
        {
            context.Response.StatusCode = refusal.Status;
            await ApiCall.WriteAsync(context, refusal.Answer, ClusterJson.Default.OperationAnswer);
        }
    }

    private static async Task AdmitAsync(ChronikHost host, HttpContext context, ApiRoute route)
    {
        HttpRequest request = context.Request;
        if (route.Audience == HttpAudience.Clients && !host.Names.Has(request.Host.Host))
            throw Forbidden(HttpNames.Unknown(request.Host.Host));

        // A page of another site cannot read an answer, but it could keep this node busy with searches. Links from there are fine.
        bool isLink = HttpMethods.IsGet(request.Method) && request.Headers["Sec-Fetch-Dest"] == "document";
        bool isOwnRead = HttpMethods.IsGet(request.Method) && request.Headers["Sec-Fetch-Site"] is [] or ["same-origin"];
        if (!isLink && !isOwnRead && host.Names.WhyForeign(request) is { } foreign) throw Forbidden(foreign);
        if (await host.HttpLogins.RefusalAsync(context, route.Audience) is var (status, reason)) throw new ApiException(status, reason);

        // A misspelt dry-run must not make the change.
        if (request.Query.Keys.FirstOrDefault(key => !route.Parameters.Any(known => known.Name == key)) is { } stray)
        {
            string known = string.Join(", ", route.Parameters.Select(one => one.Name).DefaultIfEmpty("none"));
            throw ApiException.Misuse($"{stray} is not a parameter here; there are: {known}");
        }
    }

    private static (ApiRoute Route, Dictionary<string, string> Path) Find(HttpContext context)
    {
        string path = context.Request.Path.Value!;
        string[] parts = path.StartsWith(Version, StringComparison.Ordinal) ? path[Version.Length..].Split('/') : [];
        List<string> methods = [];
        foreach (ApiRoute route in ApiRoutes.All)
        {
            if (route.Match(parts) is not { } values) continue;
            if (route.Method == context.Request.Method) return (route, values);
            methods.Add(route.Method);
        }

        if (methods.Count == 0) throw new ApiException(StatusCodes.Status404NotFound, $"{Version}openapi.json lists all routes");
        context.Response.Headers.Allow = string.Join(", ", methods);
        throw new ApiException(StatusCodes.Status405MethodNotAllowed, $"{path} takes {string.Join(", ", methods)}");
    }

    private static ApiException Forbidden(string reason) => new(StatusCodes.Status403Forbidden, reason);
}
