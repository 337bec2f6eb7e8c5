using System.IO.Compression;
using System.Text.Json;
using Chronik.Http;
using Chronik.Metadata;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Chronik.WebConsole;

/// <summary>
/// Serves the console's page with the API's answers for its first view embedded, which saves the browser two rounds of requests. The
/// answers come from internal requests in the caller's name, so they pass the API's own checks.
/// </summary>
internal static class FirstView
{
    // The browser needs about this long to load the files that the page's head names. An answer that takes longer is left out, and the
    // page's script requests it.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(80);

    public static async Task SendAsync(HttpContext context)
    {
        // The same requests that the overview page makes. The cluster is requested only if the caller may see it, because a refusal would
        // appear in the audit log.
        List<string> addresses = ["session", "topics?order=records&limit=5", "groups?order=lag&limit=5", "failures"];
        if (HttpCaller.Of(context).Sees(AclResourceType.Cluster, AclRule.ClusterName)) addresses.Add("cluster");
        RouteTable routes = RouteTable.Of(context);
        Task<JsonElement?>[] answers = [.. addresses.Select(address => AskAsync(routes, RequestLike(context, address)))];

        HttpResponse response = context.Response;
        response.ContentType = "text/html; charset=utf-8";
        response.Headers.CacheControl = "no-store";
        await using GZipStream? gzip =
            Gzip.IsAccepted(context.Request) ? new GZipStream(response.Body, CompressionLevel.Fastest, leaveOpen: true) : null;
        if (gzip is not null) response.Headers.ContentEncoding = "gzip";
        Stream body = gzip ?? response.Body;
        ReadOnlyMemory<byte> page = WebFiles.Page;

        // The answers replace an empty JSON object in the page. The part before that object is sent at once.
        int place = page.Span.IndexOf("{}</script>"u8);
        await body.WriteAsync(page[..place], context.RequestAborted);
        await body.FlushAsync(context.RequestAborted);
        await Task.WhenAny(Task.WhenAll(answers), Task.Delay(MaxWait, context.RequestAborted));
        await body.WriteAsync(CombineAsJson(addresses, answers), context.RequestAborted);
        await body.WriteAsync(page[(place + "{}".Length)..], context.RequestAborted);
    }

    /// <summary>The finished answers by address. The writer escapes HTML, so a name in an answer cannot close the script element.</summary>
    private static byte[] CombineAsJson(List<string> addresses, Task<JsonElement?>[] answers)
    {
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json))
        {
            writer.WriteStartObject();
            foreach ((string address, Task<JsonElement?> answer) in addresses.Zip(answers))
            {
                if (answer is not { IsCompletedSuccessfully: true, Result: { } value }) continue;
                writer.WritePropertyName(address);
                value.WriteTo(writer);
            }

            writer.WriteEndObject();
        }

        return json.ToArray();
    }

    /// <summary>Copies the caller's facts, because the answer may come after the page's request has ended.</summary>
    private static DefaultHttpContext RequestLike(HttpContext page, string address)
    {
        DefaultHttpContext copy = new();
        foreach (KeyValuePair<string, StringValues> header in page.Request.Headers) copy.Request.Headers.Add(header);
        copy.Request.Headers.AcceptEncoding = default;
        copy.Request.Method = HttpMethods.Get;
        copy.Request.Scheme = page.Request.Scheme;
        string[] parts = address.Split('?');
        copy.Request.Path = ApiV1.Prefix + parts[0];
        if (parts is [_, var query]) copy.Request.QueryString = new QueryString($"?{query}");
        copy.Connection.RemoteIpAddress = page.Connection.RemoteIpAddress;
        copy.Connection.LocalIpAddress = page.Connection.LocalIpAddress;
        copy.Features.Set(page.Features.Get<ITlsConnectionFeature>());
        return copy;
    }

    /// <summary>Null for a refusal.</summary>
    private static Task<JsonElement?> AskAsync(RouteTable routes, HttpContext request) => Task.Run<JsonElement?>(async () =>
    {
        using MemoryStream body = new();
        request.Response.Body = body;
        await routes.RespondAsync(request);
        return request.Response.StatusCode == StatusCodes.Status200OK ? JsonElement.Parse(body.ToArray()) : null;
    });
}
