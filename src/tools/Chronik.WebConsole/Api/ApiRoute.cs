using System.Text.Json.Serialization.Metadata;
using Chronik.Http;

namespace Chronik.WebConsole;

/// <summary>A query parameter.</summary>
/// <param name="Type">The type in JSON Schema.</param>
internal sealed record ApiParameter(string Name, string Type, string Meaning);

/// <summary>A route of the API. The same entry serves requests, and describes itself in the OpenAPI document.</summary>
/// <param name="Path">Below /api/v1, with placeholders such as {topic}.</param>
internal sealed record ApiRoute(HttpAudience Audience, string Method, string Path, string Summary, Func<ApiCall, Task> ServeAsync)
{
    public const string Json = "application/json";

    private static readonly ApiParameter DryRun = new("dry-run", "boolean", "true: check the change and describe it, but change nothing");

    public IReadOnlyList<ApiParameter> Parameters { get; init; } = [];

    /// <summary>The type of the request's body; null if it has none.</summary>
    public JsonTypeInfo? Body { get; init; }

    /// <summary>The type of the answer, or of each of its lines; null for bytes.</summary>
    public JsonTypeInfo? Answer { get; init; }

    public string ContentType { get; init; } = Json;

    public bool IsChange => Parameters.Contains(DryRun);

    public IEnumerable<string> Placeholders => Path.Split('/').Where(part => part[0] == '{').Select(part => part[1..^1]);

    public static ApiRoute Get<T>(
        HttpAudience audience, string path, string summary, JsonTypeInfo<T> type, Func<ApiCall, Task<T>> read,
        params ApiParameter[] parameters) =>
        new(audience, "GET", path, summary, async call => await ApiCall.WriteAsync(call.Context, await read(call), type))
        {
            Answer = type,
            Parameters = parameters,
        };

    /// <summary>A report about the cluster, without the names of topics that the caller may not describe.</summary>
    public static ApiRoute Report<T>(string path, string summary, JsonTypeInfo<T> type, Func<ApiCall, Task<T>> read)
    {
        return new(HttpAudience.Operators, "GET", path, summary, WriteAsync) { Answer = type };

        async Task WriteAsync(ApiCall call)
        {
            T report = await read(call);
            await ApiCall.WriteAsync(call.Context, HiddenTopics.From(call.Caller, call.Metadata).ToJson(report, type));
        }
    }

    public static ApiRoute Change(
        HttpAudience audience, string method, string path, string summary, Func<ApiCall, Task<Change>> change, params ApiParameter[] more)
    {
        return Get(audience, path, summary, ApiJson.Default.Change, ServeAsync, [DryRun, .. more]) with { Method = method };

        async Task<Change> ServeAsync(ApiCall call) => await change(call) with { IsDone = !call.IsDry };
    }

    public static ApiRoute Change<T>(
        HttpAudience audience, string method, string path, string summary, JsonTypeInfo<T> body, Func<ApiCall, T, Task<Change>> change,
        params ApiParameter[] more) =>
        Change(audience, method, path, summary, async call => await change(call, await call.ReadAsync(body)), more) with { Body = body };
}
