using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>A node cannot serve a request now, for example because it is starting.</summary>
internal class NodeUnavailableException(string message) : CommandException(message);

/// <summary>A node does not answer.</summary>
internal sealed class NodeSilentException(string message) : NodeUnavailableException(message);

/// <summary>A node has failed while it served a request.</summary>
internal sealed class NodeFailedException(string message) : CommandException(message);

/// <summary>Sends requests to a node's /cluster endpoints.</summary>
internal sealed class ClusterClient : IDisposable
{
    private const string RouteList = "There are /cluster/"; // The first words of a node's answer to an unknown path.
    private const string ApiRouteList = "/api/v1/openapi.json lists"; // The same below /api.

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15); // A node answers after 10 s if there is no controller.
    private static readonly TimeSpan RestoreTimeout = TimeSpan.FromMinutes(5); // The node first lists the whole object store.

    private readonly HttpClient _http;

    /// <param name="address">HOST:PORT, or a URL.</param>
    /// <param name="security">The login and TLS; null for neither.</param>
    /// <exception cref="CommandException">The address is wrong, or not safe for the password.</exception>
    public ClusterClient(string address, ClientSecurity? security)
    {
        _http = HttpClients.Open("--http", address, security);
        Address = _http.BaseAddress!.OriginalString;
    }

    public string Address { get; }

    /// <summary>The value of --timeout; null without one. It shortens the usual time limit of a request.</summary>
    public TimeSpan? Timeout { get; set; }

    public Action<string>? Warn { get; set; }

    public void Dispose() => _http.Dispose();

    /// <param name="left">The caller's remaining time. It is the time limit if it is shorter than the usual one.</param>
    /// <param name="topic">The only topic whose partitions are counted; null for all.</param>
    public Task<ClusterStatus> StatusAsync(CancellationToken stop, TimeSpan? left = null, string? topic = null) => SendAsync(
        HttpMethod.Get, topic is null ? "/cluster/status" : $"/cluster/status?topic={Uri.EscapeDataString(topic)}",
        ClusterJson.Default.ClusterStatus, stop, left < RequestTimeout ? left : null);

    /// <summary>An incomplete report if the node refuses or fails.</summary>
    public async Task<FailureReport> FailuresAsync(CancellationToken stop)
    {
        try
        {
            return await SendAsync(HttpMethod.Get, "/api/v1/failures", ClusterJson.Default.FailureReport, stop);
        }
        catch (CommandException e)
        {
            if (e is NodeFailedException) Warn?.Invoke(e.Message);
            return new FailureReport([], [], More: 0, IsIncomplete: true);
        }
    }

    public Task<ClientPage> ClientsAsync(string? filter, string? order, int limit, CancellationToken stop) => SendAsync(
        HttpMethod.Get, $"/api/v1/clients?limit={limit}&order={order}&filter={Uri.EscapeDataString(filter ?? "")}",
        ClusterJson.Default.ClientPage, stop);

    public Task<StopAnswer> CanStopAsync(int node, CancellationToken stop) => SendAsync(
        HttpMethod.Get, $"/cluster/nodes/{node}/can-stop", ClusterJson.Default.StopAnswer, stop, takesConflict: true);

    public Task<PlanAnswer> PlanAsync(CancellationToken stop) =>
        SendAsync(HttpMethod.Post, "/cluster/balance?dry-run=true", ClusterJson.Default.PlanAnswer, stop);

    /// <param name="from">For a trial restore: the store to read, whose cluster may still run. Otherwise null.</param>
    /// <param name="choice">"exact", "point" or "latest"; null without a choice.</param>
    public Task<RestoreAnswer> RestoreAsync(bool isDry, bool isForced, string? choice, string? from, CancellationToken stop)
    {
        List<string> query = [];
        if (from is not null) query.Add($"from={Uri.EscapeDataString(from)}");
        if (isDry) query.Add("dry-run=true");
        if (choice is not null) query.Add($"{choice}=true");
        if (isForced) query.Add("force=true");
        string path = $"/cluster/restore{(from is null ? "" : "/trial")}?{string.Join('&', query)}".TrimEnd('?');
        return SendAsync(HttpMethod.Post, path, ClusterJson.Default.RestoreAnswer, stop, RestoreTimeout);
    }

    /// <param name="progress">Gets each line before the result.</param>
    public Task<BackupAnswer> BackUpAsync(Func<BackupAnswer, Task> progress, CancellationToken stop) => SendAsync(
        HttpMethod.Post, "/cluster/backup", ClusterJson.Default.BackupAnswer, stop, RequestTimeout,
        eachLine: line => line.Ended ? Task.CompletedTask : progress(line));

    /// <param name="progress">Gets each line before the result.</param>
    public async Task<VerifyAnswer> VerifyAsync(bool isQuick, Func<VerifyAnswer, Task> progress, CancellationToken stop)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (Timeout is { } timeout) limit.CancelAfter(timeout);
        try
        {
            return await SendAsync(
                HttpMethod.Post, $"/cluster/backup/verify{(isQuick ? "?quick=true" : "")}", ClusterJson.Default.VerifyAnswer, limit.Token,
                RequestTimeout, eachLine: line => line.Ended ? Task.CompletedTask : progress(line));
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new CommandException($"the check has not ended within {Timeout?.TotalSeconds} s (--timeout)", ExitCodes.NotDone);
        }
    }

    /// <summary>The living and deleted topics that the object store keeps.</summary>
    /// <param name="topic">Null for all.</param>
    public Task<List<KeptTopicAnswer>> KeptTopicsAsync(string? topic, CancellationToken stop) =>
        SendAsync(HttpMethod.Get, KeptPath(topic ?? ""), ClusterJson.Default.ListKeptTopicAnswer, stop, RestoreTimeout);

    /// <param name="parameters">Those without a value are left out.</param>
    public Task<RestoreAnswer> RestoreTopicAsync(string topic, IEnumerable<(string Name, string? Value)> parameters, CancellationToken stop)
    {
        IEnumerable<string> query =
            parameters.Where(one => one.Value is not null).Select(one => $"{one.Name}={Uri.EscapeDataString(one.Value!)}");
        string path = $"{KeptPath(topic)}/restore?{string.Join('&', query)}";
        return SendAsync(HttpMethod.Post, path, ClusterJson.Default.RestoreAnswer, stop, RestoreTimeout);
    }

    public Task<OperationAnswer> AskAsync(HttpMethod method, string path, CancellationToken stop) =>
        SendAsync(method, path, ClusterJson.Default.OperationAnswer, stop);

    private static string KeptPath(string topic) => $"/cluster/backup/topics/{Uri.EscapeDataString(topic)}";

    /// <summary>Null unless the text is an error of a node.</summary>
    private static string? MessageOf(string body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, ClusterJson.Default.OperationAnswer) is { Ok: false } answer ? answer.Message : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static bool IsAboutUnknownPath(string? message) => message is not null
        && (message.StartsWith(RouteList, StringComparison.Ordinal) || message.StartsWith(ApiRouteList, StringComparison.Ordinal));

    private CommandException FailureOf(HttpStatusCode status, string path, string body)
    {
        string? message = MessageOf(body);
        string text = body.Trim().ReplaceLineEndings(" ");
        // A proxy sends a page of its own, or nothing.
        string other = $"{Address}{path} answers with status {(int)status}"
            + (text.Length > 0 ? $": {text}" : ", and names no cause. Its log may say why.");
        return status switch
        {
            HttpStatusCode.InternalServerError => new NodeFailedException(message is null ? other : $"{Address}{path}: {message}"),
            HttpStatusCode.ServiceUnavailable => new NodeUnavailableException(message ?? other),
            HttpStatusCode.NotFound when IsAboutUnknownPath(message) => new CommandException(
                $"{Address} does not know {path.Split('?')[0]}: it probably runs an older version. Upgrade it first."),
            HttpStatusCode.Unauthorized => new CommandException(
                $"{message ?? other}: `chronik profile create` stores them. Beside --http, name that profile with --profile"),
            _ => new CommandException(message ?? other),
        };
    }

    private string WhyNoTls(Exception cause)
    {
        if (cause is RefusedCertificateException) return cause.Message;
        string reason = cause.Message.ReplaceLineEndings(" ").TrimEnd('.');
        return $"{reason}. If the node's certificate is unknown, name its authority in the file of --command-config. "
            + $"If its chronik.http lacks https://, use --http http://{_http.BaseAddress!.Authority}";
    }

    /// <param name="eachLine">
    /// For an answer of several lines of JSON. The time limit is then for each line, and the last line is returned.
    /// </param>
    /// <param name="takesConflict">True if the status 409 has an answer of the same type.</param>
    private async Task<T> SendAsync<T>(
        HttpMethod method, string path, JsonTypeInfo<T> type, CancellationToken stop, TimeSpan? timeout = null,
        Func<T, Task>? eachLine = null, bool takesConflict = false)
    {
        bool isShortened = timeout is null && Timeout < RequestTimeout;
        TimeSpan timeLimit = isShortened ? Timeout!.Value : timeout ?? RequestTimeout;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeLimit);
        string body;
        bool hasResult;
        HttpStatusCode status;
        try
        {
            using HttpRequestMessage request = new(method, path);
            using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            hasResult = response.IsSuccessStatusCode || (takesConflict && response.StatusCode == HttpStatusCode.Conflict);
            status = response.StatusCode;
            bool hasLines = hasResult && eachLine is not null && response.Content.Headers.ContentType?.MediaType == "application/x-ndjson";
            body = hasLines ? await ReadLinesAsync(response) : await response.Content.ReadAsStringAsync(limit.Token);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            stop.ThrowIfCancellationRequested();
            throw new NodeSilentException($"{Address}: no TLS: {WhyNoTls(e.GetBaseException())}");
        }
        catch (OperationCanceledException) when (isShortened && limit.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            string silence = $"{Address} does not answer within {timeLimit.TotalSeconds} s (--timeout)";
            if (method == HttpMethod.Get) throw new NodeSilentException(silence);
            throw new CommandException($"{silence}; chronik cluster status shows what has begun", ExitCodes.NotDone);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            string reason = e switch
            {
                OperationCanceledException when limit.IsCancellationRequested => $"no answer within {timeLimit.TotalSeconds:0} s",
                OperationCanceledException => $"no connection within {HttpClients.ConnectTimeout.TotalSeconds} s",
                _ => e.GetBaseException().Message.ReplaceLineEndings(" "),
            };
            Uri node = _http.BaseAddress!;
            bool isClosed = e is HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded };
            string advice = isClosed && node.Scheme == Uri.UriSchemeHttp ? $"; if it has TLS, use --http https://{node.Authority}" : "";
            throw new NodeSilentException($"{Address} does not answer: {reason}{advice}");
        }

        return hasResult ? Read(body) : throw FailureOf(status, path, body);

        T Read(string json)
        {
            try
            {
                return JsonSerializer.Deserialize(json, type) ?? throw new JsonException();
            }
            catch (JsonException)
            {
                throw new CommandException($"{Address}{path} is not a node of this version: {json.Trim().ReplaceLineEndings(" ")}");
            }
        }

        async Task<string> ReadLinesAsync(HttpResponseMessage response)
        {
            using StreamReader reader = new(await response.Content.ReadAsStreamAsync(limit.Token));
            string last = "";
            while (await reader.ReadLineAsync(limit.Token) is { } line)
            {
                // The status is already sent, so a node reports a failure in a last line.
                if (MessageOf(line) is not null) throw FailureOf(HttpStatusCode.InternalServerError, path, line);
                await eachLine!(Read(line));
                limit.CancelAfter(timeLimit);
                last = line;
            }

            return last;
        }
    }
}
