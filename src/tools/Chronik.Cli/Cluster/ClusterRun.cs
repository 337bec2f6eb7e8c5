using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>One run of a command of <c>chronik cluster</c>. Each command returns the exit code.</summary>
internal sealed class ClusterRun(ClusterClient client, TextWriter output, TextWriter errors, CancellationToken stop)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProgressNoteDelay = TimeSpan.FromSeconds(5);

    public required string Verb { get; init; }

    public required int? Node { get; init; }

    public required bool IsDry { get; init; }

    public required bool Cancels { get; init; }

    public required bool IsJson { get; init; }

    /// <summary>Whether to follow the operation: to print its progress until it is done.</summary>
    public required bool Waits { get; init; }

    /// <summary>How long to follow the operation; null until it is done.</summary>
    public required TimeSpan? Timeout { get; init; }

    private Following Follow => new(this, client, stop);

    public async Task<int> StatusAsync()
    {
        ClusterStatus status = await client.StatusAsync(stop);
        Task<TriedAddress[]> trying = AdvertisedAddresses.TryAsync(status, stop);
        FailureReport failures = await client.FailuresAsync(stop);
        TriedAddress[] tried = await trying;
        failures = failures.With(AdvertisedAddresses.ProblemsOf(tried));
        JsonNode json = JsonSerializer.SerializeToNode(status, ClusterJson.Default.ClusterStatus)!;
        json["failures"] = JsonSerializer.SerializeToNode(failures, ClusterJson.Default.FailureReport);
        json["addresses"] = JsonSerializer.SerializeToNode(tried, ClusterJson.Default.TriedAddressArray);
        await ShowAsync(json, ClusterJson.Default.JsonNode, _ => ClusterText.Of(status, tried) + ProblemText.Of(failures));

        // Scripts wait for the exit code 0 to know that there is a controller, so other problems do not change it.
        return status.Problem is null ? ExitCodes.Done : throw new CommandException(status.Problem);
    }

    public async Task<int> AddAsync()
    {
        ClusterStatus status = await client.StatusAsync(stop);
        if (status.Problem is not null) throw new CommandException(status.Problem);
        int node = Node ?? status.Nodes.Max(known => known.Id.Value) + 1;
        NodeStatus? joined = status.Nodes.FirstOrDefault(known => known.Id.Value == node);
        string already = $"broker {node} is in the cluster already";
        if (!Waits && joined is not null) throw new CommandException(already);
        string seeds = string.Concat(
            status.Nodes.Where(known => known.Akka is not null && known.IsReachable).Select(known => $" --seed {known.Akka}"));
        if (seeds.Length == 0)
        {
            throw new CommandException(
                "this node has no address for other nodes: first start it with --akka HOST:PORT, where other nodes can reach it");
        }

        string port = seeds[(seeds.LastIndexOf(':') + 1)..]; // Firewalls between the nodes already admit a seed's port.
        string command = $"chronik --node-id {node} --data DIR --kafka HOST:9092 --akka HOST:{port}{seeds}";
        if (joined is { IsReachable: true }) await SayAsync(command, already); // Scripts read the command from the JSON.
        else await SayAsync(command, $"On the new machine, with a folder and addresses of its own:\n\n  {command}\n");
        return await Follow.JoinAsync(node);
    }

    public async Task<int> CanStopAsync()
    {
        string? lastPrinted = null;
        StopAnswer answer = await PollAsync(_ => AskWhetherCanStopAsync(), one => one.Ok || !Waits, ShowChangeAsync);
        await ShowAsync(answer, ClusterJson.Default.StopAnswer, RiskText.Of);
        return answer.Ok ? ExitCodes.Done : ExitCodes.NotDone;

        async Task ShowChangeAsync(StopAnswer refusal)
        {
            string text = RiskText.Of(refusal);
            if (text != lastPrinted) await errors.WriteLineAsync(text);
            lastPrinted = text;
        }
    }

    /// <param name="topic">Null for all.</param>
    public async Task<int> ChangeFactorAsync(string? topic, int factor)
    {
        string path = topic is null ? "/cluster/replicas" : $"/cluster/topics/{Uri.EscapeDataString(topic)}/replicas";
        await SendAndPrintAsync(HttpMethod.Post, $"{path}?count={factor}{(IsDry ? "&dry-run=true" : "")}");
        return IsDry ? ExitCodes.Done : await Follow.FactorAsync(topic, factor);
    }

    /// <summary>Drains or removes a broker, makes it a standby, or cancels that.</summary>
    public async Task<int> DrainBrokerAsync()
    {
        await SendAndPrintAsync(Cancels ? HttpMethod.Delete : HttpMethod.Post, $"/cluster/nodes/{Node}/{Verb}");
        return Cancels ? ExitCodes.Done : await Follow.EmptyAsync(Node!.Value, removes: Verb == "remove");
    }

    /// <summary>Demotes a broker, or cancels that.</summary>
    public async Task<int> DemoteAsync()
    {
        string path = $"/cluster/nodes/{Node}/demote{(IsDry ? "?dry-run=true" : "")}";
        await SendAndPrintAsync(Cancels ? HttpMethod.Delete : HttpMethod.Post, path);
        return Cancels || IsDry ? ExitCodes.Done : await Follow.DemoteAsync(Node!.Value);
    }

    public async Task<int> BalanceAsync()
    {
        if (IsDry && Cancels) await errors.WriteLineAsync("--cancel has no dry run: nothing is cancelled, and this is the plan to balance");
        if (IsDry) await ShowAsync(await client.PlanAsync(stop), ClusterJson.Default.PlanAnswer, ClusterText.Of);
        else if (Cancels) await SendAndPrintAsync(HttpMethod.Delete, "/cluster/moves");
        else await SendAndPrintAsync(HttpMethod.Post, "/cluster/balance");
        return IsDry || Cancels ? ExitCodes.Done : await Follow.BalanceAsync();
    }

    /// <param name="from">For a trial restore: the store to read, whose cluster may still run. Otherwise null.</param>
    public async Task<int> RestoreAsync(bool isForced, string? choice, string? from)
    {
        string watching = !IsDry && !isForced && from is null ? ", and watching whether its cluster still runs" : "";
        RestoreAnswer answer = await AwaitStoreAsync(client.RestoreAsync(IsDry, isForced, choice, from, stop), watching);
        await ShowAsync(answer, ClusterJson.Default.RestoreAnswer, one => BackupText.OfCluster(one, isLatest: choice == "latest"));
        return IsDry || answer.Topics.Count == 0 ? ExitCodes.Done : await Follow.RestoreAsync();
    }

    public async Task<int> RestoreTopicAsync(string topic, IEnumerable<(string Name, string? Value)> parameters)
    {
        RestoreAnswer answer = await AwaitStoreAsync(client.RestoreTopicAsync(topic, parameters, stop));
        await ShowAsync(answer, ClusterJson.Default.RestoreAnswer, one => BackupText.OfTopic(one, IsDry));
        return IsDry ? ExitCodes.Done : await Follow.RestoreAsync(answer.Topics[0].Name);
    }

    public async Task<List<KeptTopicAnswer>> KeptTopicsAsync(string? topic)
    {
        try
        {
            TimeSpan limit = Timeout ?? System.Threading.Timeout.InfiniteTimeSpan;
            return await AwaitStoreAsync(client.KeptTopicsAsync(topic, stop)).WaitAsync(limit, stop);
        }
        catch (TimeoutException)
        {
            throw new CommandException($"the store was not read within {Timeout?.TotalSeconds} s (--timeout)");
        }
    }

    public async Task<int> BackUpAsync()
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (Timeout is { } timeout) limit.CancelAfter(timeout);
        BackupAnswer last = new();
        string? shown = null;
        try
        {
            BackupAnswer answer = await client.BackUpAsync(ShowProgressAsync, limit.Token);
            if (!answer.Ended) throw new CommandException("the node has stopped before the backup was complete");
            await ShowAsync(answer, ClusterJson.Default.BackupAnswer, BackupText.Of);
            return answer.Fault is null ? ExitCodes.Done : ExitCodes.Refused;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            string fault = $"the backup is not complete after {Timeout?.TotalSeconds} s (--timeout); the brokers continue to copy";
            if (IsJson) await ShowAsync(last with { Fault = fault }, ClusterJson.Default.BackupAnswer, BackupText.Of);
            throw new CommandException(fault, ExitCodes.NotDone);
        }

        Task ShowProgressAsync(BackupAnswer line)
        {
            last = line;
            string text = BackupText.Progress(line);
            if (text == shown) return Task.CompletedTask;
            shown = text;
            return errors.WriteLineAsync(text);
        }
    }

    public async Task<int> VerifyAsync(bool isQuick)
    {
        VerifyAnswer answer = await client.VerifyAsync(isQuick, line => errors.WriteLineAsync(BackupText.Progress(line)), stop);
        if (!answer.Ended) throw new CommandException("the node has stopped before the end of the check");
        await ShowAsync(answer, ClusterJson.Default.VerifyAnswer, BackupText.Of);
        return answer.FaultCount == 0 ? ExitCodes.Done : ExitCodes.Refused;
    }

    /// <summary>Asks once a second, until an answer is final or <see cref="Timeout"/> has passed. Returns the last answer.</summary>
    /// <param name="ask">Gets the time that is left, but at least 1 s; null without a timeout.</param>
    /// <param name="showProgress">Gets each answer but the last.</param>
    public async Task<T> PollAsync<T>(Func<TimeSpan?, Task<T>> ask, Func<T, bool> isFinal, Func<T, Task> showProgress)
    {
        long began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            T answer = await ask(Left() < PollInterval ? PollInterval : Left());
            if (isFinal(answer) || Left() <= TimeSpan.Zero) return answer;
            await showProgress(answer);
            await Task.Delay(PollInterval, stop);
        }

        TimeSpan? Left() => Timeout - TimeProvider.System.GetElapsedTime(began);
    }

    /// <summary>Prints a result as JSON or as text.</summary>
    public async Task ShowAsync<T>(T result, JsonTypeInfo<T> type, Func<T, string> text)
    {
        await output.WriteLineAsync(IsJson ? JsonSerializer.Serialize(result, type) : text(result));
        await output.FlushAsync(CancellationToken.None);
    }

    public Task<ClientPage> ClientsAsync(string? filter, string? order, int limit) => client.ClientsAsync(filter, order, limit, stop);

    private async Task<T> AwaitStoreAsync<T>(Task<T> answer, string more = "")
    {
        await Task.WhenAny(answer, Task.Delay(ProgressNoteDelay, stop));
        if (!answer.IsCompleted) await errors.WriteLineAsync($"reading the store{more} ...");
        return await answer;
    }

    /// <summary>In a rolling restart, the node that is asked may be starting itself. With --wait, that counts as "not yet".</summary>
    private async Task<StopAnswer> AskWhetherCanStopAsync()
    {
        try
        {
            return await client.CanStopAsync(Node!.Value, stop);
        }
        catch (NodeUnavailableException e) when (Waits)
        {
            return new StopAnswer(false, $"node {Node} must not stop without an answer: {e.Message}", []);
        }
    }

    private async Task SendAndPrintAsync(HttpMethod method, string path)
    {
        string message = (await client.AskAsync(method, path, stop)).Message;
        await SayAsync(message, message);
    }

    private Task SayAsync(string json, string text) =>
        ShowAsync(new OperationAnswer(true, null, json), ClusterJson.Default.OperationAnswer, _ => text);
}
