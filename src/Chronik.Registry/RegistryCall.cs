using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Registry;

/// <summary>One request, and its ways to the registry's state.</summary>
internal sealed class RegistryCall(HttpContext http, NodeSchemas node, RequestLimits limits, AuditLog audit)
{
    public RegistryUrl Url { get; } = http.Features.GetRequiredFeature<RegistryUrl>();

    public Permissions Permissions { get; } = new(HttpCaller.Of(http));

    public SchemaCache Cache => node.Cache;

    /// <summary>False for older clients, which fail at a field that they do not know.</summary>
    public bool TakesNewFields => http.Request.Headers.ContainsKey("Confluent-Accept-Unknown-Properties");

    private string? Format => Url.Query("format") is { Length: > 0 } format ? format : null;

    private bool Parses => HttpMethods.IsPost(http.Request.Method) || Format is not null;

    /// <summary>The subject in the path, or the one that it is an alias of. The caller needs the permission on both.</summary>
    public string Subject(RegistryImage image, AclOperation operation = AclOperation.Read)
    {
        string named = Url.Subject;
        Permissions.Demand(operation, named);
        string subject = image.Resolve(named);
        if (subject != named) Permissions.Demand(operation, subject);
        return subject;
    }

    public Task<JsonElement> BodyAsync() => RequestLimits.ReadBodyAsync(http);

    public async Task<JsonNode?> ReadAsync(Func<RegistryImage, JsonNode> read) =>
        await RunAsync(read, await CurrentAsync().ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>For what producers and consumers need: it is answered from memory while _schemas has no leader.</summary>
    public async Task<JsonNode?> FindAsync(Func<RegistryImage, JsonNode?> find)
    {
        if (!Parses) return await node.FindAsync(find, http.RequestAborted).ConfigureAwait(false);

        // A request must not wait for a leader during its turn to parse.
        RegistryImage known = await node.FindAsync(image => image, http.RequestAborted).ConfigureAwait(false);
        try
        {
            return await RunAsync(find, known).ConfigureAwait(false);
        }
        catch (RegistryException error) when (error.Code != RegistryErrors.Timeout)
        {
            RegistryImage current = await CurrentAsync().ConfigureAwait(false);
            if (current == known) throw;
            return await RunAsync(find, current).ConfigureAwait(false);
        }
    }

    /// <param name="describe">The line for the audit log.</param>
    public async Task<T> ChangeAsync<T>(Func<RegistryImage, RegistryChange<T>> decide, Func<T, string> describe)
    {
        // A disconnect does not cancel the change, so that the audit log records it.
        RegistryChange<T>? last = null;
        T answer = await node.ChangeAsync(image => last = decide(image), CancellationToken.None).ConfigureAwait(false);
        if (last!.Records.Count > 0) audit.Changed(HttpCaller.Of(http).Client, describe(answer));
        return answer;
    }

    public JsonObject Describe(RegistryImage image, StoredSchema schema, bool namesVersion = true, bool isFormatted = true)
    {
        JsonObject json = namesVersion ? new() { ["subject"] = schema.Subject, ["version"] = schema.Version, ["id"] = schema.Id } : [];
        SchemaContent content = schema.Content;
        if (isFormatted && Format is { } format)
            content = content with { Text = Cache.Parse(image, schema).InFormat(format) ?? schema.Text };
        if (string.Equals(Url.Query("referenceFormat"), "qualified", StringComparison.OrdinalIgnoreCase))
            content = content with { References = [.. schema.References.Select(Qualified)] };
        content.WriteTo(json);
        return TakesNewFields ? json.Put("guid", $"{schema.Guid}").Put("deleted", namesVersion ? schema.IsDeleted : null) : json;

        SchemaReference Qualified(SchemaReference one) => one with { Subject = SubjectName.Qualify(one.Subject, schema.Context) };
    }

    private Task<RegistryImage> CurrentAsync() => node.ReadAsync(image => image, http.RequestAborted);

    private Task<JsonNode?> RunAsync(Func<RegistryImage, JsonNode?> work, RegistryImage image) =>
        Parses ? limits.ParseAsync(() => work(image), http.RequestAborted) : Task.FromResult(work(image));
}
