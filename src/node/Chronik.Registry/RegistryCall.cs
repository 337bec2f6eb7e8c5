using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Schemas;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Registry;

/// <summary>One request to the schema registry. Reads and changes the registry with the caller's permissions and quota.</summary>
/// <remarks>
/// Parsing and comparing schemas can take long, so that work waits in a queue in which users take turns (<see cref="WorkAsync"/>). A
/// decision is a function that computes a change from the registry's image. It may run several times for one request.
/// </remarks>
internal sealed class RegistryCall(HttpContext http, NodeSchemas node, AuditLog audit)
{
    /// <summary>How long a decision may at first hold up the changes of other users.</summary>
    private static readonly TimeSpan FirstTimeLimit = TimeSpan.FromMilliseconds(250);

    private readonly RegistryQuota _quota = http.Features.GetRequiredFeature<RegistryQuota>();

    public RegistryUrl Url { get; } = http.Features.GetRequiredFeature<RegistryUrl>();

    public Permissions Permissions { get; } = new(HttpCaller.Of(http));

    public SchemaCache Cache => node.Cache;

    /// <summary>False for older clients, which fail at a field that they do not know.</summary>
    public bool TakesNewFields => http.Request.Headers.ContainsKey("Confluent-Accept-Unknown-Properties");

    private string? Format => Url.Query("format") is { Length: > 0 } format ? format : null;

    private bool NeedsParsing =>
        HttpMethods.IsPost(http.Request.Method) || Format is not null || Url.Flag("invalidOnly") || Url.Query("key") is not null;

    /// <summary>The subject in the path, or the one that it is an alias of. The caller needs the permission on both.</summary>
    public string ResolveSubject(RegistryImage image, AclOperation operation = AclOperation.Read) => Resolve(image, Url.Subject, operation);

    public string Resolve(RegistryImage image, string named, AclOperation operation)
    {
        Permissions.Demand(operation, named);
        string subject = image.ResolveAlias(named);
        if (subject != named) Permissions.Demand(operation, subject);
        return subject;
    }

    /// <summary>Adds the caller's permissions to a request.</summary>
    public SchemaRequest Complete(SchemaRequest request) =>
        request with { DemandRead = subject => Permissions.Demand(AclOperation.Read, subject) };

    /// <summary>Unknown fields are allowed, because newer clients add some. But a change must not overlook a dry run.</summary>
    public async Task<JsonElement> BodyAsync()
    {
        JsonElement body = await RequestLimits.ReadBodyAsync(http, _quota).ConfigureAwait(false);
        bool isChange = http.Features.Get<HttpRoute>() is { IsChange: true };
        return isChange && body.EnumerateObject().Any(field => InputCheck.NamesDryRun(field.Name))
            ? throw new RegistryException(StatusCodes.Status400BadRequest, "nothing was changed: this route has no dry run")
            : body;
    }

