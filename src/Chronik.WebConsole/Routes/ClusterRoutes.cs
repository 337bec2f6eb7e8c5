using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Broker.Controller;
using Chronik.Broker.Operations;
using Chronik.Broker.Remote;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Server.Cluster;

/// <summary>
/// The endpoints under /cluster: the cluster's status, and the commands of operators. Every node serves them, and forwards changes to the
/// controller.
/// </summary>
/// <remarks>
/// <code>
///   GET    /cluster/status                  200 ClusterStatus
///   POST   /cluster/nodes/N/drain           drain a broker                      DELETE: cancel, and use the broker again
///   POST   /cluster/nodes/N/remove          drain it, then remove it            DELETE: the same
///   POST   /cluster/nodes/N/standby         make it a standby                   DELETE: the same
///   POST   /cluster/balance[?dry-run=true]  balance replicas and leaders, or list the moves
///   DELETE /cluster/moves                   cancel all moves, and begin no new ones
///   POST   /cluster/level?level=N[&amp;dry-run=true]
///   POST   /cluster/restore[?dry-run=true]  restore topics of another cluster from the object store, or list them
/// </code>
/// 200 accepted, 400 malformed, 403 sent by a page of another site or under an unknown host name, 404 no such broker, 405, 409 refused with
/// the reason, 503 no controller. Without chronik.kafka.acls, every client that reaches the port may send commands. Browsers are protected
/// from pages of other sites that try to send commands through them.
/// </remarks>
internal static class ClusterEndpoints
{
    public const string Prefix = "/cluster";

    public static async Task RespondAsync(ClusterOperator? cluster, ClusterRestore? restore, HttpNames names, HttpContext context)
    {
        if (!HttpMethods.IsGet(context.Request.Method) && names.WhyForeign(context.Request) is { } foreign)
        {
            await RefuseAsync(context, foreign).ConfigureAwait(false);
            return;
        }

        if (cluster is null || restore is null)
        {
            await SayAsync(context, StatusCodes.Status503ServiceUnavailable, false, null, "the node is starting").ConfigureAwait(false);
            return;
        }

        try
        {
            await RouteAsync(cluster, restore, context).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or MetadataAppendException or Akka.Actor.AskTimeoutException)
        {
            await SayAsync(context, StatusCodes.Status503ServiceUnavailable, false, nameof(KafkaError.NotController), e.Message)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Answers a request that comes from where none may.</summary>
    public static Task RefuseAsync(HttpContext context, string reason, int status = StatusCodes.Status403Forbidden) =>
        SayAsync(context, status, false, null, reason);

    private static Task RouteAsync(ClusterOperator cluster, ClusterRestore restore, HttpContext context)
    {
        string method = context.Request.Method;
        string[] parts = context.Request.Path.Value!.Split('/', StringSplitOptions.RemoveEmptyEntries);
        return (method, parts) switch
        {
            ("GET", [_, "status"]) => StatusAsync(cluster, context),
            ("POST", [_, "nodes", var node, "drain"]) => DrainAsync(cluster, context, node, drains: true, remove: false),
            ("POST", [_, "nodes", var node, "remove"]) => DrainAsync(cluster, context, node, drains: true, remove: true),
            ("POST", [_, "nodes", var node, "standby"]) =>
                DrainAsync(cluster, context, node, drains: true, remove: false, standby: true),
            ("DELETE", [_, "nodes", var node, "drain" or "remove" or "standby"]) =>
                DrainAsync(cluster, context, node, drains: false, remove: false),
            ("POST", [_, "balance"]) => BalanceAsync(cluster, context),
            ("DELETE", [_, "moves"]) => CancelAsync(cluster, context),
            ("POST", [_, "level"]) => LevelAsync(cluster, context),
            ("POST", [_, "restore"]) => RestoreAsync(restore, context),
            (_, [_, "status"]) => NotAllowedAsync(context, "GET"),
            (_, [_, "nodes", _, "drain" or "remove" or "standby"]) => NotAllowedAsync(context, "POST, DELETE"),
            (_, [_, "balance" or "level" or "restore"]) => NotAllowedAsync(context, "POST"),
            (_, [_, "moves"]) => NotAllowedAsync(context, "DELETE"),
            _ => SayAsync(
                context, StatusCodes.Status404NotFound, false, null,
                "There are /cluster/status, /cluster/nodes/N/drain, /cluster/nodes/N/remove, /cluster/nodes/N/standby, "
                + "/cluster/balance, /cluster/moves, /cluster/level and /cluster/restore."),
        };
    }

    private static async Task StatusAsync(ClusterOperator cluster, HttpContext context) => await WriteAsync(
        context, StatusCodes.Status200OK, await cluster.DescribeAsync().ConfigureAwait(false), ClusterJson.Default.ClusterStatus)
        .ConfigureAwait(false);

    private static async Task DrainAsync(
        ClusterOperator cluster, HttpContext context, string node, bool drains, bool remove, bool standby = false)
    {
        if (!int.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out int id))
        {
            await SayAsync(context, StatusCodes.Status400BadRequest, false, null, $"{node} is not the id of a broker")
                .ConfigureAwait(false);
            return;
        }

        ItemResult result = await cluster.DrainAsync(new NodeId(id), drains, remove, standby).ConfigureAwait(false);
        await SayAsync(context, result, (drains, remove) switch
        {
            (true, true) => $"Broker {id} is being drained, and will be removed when it is empty.",
            (true, false) when standby => $"Broker {id} is being drained, and copies every partition as a standby.",
            (true, false) => $"Broker {id} is being drained.",
            _ => $"Broker {id} is in normal use.",
        }).ConfigureAwait(false);
    }

    private static async Task BalanceAsync(ClusterOperator cluster, HttpContext context)
    {
        if (Flag(context, "dry-run") is not { } dry)
        {
            await SayAsync(context, StatusCodes.Status400BadRequest, false, null, "dry-run is true or false").ConfigureAwait(false);
            return;
        }

        if (dry)
        {
            PlannedBalance planned = await cluster.PlanAsync().ConfigureAwait(false);
            await WriteAsync(
                context, StatusCodes.Status200OK, new PlanAnswer(planned.Plan.Moves, planned.Plan.Stuck, planned.Reason),
                ClusterJson.Default.PlanAnswer).ConfigureAwait(false);
            return;
        }

        await SayAsync(context, await cluster.BalanceAsync().ConfigureAwait(false), "Replicas and leaders are being balanced.")
            .ConfigureAwait(false);
    }

    private static async Task RestoreAsync(ClusterRestore restore, HttpContext context)
    {
        if (Flag(context, "dry-run") is not { } dry)
        {
            await SayAsync(context, StatusCodes.Status400BadRequest, false, null, "dry-run is true or false").ConfigureAwait(false);
            return;
        }

        try
        {
            RestorePlan plan = await restore.RestoreAsync(dry).ConfigureAwait(false);
            await WriteAsync(context, StatusCodes.Status200OK, Describe(plan), ClusterJson.Default.RestoreAnswer)
                .ConfigureAwait(false);
        }
        catch (ObjectStoreException refused)
        {
            await SayAsync(context, StatusCodes.Status409Conflict, false, null, refused.Message).ConfigureAwait(false);
        }
    }

    private static RestoreAnswer Describe(RestorePlan plan) => new(plan.ClusterId, [.. plan.Topics.Select(topic =>
    {
        IReadOnlyList<RemoteRange>[] partitions = [.. topic.Partitions.Select(partition => partition.Chosen())];
        long missing = partitions.Sum(ranges => RemoteRanges.CountMissing(ranges));
        long offsets = partitions.Where(ranges => ranges.Count > 0).Sum(ranges => ranges[^1].Next - RemoteRanges.BeginOf(ranges));
        return new RestoredTopicAnswer(
            topic.Topic.Name, partitions.Length, offsets - missing, missing, topic.LatestUpload?.ToUniversalTime());
    })]);

    private static async Task CancelAsync(ClusterOperator cluster, HttpContext context) => await SayAsync(
        context, await cluster.CancelMovesAsync().ConfigureAwait(false), "All moves are cancelled, and no new ones begin.")
        .ConfigureAwait(false);

    private static async Task LevelAsync(ClusterOperator cluster, HttpContext context)
    {
        if (Flag(context, "dry-run") is not { } dry)
        {
            await SayAsync(context, StatusCodes.Status400BadRequest, false, null, "dry-run is true or false").ConfigureAwait(false);
            return;
        }

        string text = context.Request.Query["level"].ToString();
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int level))
        {
            await SayAsync(context, StatusCodes.Status400BadRequest, false, null, $"level={text} is not a level; such as ?level=2")
                .ConfigureAwait(false);
            return;
        }

