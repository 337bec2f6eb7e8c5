using System.Collections.Concurrent;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Net.Http.Headers;

namespace Chronik.WebConsole;

/// <summary>The files of the folder Web, from the executable. Each is read and compressed when a browser first asks for it.</summary>
internal static class WebFiles
{
    private const string Folder = "page/";
    private const string AllModules = "console.js";
    private const string AllStyles = "console.css";

    // A later file wins over an earlier one.
    private static readonly string[] Styles = ["page.css", "records.css", "groups.css", "access.css"];

    private static readonly ConcurrentDictionary<string, WebFile> Loaded = new();

    /// <summary>The HTML of the console, with an empty place for the first answers.</summary>
    public static byte[] Page { get; } = Read("page.html")!;

    /// <summary>Sends a file, or 304 if the browser has it already. Returns false if there is no such file.</summary>
    public static async Task<bool> TrySendAsync(string name, HttpContext context)
    {
        if ((Loaded.GetValueOrDefault(name) ?? Load(name)) is not { } file) return false;
        HttpResponse response = context.Response;
        response.Headers.ETag = file.Tag;
        response.Headers.Vary = HeaderNames.AcceptEncoding;
        if (context.Request.Headers.IfNoneMatch.ToString().Contains(file.Tag, StringComparison.Ordinal))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return true;
        }

        bool isPacked = Gzip.IsAccepted(context.Request);
        if (isPacked) response.Headers.ContentEncoding = "gzip";
        byte[] bytes = isPacked ? file.Packed : file.Plain;
        response.ContentType = file.Type;
        response.ContentLength = bytes.Length;
        await response.Body.WriteAsync(bytes, context.RequestAborted).ConfigureAwait(false);
        return true;
    }

    private static byte[]? Read(string name)
    {
        if (name.Length > 100 || name.Contains('\0', StringComparison.Ordinal)) return null;
        using Stream? stream = typeof(WebFiles).Assembly.GetManifestResourceStream(Folder + name);
        if (stream is null) return null;
        byte[] bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    private static WebFile? Load(string name)
    {
        byte[]? plain = name switch
        {
            AllModules => Encoding.UTF8.GetBytes(ModuleBundler.Join("page", module => Encoding.UTF8.GetString(Read(module)!))),
            AllStyles => [.. Styles.SelectMany(style => Read(style)!)],
            _ => Read(name),
        };
        if (plain is null) return null;
        string type = Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => "text/javascript; charset=utf-8",
        };

        // The tag is weak, because the plain and the compressed bytes share it.
        string tag = $"W/\"{Convert.ToHexStringLower(SHA256.HashData(plain), 0, 8)}\"";
        WebFile file = new(type, tag, plain, Gzip.Compress(plain, CompressionLevel.Optimal));
        Loaded[name] = file;
        return file;
    }

    private sealed record WebFile(string Type, string Tag, byte[] Plain, byte[] Packed);
}
