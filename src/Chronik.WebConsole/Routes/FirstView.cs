using System.IO.Compression;
using System.Text.Json;
using Chronik.Http;
using Chronik.Metadata;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Chronik.WebConsole;

/// <summary>
/// Serves the console's page together with the API's answers for its first view. A browser needs longer for a request than the broker
/// does, and would send these in two rounds. The answers pass the API's own checks, as requests of the same caller.
/// </summary>
internal static class FirstView
{
    // The browser needs about so long for the files that the page's head names. The console itself asks for an answer that comes later.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(80);

    public static async Task SendAsync(HttpContext context)
    {
        // As the overview asks. Without the permission, a request for the cluster would leave a refusal in the audit log.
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
        int place = page.Span.IndexOf("{}</script>"u8);
        await body.WriteAsync(page[..place], context.RequestAborted);
        await body.FlushAsync(context.RequestAborted);
        await Task.WhenAny(Task.WhenAll(answers), Task.Delay(MaxWait, context.RequestAborted));
        await body.WriteAsync(CombineAsJson(addresses, answers), context.RequestAborted);
        await body.WriteAsync(page[(place + "{}".Length)..], context.RequestAborted);
    }

    /// <summary>The writer escapes the characters of HTML, so a name cannot end the element.</summary>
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
