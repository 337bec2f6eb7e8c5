using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Schemas;

namespace Chronik.Cli;

/// <summary>The registry has refused a request.</summary>
/// <param name="code">One of <see cref="RegistryErrors"/>, or the HTTP status.</param>
internal sealed class RegistryRefusal(int code, string message) : CommandException(message)
{
    public int Code => code;
}

/// <summary>Uses Confluent's REST API, so the commands also work with other registries.</summary>
internal sealed class RegistryClient(string address, Session session) : IDisposable
{
    private const string MediaType = "application/vnd.schemaregistry.v1+json";

    private readonly HttpClient _http = HttpClients.Open("--registry", address.TrimEnd('/') + "/", session.Dialer.Security);
    private readonly Dictionary<(string Subject, int Version), ParsedSchema> _referenced = [];

    public static string PathOf(string subject) => $"subjects/{Uri.EscapeDataString(subject)}";

    public static string PathOf(string subject, string version) => $"{PathOf(subject)}/versions/{Uri.EscapeDataString(version)}";

    public void Dispose() => _http.Dispose();

    public Task<JsonElement> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    /// <exception cref="CommandException">The registry refuses, or does not answer.</exception>
    public async Task<JsonElement> SendAsync(HttpMethod method, string path, JsonObject? body = null)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(session.Stop);
        limit.CancelAfter(session.Timeout);
        using HttpRequestMessage request = new(method, path);
        request.Headers.Add("Confluent-Accept-Unknown-Properties", "true"); // Answers then name versions and GUIDs.
        if (body is not null) request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, MediaType);
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, limit.Token);
            if (response is { IsSuccessStatusCode: false, Content.Headers.ContentLength: 0 })
                throw new CommandException($"{address} answers with status {(int)response.StatusCode}. Its log may say why.");
            JsonElement answer = JsonElement.Parse(await response.Content.ReadAsByteArrayAsync(limit.Token));
            if (response.IsSuccessStatusCode) return answer;
            if (answer.ValueKind != JsonValueKind.Object || answer.TextField("message") is not { } message) throw new JsonException();
            throw new RegistryRefusal(answer.NumberField("error_code") ?? (int)response.StatusCode, TerminalText.Escape(message));
        }
        catch (JsonException)
        {
            throw new CommandException($"{address} does not answer as a schema registry. Name one with --registry URL.");
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            session.Stop.ThrowIfCancellationRequested();
            string reason = e is HttpRequestException ? e.GetBaseException().Message : "the time is over (--timeout)";
            throw new CommandException($"the schema registry at {address} does not answer: {reason}. --registry names another one.");
        }
    }

    /// <summary>Gets a schema with all that it refers to.</summary>
    /// <exception cref="CommandException">A schema is missing or invalid.</exception>
    public async Task<NamedSchema> ParseAsync(string path, int depth = 0)
    {
        if (depth > SchemaLimits.Depth) throw new CommandException($"a chain of references is longer than {SchemaLimits.Depth}");
        JsonElement answer = await GetAsync($"{path}{(path.Contains('?') ? '&' : '?')}referenceFormat=qualified");
        SchemaContent content = SchemaContent.Read(answer);
        List<ResolvedReference> references = [];
        foreach ((string name, string subject, int version) in content.References)
        {
            if (!_referenced.ContainsKey((subject, version)))
                _referenced[(subject, version)] = (await ParseAsync($"{PathOf(subject, $"{version}")}?deleted=true", depth + 1)).Parsed;
            references.Add(new ResolvedReference(name, _referenced[(subject, version)]));
        }

        try
        {
            ParsedSchema parsed = SchemaParser.Parse(content.Type, content.Text, references);
            return new NamedSchema(answer.NumberField("id") ?? 0, parsed, answer.TextField("subject"));
        }
        catch (SchemaException e)
        {
            throw new CommandException($"the schema {path} is invalid: {TerminalText.Escape(e.Message)}");
        }
    }
}