    public async Task<JsonNode?> ReadAsync(Func<RegistryImage, JsonNode> read) =>
        await RunAsync(read, await CurrentAsync().ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>For what producers and consumers need: it is answered from memory while _schemas has no leader.</summary>
    public async Task<JsonNode?> FindAsync(Func<RegistryImage, JsonNode?> find)
    {
        if (!NeedsParsing) return await node.FindAsync(find, http.RequestAborted).ConfigureAwait(false);

        // A request must not wait for a leader during its turn to parse.
        RegistryImage known = await node.FindAsync(image => image, http.RequestAborted).ConfigureAwait(false);
        try
        {
            return await RunAsync(find, known).ConfigureAwait(false);
        }
        catch (RegistryException error) when (error.Code != RegistryErrors.Timeout)
        {
            // The image in memory may be out of date, so try again if there is a newer one.
            RegistryImage current = await CurrentAsync().ConfigureAwait(false);
            if (current == known) throw;
            return await RunAsync(find, current).ConfigureAwait(false);
        }
    }

    /// <param name="describe">The line for the audit log.</param>
    public async Task<T> ChangeAsync<T>(Func<RegistryImage, RegistryChange<T>> decide, Func<T, string> describe)
    {
        for (TimeSpan timeLimit = FirstTimeLimit; ; timeLimit *= 2)
        {
            try
            {
                RegistryChange<T> change = await CommitAsync(decide, timeLimit).ConfigureAwait(false);
                if (change.Records.Count > 0) audit.Changed(HttpCaller.Of(http).Client, describe(change.Answer));
                return change.Answer;
            }
            catch (SlowDecisionException)
            {
                // Compare the schemas where that holds up no other change. The request caches the results, so the next attempt is quick.
                RegistryImage image = await CurrentAsync().ConfigureAwait(false);
                await WorkAsync(() => decide(image)).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The caller needs the permission for all that the schema refers to.</summary>
    public ParsedSchema Parse(RegistryImage image, StoredSchema schema)
    {
        foreach (string subject in image.ReferencedSubjects(schema)) Permissions.Demand(AclOperation.Read, subject);
        return Cache.Parse(image, schema);
    }

    public JsonObject Describe(RegistryImage image, StoredSchema schema, bool namesVersion = true, bool isFormatted = true)
    {
        JsonObject json = namesVersion ? new() { ["subject"] = schema.Subject, ["version"] = schema.Version, ["id"] = schema.Id } : [];
        SchemaContent content = schema.Content;
        if (isFormatted && Format is { } format)
            content = content with { Text = Parse(image, schema).InFormat(format) ?? schema.Text };
        if (string.Equals(Url.Query("referenceFormat"), "qualified", StringComparison.OrdinalIgnoreCase))
            content = content with { References = [.. schema.References.Select(Qualified)] };
        content.WriteTo(json);
        if (!TakesNewFields) return json;
        return json.Put("guid", $"{schema.Guid}").Put("deleted", namesVersion ? schema.IsDeleted : null);

        SchemaReference Qualified(SchemaReference reference) =>
            reference with { Subject = SubjectName.Qualify(reference.Subject, schema.Context) };
    }

    private Task<RegistryImage> CurrentAsync() => node.ReadAsync(image => image, http.RequestAborted);

    private Task<JsonNode?> RunAsync(Func<RegistryImage, JsonNode?> work, RegistryImage image) =>
        NeedsParsing ? WorkAsync(() => work(image)) : Task.FromResult(work(image));

    /// <summary>Only the wait for the first turn has a time limit. The work ends when its client disconnects.</summary>
    private async Task<T> WorkAsync<T>(Func<T> work)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        limit.CancelAfter(RequestLimits.Timeout);
        try
        {
            return await node.Work.RunAsync(_quota.User, WorkWithoutTimeLimit, _quota.CountRequestTime, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!http.RequestAborted.IsCancellationRequested)
        {
            throw RequestLimits.Busy();
        }

        T WorkWithoutTimeLimit()
        {
            limit.CancelAfter(Timeout.Infinite);
            return work();
        }
    }

    /// <exception cref="SlowDecisionException">Nothing was written.</exception>
    private async Task<RegistryChange<T>> CommitAsync<T>(Func<RegistryImage, RegistryChange<T>> decide, TimeSpan timeLimit)
    {
        RegistryChange<T>? lastDecision = null;
        long takenFromMemoryReserve = 0;

        // A disconnect does not cancel the change, so that the audit log records it.
        await node.ChangeAsync(_quota.User, Decide, CancellationToken.None).ConfigureAwait(false);
        node.Memory.ChargeReserve(_quota.User, takenFromMemoryReserve);
        return lastDecision!;

        RegistryChange<T> Decide(RegistryImage image)
        {
            Stopwatch watch = Stopwatch.StartNew();
            try
            {
                // Long work on schemas calls the second function from time to time, and the exception aborts that work.
                lastDecision = PausePoint.Run(() => decide(image), () =>
                {
                    if (watch.Elapsed > timeLimit) throw new SlowDecisionException();
                });
                if (!HttpMethods.IsDelete(http.Request.Method))
                    takenFromMemoryReserve = node.Memory.Admit(image, lastDecision.Records, _quota.User);
                return lastDecision;
            }
            finally
            {
                _quota.CountRequestTime(watch.Elapsed);
            }
        }
    }

    private sealed class SlowDecisionException : Exception;
}
