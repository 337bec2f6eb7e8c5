using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Client;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.WebConsole;

/// <summary>One request to the API: its parameters, its caller, and a Kafka client with that caller's permissions.</summary>
internal sealed class ApiCall(ConsoleApi api, HttpContext context) : IDisposable
{
    /// <summary>How long a read waits for a broker. An election ends well within this time.</summary>
    public static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);

    private const int MinGzipBytes = 1024;

    private KafkaCluster? _cluster;

    public ConsoleApi Api => api;

    public HttpContext Context => context;

    public HttpCaller Caller { get; } = HttpCaller.Of(context);

    public MetadataImage Metadata => api.Node.Metadata;

    /// <summary>True if a change is only to be described.</summary>
    public bool IsDry => context.IsFlagSet(InputCheck.DryRun);

    /// <summary>Connects on first use. Its work ends when the caller goes away.</summary>
    public KafkaCluster Cluster => _cluster ??= api.Connect(Caller.Client, Timeout, context.RequestAborted);

    public required TimeSpan Timeout { get; init; }

    public ListQuery List =>
        new(QueryText("filter") ?? "", QueryText("order") ?? "", Number("offset") ?? 0, Number("limit") ?? ListQuery.Rows);

    /// <summary>The decoded value of a placeholder in the path, such as {topic}.</summary>
    /// <remarks>
    /// The web server decodes every escape except %2F, so the names "a/b" and "a%2Fb" give the same route value. This indexer therefore
    /// finds the matching segment in the raw path, and decodes that segment itself.
    /// </remarks>
    public string this[string name]
    {
        get
        {
            string value = ((string)context.Request.RouteValues[name]!).Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);
            string path = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
            return path.Split('/').Select(Uri.UnescapeDataString)
                .FirstOrDefault(segment => segment.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase) == value, value);
        }
    }

    /// <summary>A parameter; null if it is missing or empty.</summary>
    public string? QueryText(string name) => context.Request.Query[name].ToString() is { Length: > 0 } text ? text : null;

    public string RequiredText(string name) =>
        QueryText(name) ?? throw ApiException.BadRequest($"the parameter {name} is missing or empty");

    public int? Number(string name) => QueryText(name) is { } text ? Parse<int>(name, text) : null;

    public T NumberInPath<T>(string name)
        where T : struct, System.Numerics.IBinaryInteger<T> => Parse<T>(name, this[name]);

    /// <summary>A boolean parameter; false if it is missing. An empty value is refused.</summary>
    public bool Flag(string name) => context.Request.Query.ContainsKey(name) && Choice(name, otherwise: null, "true", "false") == "true";

    /// <summary>A parameter with one of a few values.</summary>
    /// <param name="otherwise">The value of a missing parameter.</param>
    public string Choice(string name, string? otherwise, params string[] values)
    {
        string? text = QueryText(name) ?? otherwise;
        if (text is not null && (text == otherwise || values.Contains(text))) return text;
        throw ApiException.BadRequest($"{name}={QueryText(name)}: must be one of {string.Join(", ", values)}");
    }

    /// <summary>The topic that the path names, if the caller has a permission on it.</summary>
    /// <exception cref="ApiException">The permission is missing.</exception>
    /// <exception cref="ClientException">The topic does not exist. Only callers with the permission learn that.</exception>
    public TopicImage RequireTopic(AclOperation needed)
    {
        string name = this["topic"];
        Require(needed, AclResource.Topic(name));
        return Metadata.Topics.GetValueOrDefault(name) ?? throw Refusal.Of(name, KafkaError.UnknownTopicOrPartition);
    }

    /// <summary>Refuses the request, with a line in the audit log, unless the caller has a permission.</summary>
    public void Require(AclOperation operation, AclResource resource)
    {
        if (Caller.Access is not { } access || access.Allows(Caller.Client, operation, resource.Type, resource.Name)) return;
        string subject = resource == AclResource.Cluster ? "the cluster" : $"{resource.Type.Text().ToLowerInvariant()} {resource.Name}";
        throw new ApiException(
            StatusCodes.Status403Forbidden, $"{Caller.Client.Principal} needs the permission {operation} on {subject}", resource.Error);
    }

    /// <summary>Writes a change into the audit log. Only for changes that no broker logs by itself.</summary>
    public void Audit(string change)
    {
        ILogger log = context.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(AuditLog.Category);
        new AuditLog(log, TimeProvider.System).Changed(Caller.Client, change);
    }

    public bool May(AclOperation operation, AclResource resource) => Caller.May(operation, resource.Type, resource.Name);

    /// <summary>The operations that the caller may carry out on a resource. The console hides the others.</summary>
    public IReadOnlyList<string> OperationsOn(AclResource resource) =>
        [.. Authorizer.OperationsOf(resource.Type).ToArray().Where(operation => May(operation, resource)).Select(one => $"{one}")];

    public async Task<T> ReadAsync<T>(JsonTypeInfo<T> type)
    {
        try
        {
            return await JsonSerializer.DeserializeAsync(context.Request.Body, type, context.RequestAborted)
                ?? throw new JsonException();
        }
        catch (JsonException e)
        {
            throw ApiException.BadRequest($"the body is not understood: {Explain(e, type)}");
        }
    }

    public static Task WriteAsync<T>(HttpContext context, T value, JsonTypeInfo<T> type) =>
        WriteAsync(context, JsonSerializer.SerializeToUtf8Bytes(value, type));

    public static Task WriteAsync(HttpContext context, byte[] json)
    {
        if (json.Length >= MinGzipBytes && Gzip.IsAccepted(context.Request))
        {
            json = Gzip.Compress(json, CompressionLevel.Fastest);
            context.Response.Headers.ContentEncoding = "gzip";
        }

        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.ContentLength = json.Length;
        return context.Response.Body.WriteAsync(json, context.RequestAborted).AsTask();
    }

    public void Dispose() => _cluster?.Dispose();

    /// <summary>The parser's own message names .NET types, and quotes the body, which may have a password.</summary>
    private static string Explain(JsonException failure, JsonTypeInfo type)
    {
        if (failure.InnerException is JsonException)
            return $"it is not valid JSON, at line {failure.LineNumber + 1}, byte {failure.BytePositionInLine + 1}";
        IEnumerable<string> fields = type.Properties.Select(field => field.IsRequired ? $"{field.Name} (required)" : field.Name);
        string shape = type.Properties.Count > 0 ? $"an object with the fields {string.Join(", ", fields)}" : "an object of texts";
        return failure.Path?.Trim('$', '.', '[', ']', '\'') is { Length: > 0 } name
            ? $"the field '{name}' is unknown, or has a wrong value. Send {shape}"
            : $"send {shape}";
    }

    private static T Parse<T>(string name, string text)
        where T : struct, System.Numerics.IBinaryInteger<T> =>
        T.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out T number)
            ? number
            : throw ApiException.BadRequest($"{name}={text}: must be a whole number from 0");
}