        ItemResult result = await cluster.RaiseLevelAsync(level, dry).ConfigureAwait(false);
        await SayAsync(context, result, dry ? $"Level {level} would be granted." : $"The cluster is at level {level}.")
            .ConfigureAwait(false);
    }

    /// <summary>A parameter that is true or false. Missing means false; null means that the value is neither.</summary>
    private static bool? Flag(HttpContext context, string name) => context.Request.Query[name].ToString() switch
    {
        "" or "false" => false,
        "true" => true,
        _ => null,
    };

    private static Task NotAllowedAsync(HttpContext context, string methods)
    {
        context.Response.Headers.Allow = methods;
        return SayAsync(context, StatusCodes.Status405MethodNotAllowed, false, null, $"{context.Request.Path} takes {methods}");
    }

    private static Task SayAsync(HttpContext context, ItemResult result, string granted) => result.Error == KafkaError.None
        ? SayAsync(context, StatusCodes.Status200OK, true, null, granted)
        : SayAsync(
            context,
            result.Error == KafkaError.BrokerIdNotRegistered ? StatusCodes.Status404NotFound : StatusCodes.Status409Conflict,
            false,
            result.Error.ToString(),
            result.Message ?? "refused");

    private static Task SayAsync(HttpContext context, int status, bool ok, string? error, string message) =>
        WriteAsync(context, status, new OperationAnswer(ok, error, message), ClusterJson.Default.OperationAnswer);

    private static Task WriteAsync<T>(HttpContext context, int status, T value, JsonTypeInfo<T> type)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.Headers.CacheControl = "no-store";
        return JsonSerializer.SerializeAsync(context.Response.Body, value, type, context.RequestAborted);
    }
}
