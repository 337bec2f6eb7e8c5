using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Admin;
using Chronik.Broker;
using Chronik.Broker.Backup;
using Chronik.Broker.Controller;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.WebConsole;

/// <summary>
/// The routes below /cluster: the cluster's status, and the commands of operators. Every node serves them, and forwards changes to the
/// controller.
/// </summary>
/// <remarks>
/// 200 accepted, 400 malformed, 403 sent by a page of another site or under an unknown host name, 404 no such broker or topic, 405, 409
/// refused with the reason, 503 no controller. Without chronik.kafka.acls, every client that reaches the port may send commands. Browsers
/// are protected from pages of other sites that try to send commands through them.
/// </remarks>
/// <param name="node">Returns null while the node is starting.</param>
internal sealed class ClusterRoutes(Func<ChronikNode?> node, HttpCommandLog commands) : RouteFamily
{
    private const string Prefix = "/cluster";
    private const string UseAgain = "Use the broker again";

    private static readonly RouteAccess Operators = new(HttpAudience.Operators, CrossSiteCheck.Commands);
    private static readonly RouteInput OnlyDryRun = new() { Flags = [InputCheck.DryRun] };
    private static readonly RouteInput OnlyCount = new() { Parameters = ["count"] };

    public override IEnumerable<HttpRoute> Routes =>
    [
        Route("GET", "/cluster/status", StatusAsync, new() { Parameters = ["topic"] })
            .Does("Nodes, unhealthy partitions, topics at risk, moves and the metadata's voters. `topic` limits the partitions"),
        Route("GET", "/cluster/nodes/{node}/can-stop", context => WithBrokerAsync(context, CanStopAsync))
            .Does("200 if the broker may stop, or 409 with the reasons"),
        BrokerChange("POST", "/cluster/nodes/{node}/demote", DemoteAsync, OnlyDryRun).Does("Let other brokers lead, and move no data"),
        BrokerChange("DELETE", "/cluster/nodes/{node}/demote", DemoteAsync, OnlyDryRun).Does("Let the broker lead again"),
        BrokerChange("POST", "/cluster/nodes/{node}/drain", DrainAsync).Does("Move all replicas off the broker"),
        BrokerChange("POST", "/cluster/nodes/{node}/remove", RemoveAsync).Does("Drain the broker, and remove it"),
        BrokerChange("POST", "/cluster/nodes/{node}/standby", MakeStandbyAsync).Does("Make the broker a standby"),
        BrokerChange("DELETE", "/cluster/nodes/{node}/drain", UseAgainAsync).Does(UseAgain),
        BrokerChange("DELETE", "/cluster/nodes/{node}/remove", UseAgainAsync).Does(UseAgain),
        BrokerChange("DELETE", "/cluster/nodes/{node}/standby", UseAgainAsync).Does(UseAgain),
        WithDryRun("/cluster/balance", BalanceAsync, RouteInput.None).Does("Spread replicas and leaders evenly"),
        WithDryRun("/cluster/replicas", ChangeFactorAsync, OnlyCount).Does("Change the replication factor of all topics"),
        WithDryRun("/cluster/topics/{topic}/replicas", ChangeFactorAsync, OnlyCount).Does("Change the replication factor of a topic"),
        Route("DELETE", "/cluster/moves", CancelMovesAsync).Does("Cancel all moves, and pause the balancer"),
        WithDryRun("/cluster/level", RaiseLevelAsync, new() { Parameters = ["level"] }).Does("Raise the level, for good"),
        WithDryRun("/cluster/restore", RestoreAsync, new() { Flags = ["force", "exact", "point", "latest"] })
            .Does("Restore a lost cluster into this one. `exact`, `point` and `latest` exclude each other"),
        WithDryRun("/cluster/restore/trial", RestoreTrialAsync, new() { Parameters = ["from"], Flags = ["exact", "point", "latest"] })
            .Does("Restore from the store of another cluster, and only read that store"),
        Route("POST", "/cluster/backup", BackUpAsync)
            .Does("Copy now. Answers with a line of JSON each second. The last has `ended`, and `fault` is null if the backup is complete"),
        Route("POST", "/cluster/backup/verify", VerifyAsync, new() { Flags = ["quick"] })
            .Does("Check the store. Answers with a line of JSON each second. The last has `faultCount`"),
        Route("GET", "/cluster/backup/topics", ListBackedUpTopicsAsync).Does("The topics that the store can bring back"),
        Route("GET", "/cluster/backup/topics/{topic}", ListBackedUpTopicsAsync).Does("Those with this name"),
        WithDryRun("/cluster/backup/topics/{topic}/restore", RestoreTopicAsync, TopicRestoreQuery.Input)
            .Does("Restore a topic under the name in `as`. `until` is in milliseconds since 1970"),
    ];

