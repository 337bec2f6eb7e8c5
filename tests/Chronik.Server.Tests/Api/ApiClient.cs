using System.Net;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Chronik.Server.Tests.Api;

/// <summary>Calls the API of a node, as a script would. Paths are below /api/v1, unless they begin with a slash.</summary>
internal sealed class ApiClient : IDisposable
{
    /// <param name="login">USER:PASSWORD; null for none.</param>
    public ApiClient(ChronikHost host, string? login = null)
    {
        Http = new HttpClient { BaseAddress = new Uri(host.HttpAddress, "/api/v1/") };
        if (login is null) return;
        Http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
    }

    public HttpClient Http { get; }

    public async Task<HttpResponseMessage> SendAsync(string method, string path, object? body, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), path);
        if (body is not null) request.Content = new StringContent(JsonSerializer.Serialize(body), Encoding.UTF8, "application/json");
        foreach ((string name, string value) in headers) request.Headers.TryAddWithoutValidation(name, value);
        return await Http.SendAsync(request);
    }

    /// <summary>Sends a request that must succeed. Repeats a read while the cluster cannot answer.</summary>
    public async Task<JsonElement> CallAsync(string method, string path, object? body = null) =>
        JsonDocument.Parse(await TextAsync(method, path, body)).RootElement;

    public Task<JsonElement> GetAsync(string path) => CallAsync("GET", path);

    /// <summary>Asks until the answer meets a condition, and returns that answer.</summary>
    public Task<JsonElement> UntilAsync(
        string path, Func<JsonElement, bool> condition, [CallerArgumentExpression(nameof(condition))] string source = "") =>
        Eventually.GetAsync(() => GetAsync(path), condition, $"GET {path} meets {source}");

    /// <summary>Sends a request that must be refused. Returns the reason.</summary>
    public async Task<string> RefusedAsync(
        HttpStatusCode status, string method, string path, object? body = null, params (string Name, string Value)[] headers)
    {
        using HttpResponseMessage response = await SendAsync(method, path, body, headers);
        string text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == status, $"{method} {path}: {response.StatusCode} {text}");
        return JsonDocument.Parse(text).RootElement.Text("message")!;
    }

    /// <summary>The records of a search, and its last line.</summary>
    public async Task<(JsonElement[] Records, JsonElement End)> SearchAsync(string topic, string query = "")
    {
        JsonElement[] lines =
        [
            .. (await TextAsync("GET", $"topics/{topic}/records?{query}", null)).Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonDocument.Parse(line).RootElement),
        ];
        IEnumerable<JsonElement> records = lines.Select(line => line.At("record"));
        return ([.. records.Where(record => record.ValueKind == JsonValueKind.Object)], lines[^1].At("progress"));
    }

    /// <summary>Loads the console's page until it brings these answers along. A busy broker leaves out those that are late.</summary>
    public Task<JsonElement> FirstAnswersAsync(params string[] addresses)
    {
        return Eventually.GetAsync(AnswersAsync, answers => addresses.All(address => answers.TryGetProperty(address, out _)));

        async Task<JsonElement> AnswersAsync()
        {
            string page = await Http.GetStringAsync("/");
            return JsonElement.Parse(page.Split("type=\"application/json\">")[1].Split("</script>")[0]);
        }
    }

    public void Dispose() => Http.Dispose();

    private Task<string> TextAsync(string method, string path, object? body) => Eventually.SucceedsAsync(async () =>
    {
        using HttpResponseMessage response = await SendAsync(method, path, body);
        string text = await response.Content.ReadAsStringAsync();
        string answer = $"{method} {path}: {response.StatusCode} {text}";
        if (method == "GET" && response.StatusCode == HttpStatusCode.ServiceUnavailable) throw new RetryException(answer);
        Assert.True(response.IsSuccessStatusCode, answer);
        return text;
    });
}

/// <summary>Reads JSON by paths such as rows.0.name.</summary>
internal static class JsonPaths
{
    /// <summary>Undefined if the path leads nowhere.</summary>
    public static JsonElement At(this JsonElement json, string path) => path.Split('.').Aggregate(json, (at, name) => at.ValueKind switch
    {
        JsonValueKind.Array => at.EnumerateArray().ElementAtOrDefault(int.Parse(name, System.Globalization.CultureInfo.InvariantCulture)),
        JsonValueKind.Object when at.TryGetProperty(name, out JsonElement field) => field,
        _ => default,
    });

    public static string? Text(this JsonElement json, string path) =>
        json.At(path) is { ValueKind: not (JsonValueKind.Undefined or JsonValueKind.Null) } found ? found.ToString() : null;

    /// <summary>The values at some paths, separated by spaces. A missing value is a dash.</summary>
    public static string Texts(this JsonElement json, params string[] paths) =>
        string.Join(' ', paths.Select(path => json.Text(path) ?? "-"));

    public static JsonElement[] Items(this JsonElement json, string path) => [.. json.At(path).EnumerateArray()];
}
