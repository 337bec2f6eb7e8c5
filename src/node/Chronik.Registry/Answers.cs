using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Http;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Writes answers in the content type that the client prefers.</summary>
internal static class Answers
{
    private const int FlushBytes = 64 << 10;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static Task WriteErrorAsync(HttpContext context, RegistryException error)
    {
        context.Response.StatusCode = error.Status;
        return WriteAsync(context, new JsonObject { ["error_code"] = error.Code, ["message"] = error.Message });
    }

    public static Task WriteAsync(HttpContext context, JsonNode json) =>
        json is JsonArray list ? WriteListAsync(context, list) : WriteTextAsync(context, JsonFields.Print(json));

    public static Task WriteTextAsync(HttpContext context, string text)
    {
        SetHeaders(context);
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(text);
        context.Features.Get<RegistryQuota>()?.CountSentBytes(context.Response.ContentLength.Value);
        return context.Response.WriteAsync(text, context.RequestAborted);
    }

    /// <summary>A list of large schemas is sent in pieces, and never copied as a whole.</summary>
    private static async Task WriteListAsync(HttpContext context, JsonArray list)
    {
        SetHeaders(context);
        Utf8JsonWriter writer = new(context.Response.Body, Readable);
        await using (writer.ConfigureAwait(false))
        {
            writer.WriteStartArray();
            foreach (JsonNode? item in list)
            {
                item!.WriteTo(writer);
                if (writer.BytesPending > FlushBytes) await writer.FlushAsync(context.RequestAborted).ConfigureAwait(false);
            }

            writer.WriteEndArray();
            context.Features.Get<RegistryQuota>()?.CountSentBytes(writer.BytesCommitted + writer.BytesPending);
        }
    }

    private static void SetHeaders(HttpContext context)
    {
        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.ContentType = context.Request.GetTypedHeaders().Accept
            .OrderByDescending(type => type.Quality ?? 1).Select(type => type.MediaType.ToString())
            .FirstOrDefault(RegistryContentTypes.ResponseTypes.Contains, RegistryContentTypes.ResponseTypes[0]);
    }
}
