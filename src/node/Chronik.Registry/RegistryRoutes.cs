using System.Text.Json.Nodes;
using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Http;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Confluent's REST API for schemas. It owns every path of its port.</summary>
/// <param name="schemas">Null while the node starts.</param>
internal sealed class RegistryRoutes(Func<NodeSchemas?> schemas, Func<QuotaManager?> quotas, Func<string> clusterId, AuditLog audit)
    : RouteFamily
{
    private static readonly RouteAccess Access = new(HttpAudience.KafkaClients) { IsRegistry = true };
    private static readonly string[] Paging = ["offset", "limit"];
    private static readonly string[] Listing = [.. Paging, "deleted", "deletedOnly"];
    private static readonly string[] SchemaFilters = ["subjectPrefix", "latestOnly", "ruleType", "invalidOnly"];
    private static readonly string[] OneVersion = ["deleted", "deletedOnly", "format", "referenceFormat"];
    private static readonly string[] OneId = ["subject", "fetchMaxId", "format", "referenceFormat"];

    // Confluent's clients add parameters to their lookups, and a refusal would stop producers and consumers.
    private static readonly RouteInput AnyInput = new() { AllowsOthers = true };

    private readonly RequestLimits _limits = new();

    public override IEnumerable<HttpRoute> Routes =>
    [
        Route("GET", "/", _ => new JsonObject()),
        Route("POST", "/", _ => new JsonObject()),
        Route("GET", "/v1/metadata/id", _ => ClusterIds()),
        Route("GET", "/v1/metadata/version", _ => Version()),

        // Serializers ask this first. Without associations, they use the subjects TOPIC-key and TOPIC-value.
        Route("GET", "/associations/resources/{namespace}/{name}", _ => new JsonArray()),

        Lookup("GET", "/subjects", SubjectsApi.ListAsync, [.. Listing, "subjectPrefix"]),
        Lookup("POST", "/subjects/{subject}", SubjectsApi.LookUpAsync, [.. OneVersion, "normalize"]),
        Change("DELETE", "/subjects/{subject}", SubjectsApi.DeleteAsync, "permanent"),
        Lookup("GET", "/subjects/{subject}/metadata", SubjectsApi.WithMetadataAsync, [.. OneVersion, "key", "value"]),
        Lookup("GET", "/subjects/{subject}/versions", SubjectsApi.VersionsAsync, [.. Listing, "deletedAsNegative"]),
        Change("POST", "/subjects/{subject}/versions", SubjectsApi.RegisterAsync, "normalize", "format", "referenceFormat"),
        Lookup("GET", "/subjects/{subject}/versions/{version}", SubjectsApi.VersionAsync, OneVersion),
        Change("DELETE", "/subjects/{subject}/versions/{version}", SubjectsApi.DeleteVersionAsync, "permanent"),
        Lookup("GET", "/subjects/{subject}/versions/{version}/schema", SubjectsApi.VersionAsync, OneVersion, isTextOnly: true),
        Lookup("GET", "/subjects/{subject}/versions/{version}/referencedby", SubjectsApi.ReferrersAsync, Listing),
        Lookup("POST", "/compatibility/subjects/{subject}/versions", SubjectsApi.CheckAsync, ["normalize", "verbose"]),
        Lookup("POST", "/compatibility/subjects/{subject}/versions/{version}", SubjectsApi.CheckAsync, ["normalize", "verbose"]),

        Lookup("GET", "/schemas", SchemasApi.ListAsync, [.. Listing, .. SchemaFilters, "referenceFormat"]),
        Route("GET", "/schemas/types", _ => new JsonArray("AVRO", "JSON", "PROTOBUF")),
        Lookup("GET", "/schemas/ids/{id}", SchemasApi.GetAsync, OneId),
        Lookup("GET", "/schemas/ids/{id}/schema", SchemasApi.GetAsync, OneId, isTextOnly: true),
        Lookup("GET", "/schemas/ids/{id}/subjects", SchemasApi.SubjectsAsync, [.. Listing, "subject"]),
        Lookup("GET", "/schemas/ids/{id}/versions", SchemasApi.VersionsAsync, [.. Listing, "subject"]),
        Lookup("GET", "/schemas/guids/{guid}", SchemasApi.GetAsync, OneId),
        Lookup("GET", "/schemas/guids/{guid}/ids", SchemasApi.IdsAsync, [.. Paging, "subject"]),

        .. SettingsRoutes(""),
        .. SettingsRoutes("/{subject}"),
        Lookup("GET", "/contexts", SettingsApi.ContextsAsync, [.. Paging, "contextPrefix"]),
        Change("DELETE", "/contexts/{context}", SettingsApi.DeleteContextAsync),
    ];

    public override RouteAccess AccessWithoutRoute => Access;

    public override bool Owns(PathString path) => true;

    public override Task AroundChecksAsync(HttpContext context, RequestDelegate next)
    {
        RegistryUrl url = new(context);
        context.Features.Set(url);
        context.Request.Path = new PathString(url.Path);
        return next(context);
    }

    public override async Task AfterChecksAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            RegistryQuota quota = new(context, quotas());
            context.Features.Set(quota);
            using IDisposable? turn = await _limits.TurnForBodyAsync(context, quota.User).ConfigureAwait(false);
            await quota.PauseAsync().ConfigureAwait(false);
            await next(context).ConfigureAwait(false);
        }
        catch (RegistryException error)
        {
            await Answers.WriteErrorAsync(context, error).ConfigureAwait(false);
        }
        catch (SchemaException error)
        {
            await Answers.WriteErrorAsync(context, RegistryErrors.Invalid(error.Message)).ConfigureAwait(false);
        }
    }

    public override Task RefuseAsync(HttpContext context, HttpRefusal refusal) =>
        Answers.WriteErrorAsync(context, new RegistryException(refusal.Status, refusal.Reason));

    public override Task NotFoundAsync(HttpContext context) =>
        RefuseAsync(context, new HttpRefusal(StatusCodes.Status404NotFound, "HTTP 404 Not Found"));

    /// <summary>For a request that the console's port has admitted. It has the permissions, quotas and turns of this port.</summary>
    public async Task<RegistryChange<StoredSchema>> RegisterAsync(HttpContext context, string subject, SchemaContent content, bool isDry)
    {
        RegistryQuota quota = new(context, quotas());
        context.Features.Set(quota);
        context.Features.Set(new RegistryUrl(context));
        using IDisposable? turn = await _limits.TurnForBodyAsync(context, quota.User).ConfigureAwait(false);
        await quota.PauseAsync().ConfigureAwait(false);
        quota.CountReceivedBytes(content.Text.Length);
        return await ConsoleRegistration.RunAsync(CallOf(context), subject, content, isDry).ConfigureAwait(false);
    }

    private static JsonObject Version() =>
        new() { ["version"] = typeof(RegistryRoutes).Assembly.GetName().Version!.ToString(3), ["commitId"] = "unknown" };

    private RegistryCall CallOf(HttpContext context) =>
        new(context, schemas() ?? throw new RegistryException(HttpRefusal.Starting.Status, HttpRefusal.Starting.Reason), audit);

    private JsonObject ClusterIds()
    {
        JsonObject clusters = new() { ["kafka-cluster"] = clusterId(), ["schema-registry-cluster"] = "schema-registry" };
        return new JsonObject { ["scope"] = new JsonObject { ["path"] = new JsonArray(), ["clusters"] = clusters }, ["id"] = clusterId() };
    }

    private HttpRoute[] SettingsRoutes(string scope) =>
    [
        Lookup("GET", $"/config{scope}", SettingsApi.ConfigAsync, ["defaultToGlobal"]),
        Change("PUT", $"/config{scope}", SettingsApi.SetConfigAsync),
        Change("DELETE", $"/config{scope}", SettingsApi.DeleteConfigAsync),
        Lookup("GET", $"/mode{scope}", SettingsApi.ModeAsync, ["defaultToGlobal"]),
        Change("PUT", $"/mode{scope}", SettingsApi.SetModeAsync, "force"),
        Change("DELETE", $"/mode{scope}", SettingsApi.DeleteModeAsync, "recursive"),
    ];

    private HttpRoute Lookup(
        string method, string pattern, Func<RegistryCall, Task<JsonNode?>> answer, string[] parameters, bool isTextOnly = false) =>
        Route(method, pattern, answer, isTextOnly) with { Input = AnyInput with { Parameters = parameters } };

    private HttpRoute Change(string method, string pattern, Func<RegistryCall, Task<JsonNode?>> answer, params string[] parameters) =>
        Route(method, pattern, answer) with { IsChange = true, Input = new() { Parameters = parameters, HasBody = method != "DELETE" } };

    private HttpRoute Route(string method, string pattern, Func<RegistryCall, JsonNode?> answer) =>
        Route(method, pattern, call => Task.FromResult(answer(call)));

    /// <param name="answer">Null means no content.</param>
    /// <param name="isTextOnly">Sends only the schema's text from the answer.</param>
    private HttpRoute Route(string method, string pattern, Func<RegistryCall, Task<JsonNode?>> answer, bool isTextOnly = false) =>
        new(method, pattern, Access, async context =>
        {
            JsonNode? json = await answer(CallOf(context)).ConfigureAwait(false);
            if (json is null) context.Response.StatusCode = StatusCodes.Status204NoContent;
            else if (isTextOnly) await Answers.WriteTextAsync(context, (string)json["schema"]!).ConfigureAwait(false);
            else await Answers.WriteAsync(context, json).ConfigureAwait(false);
        })
        {
            IsChange = false,
            Input = AnyInput,
        };
}