    public override RouteAccess AccessWithoutRoute => Operators;

    // AfterChecksAsync serves no route before the node has started.
    private ChronikNode Node => node()!;

    public override bool Owns(PathString path) => path.StartsWithSegments(Prefix, StringComparison.Ordinal);

    /// <summary>Doubled slashes and a slash at the end do not count here.</summary>
    public override string Normalize(string path) => "/" + string.Join('/', path.Split('/', StringSplitOptions.RemoveEmptyEntries));

    public override async Task AroundChecksAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context).ConfigureAwait(false);
        }
        finally
        {
            commands.AuditIfCommand(context);
        }
    }

    public override async Task AfterChecksAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            Task answer = node() is null ? RefuseAsync(context, HttpRefusal.Starting) : next(context);
            await answer.ConfigureAwait(false);
        }
        catch (ObjectStoreException refused) when (!context.Response.HasStarted)
        {
            await FailAsync(context, StatusCodes.Status409Conflict, HiddenFrom(context).Mask(refused.Message)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or MetadataAppendException or Akka.Actor.AskTimeoutException)
        {
            await FailAsync(context, StatusCodes.Status503ServiceUnavailable, e.Message, KafkaError.NotController).ConfigureAwait(false);
        }
    }

    public override Task RefuseAsync(HttpContext context, HttpRefusal refusal) => FailAsync(context, refusal.Status, refusal.Reason);

    public override Task NotFoundAsync(HttpContext context) => FailAsync(
        context, StatusCodes.Status404NotFound,
        "There are /cluster/status, /cluster/nodes/N/can-stop, /cluster/nodes/N/demote, /cluster/nodes/N/drain, /cluster/nodes/N/remove, "
        + "/cluster/nodes/N/standby, /cluster/balance, /cluster/replicas, /cluster/topics/NAME/replicas, /cluster/moves, /cluster/level, "
        + "/cluster/restore, /cluster/restore/trial, /cluster/backup, /cluster/backup/verify, /cluster/backup/topics and "
        + "/cluster/backup/topics/NAME/restore.");

    private static Task WithBrokerAsync(HttpContext context, Func<HttpContext, NodeId, Task> command)
    {
        string text = (string)context.Request.RouteValues["node"]!;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            ? command(context, new NodeId(id))
            : FailAsync(context, StatusCodes.Status400BadRequest, $"{text} is not the id of a broker");
    }

    private static HttpRoute Route(string method, string pattern, RequestDelegate serve, RouteInput? input = null) =>
        new(method, pattern, Operators, serve) { Input = input ?? RouteInput.None };

    private static HttpRoute BrokerChange(
        string method, string pattern, Func<HttpContext, NodeId, Task> command, RouteInput? input = null) =>
        Route(method, pattern, context => WithBrokerAsync(context, command), input);

    /// <summary>A POST whose command learns whether it is a dry run.</summary>
    private static HttpRoute WithDryRun(string pattern, Func<HttpContext, bool, Task> command, RouteInput input) => Route(
        "POST", pattern, context => command(context, context.IsFlagSet(InputCheck.DryRun)),
        input with { Flags = [.. input.Flags, InputCheck.DryRun] });

    /// <param name="granted">The message if the command succeeds. A note of the controller follows it.</param>
    private static async Task AnswerAsync(HttpContext context, Task<ItemResult> command, string granted)
    {
        ItemResult result = await command.ConfigureAwait(false);
        if (result.Error == KafkaError.None)
        {
            OperationAnswer done = new(true, null, $"{granted} {result.Message}".Trim());
            await WriteAsync(context, StatusCodes.Status200OK, done, ClusterJson.Default.OperationAnswer).ConfigureAwait(false);
            return;
        }

        bool isUnknown = result.Error is KafkaError.BrokerIdNotRegistered or KafkaError.UnknownTopicOrPartition;
        int status = isUnknown ? StatusCodes.Status404NotFound : StatusCodes.Status409Conflict;
        await FailAsync(context, status, result.Message ?? "refused", result.Error).ConfigureAwait(false);
    }

    private static Task FailAsync(HttpContext context, int status, string message, KafkaError? error = null) =>
        WriteAsync(context, status, new OperationAnswer(false, error?.ToString(), message), ClusterJson.Default.OperationAnswer);

    private static Task WriteAsync<T>(HttpContext context, int status, T value, JsonTypeInfo<T> type)
    {
        BeginAnswer(context, status);
        return JsonSerializer.SerializeAsync(context.Response.Body, value, type, context.RequestAborted);
    }

    private static void BeginAnswer(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.Headers.CacheControl = "no-store";
    }

    private HiddenTopics HiddenFrom(HttpContext context) => HiddenTopics.From(HttpCaller.Of(context), Node.Metadata);

    /// <summary>Not for an answer that repeats the request: its mask would tell the caller whether a guessed topic exists.</summary>
    private Task ReportAsync<T>(HttpContext context, int status, T report, JsonTypeInfo<T> type)
    {
        BeginAnswer(context, status);
        return context.Response.Body.WriteAsync(HiddenFrom(context).ToJson(report, type), context.RequestAborted).AsTask();
    }

    /// <summary>Answers 403 if the request names a topic that its caller may not describe, whether or not that exists.</summary>
    private async Task<bool> RefusesTopicAsync(HttpContext context, string? topic)
    {
        if (topic is null || !HiddenFrom(context).Contains(topic)) return false;
        string refusal = $"{HttpCaller.Of(context).Client.Principal} needs the permission Describe on this topic";
        await FailAsync(context, StatusCodes.Status403Forbidden, refusal, KafkaError.TopicAuthorizationFailed).ConfigureAwait(false);
        return true;
    }

    private async Task StatusAsync(HttpContext context)
    {
        string? topic = context.Request.Query["topic"];
        if (await RefusesTopicAsync(context, topic).ConfigureAwait(false)) return;
        ClusterStatus status = await Node.Operator.DescribeAsync(topic).ConfigureAwait(false);
        await ReportAsync(context, StatusCodes.Status200OK, status, ClusterJson.Default.ClusterStatus).ConfigureAwait(false);
    }

    private async Task CanStopAsync(HttpContext context, NodeId id)
    {
        if (await Node.StopCheck.RunAsync(id).ConfigureAwait(false) is not { } answer)
        {
            string unknown = $"No broker has the id {id}.";
            await FailAsync(context, StatusCodes.Status404NotFound, unknown, KafkaError.BrokerIdNotRegistered).ConfigureAwait(false);
            return;
        }

        int status = answer.Ok ? StatusCodes.Status200OK : StatusCodes.Status409Conflict;
        await ReportAsync(context, status, answer, ClusterJson.Default.StopAnswer).ConfigureAwait(false);
    }

    /// <summary>Changes the replication factor of one topic, or of all topics if the route names none.</summary>
    private Task ChangeFactorAsync(HttpContext context, bool isDry)
    {
        string text = context.Request.Query["count"].ToString();
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count))
            return FailAsync(context, StatusCodes.Status400BadRequest, $"count={text} is not a number of replicas; such as ?count=3");
        ChangeReplicationFactor change = new(context.Request.RouteValues["topic"] as string, count, isDry);
        return AnswerAsync(context, Node.Operator.ChangeFactorAsync(change), granted: "");
    }

    /// <summary>POST demotes a broker, and DELETE ends that.</summary>
    private Task DemoteAsync(HttpContext context, NodeId id)
    {
        bool demotes = HttpMethods.IsPost(context.Request.Method);
        bool isDry = context.IsFlagSet(InputCheck.DryRun);
        string granted = (demotes, isDry) switch
        {
            (true, false) => $"Broker {id.Value} is demoted.",
            (true, true) => $"Broker {id.Value} would be demoted.",
            (false, false) => $"Broker {id.Value} may lead again.",
            (false, true) => $"Broker {id.Value} would be allowed to lead again.",
        };
        if (!demotes && Node.Metadata.Brokers.GetValueOrDefault(id) is { IsDraining: true })
            granted += " While it is drained, it still leads nothing.";
        return AnswerAsync(context, Node.Operator.DemoteAsync(new DemoteBroker(id, demotes, isDry)), granted);
    }

    private Task DrainAsync(HttpContext context, NodeId id) =>
        AnswerAsync(context, Node.Operator.DrainAsync(id, drains: true), $"Broker {id.Value} is being drained.");

    private Task RemoveAsync(HttpContext context, NodeId id) => AnswerAsync(
        context, Node.Operator.DrainAsync(id, drains: true, thenRemove: true),
        $"Broker {id.Value} is being drained, and will be removed when it is empty.");

    private Task MakeStandbyAsync(HttpContext context, NodeId id) => AnswerAsync(
        context, Node.Operator.DrainAsync(id, drains: true, asStandby: true),
        $"Broker {id.Value} is being drained, and copies every partition as a standby.");

    private Task UseAgainAsync(HttpContext context, NodeId id)
    {
        string demotion = Node.Metadata.Brokers.GetValueOrDefault(id) is { IsDemoted: true } ? " It stays demoted." : "";
        return AnswerAsync(context, Node.Operator.DrainAsync(id, drains: false), $"Broker {id.Value} is in normal use.{demotion}");
    }

    /// <summary>Balances replicas and leaders. A dry run lists the moves.</summary>
    private async Task BalanceAsync(HttpContext context, bool isDry)
    {
        if (!isDry)
        {
            await AnswerAsync(context, Node.Operator.BalanceAsync(), "Replicas and leaders are being balanced.").ConfigureAwait(false);
            return;
        }

        PlannedBalance planned = await Node.Operator.PlanAsync().ConfigureAwait(false);
        PlanAnswer plan = new(planned.Plan.Moves, planned.Plan.Stuck, planned.Reason);
        await WriteAsync(context, StatusCodes.Status200OK, plan, ClusterJson.Default.PlanAnswer).ConfigureAwait(false);
    }

    private Task CancelMovesAsync(HttpContext context) =>
        AnswerAsync(context, Node.Operator.CancelMovesAsync(), "All moves are cancelled, and no new ones begin.");

    private Task RaiseLevelAsync(HttpContext context, bool isDry)
    {
        string text = context.Request.Query["level"].ToString();
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int level))
            return FailAsync(context, StatusCodes.Status400BadRequest, $"level={text} is not a level; such as ?level=2");
        string granted = isDry ? $"Level {level} would be granted." : $"The cluster is at level {level}.";
        return AnswerAsync(context, Node.Operator.RaiseLevelAsync(level, isDry), granted);
    }

    /// <summary>Restores the topics of another cluster from the object store. A dry run lists them.</summary>
    private Task RestoreAsync(HttpContext context, bool isDry) =>
        AnswerRestoreAsync(context, new RestoreRequest(isDry, context.IsFlagSet("force")));

    /// <summary>Restores the topics of another cluster as a trial, which only reads the object store.</summary>
    private Task RestoreTrialAsync(HttpContext context, bool isDry) => context.Request.Query["from"] is [{ Length: > 0 } store]
        ? AnswerRestoreAsync(context, new RestoreRequest(isDry, From: store))
        : FailAsync(context, StatusCodes.Status400BadRequest, "from names one store, as chronik.remote.store does");

    private async Task AnswerRestoreAsync(HttpContext context, RestoreRequest request)
    {
        if (((string[])["exact", "point", "latest"]).Count(context.IsFlagSet) > 1)
        {
            const string Refusal = "a restore takes only one of exact, point and latest";
            await FailAsync(context, StatusCodes.Status400BadRequest, Refusal).ConfigureAwait(false);
            return;
        }

        if (context.IsFlagSet("latest")) request = request with { Target = RestoreTarget.Latest };
        if (context.IsFlagSet("point")) request = request with { Target = RestoreTarget.Point };
        if (context.IsFlagSet("exact")) request = request with { Target = RestoreTarget.Exact };
        RestoreAnswer answer = (await Node.Restore.RestoreAsync(request).ConfigureAwait(false)).ToAnswer();
        await WriteAsync(context, StatusCodes.Status200OK, answer, ClusterJson.Default.RestoreAnswer).ConfigureAwait(false);
    }

    private Task BackUpAsync(HttpContext context) =>
        WriteLinesAsync(context, Node.Backup.BackUp(context.RequestAborted), ClusterJson.Default.BackupAnswer);

    private Task VerifyAsync(HttpContext context) => WriteLinesAsync(
        context, Node.Backup.Verify(readsRecords: !context.IsFlagSet("quick"), context.RequestAborted), ClusterJson.Default.VerifyAnswer);

    /// <summary>The work can take hours, so the answer has a line of JSON for each second. The last one is the result.</summary>
    private static async Task WriteLinesAsync<T>(HttpContext context, (Task<T> Result, Func<T> Progress) work, JsonTypeInfo<T> type)
    {
        context.Response.ContentType = "application/x-ndjson";
        while (await Task.WhenAny(work.Result, Task.Delay(TimeSpan.FromSeconds(1))).ConfigureAwait(false) != work.Result)
            await WriteLineAsync(work.Progress()).ConfigureAwait(false);
        if (context.Response.HasStarted && work.Result.Exception?.InnerException is { } cause)
        {
            // The status is sent already. The exception then breaks the answer off, so that no client takes this line for a result.
            OperationAnswer failed = new(false, nameof(KafkaError.UnknownServerError), HttpRefusal.Failed(cause).Reason);
            string line = JsonSerializer.Serialize(failed, ClusterJson.Default.OperationAnswer);
            await context.Response.WriteAsync(line + "\n", context.RequestAborted).ConfigureAwait(false);
        }

        await WriteLineAsync(await work.Result.ConfigureAwait(false)).ConfigureAwait(false);

        Task WriteLineAsync(T line) => context.Response.WriteAsync(JsonSerializer.Serialize(line, type) + "\n", context.RequestAborted);
    }

    private async Task ListBackedUpTopicsAsync(HttpContext context)
    {
        string? name = context.Request.RouteValues["topic"] as string;
        if (await RefusesTopicAsync(context, name).ConfigureAwait(false)) return;
        List<KeptTopicAnswer> topics = await Node.Backup.ListAsync(name, context.RequestAborted).ConfigureAwait(false);
        HiddenTopics hidden = HiddenFrom(context);
        topics = topics.FindAll(topic => !hidden.Contains(topic.Name));
        await WriteAsync(context, StatusCodes.Status200OK, topics, ClusterJson.Default.ListKeptTopicAnswer).ConfigureAwait(false);
    }

    private async Task RestoreTopicAsync(HttpContext context, bool isDry)
    {
        TopicRestoreRequest request;
        try
        {
            request = TopicRestoreQuery.Read((string)context.Request.RouteValues["topic"]!, context.Request.Query) with { IsDry = isDry };
        }
        catch (FormatException wrong)
        {
            await FailAsync(context, StatusCodes.Status400BadRequest, wrong.Message).ConfigureAwait(false);
            return;
        }

        RestoreAnswer answer = await Node.Backup.RestoreAsync(request, context.RequestAborted).ConfigureAwait(false);
        await WriteAsync(context, StatusCodes.Status200OK, answer, ClusterJson.Default.RestoreAnswer).ConfigureAwait(false);
    }
}
