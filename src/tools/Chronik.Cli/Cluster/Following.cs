using System.Globalization;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>One line of output of a followed operation, as JSON.</summary>
/// <param name="Ended">True for the last line.</param>
/// <param name="ExitCode">Null while the operation continues.</param>
internal sealed record FollowLine(bool Ended, int? ExitCode, string Message);

/// <summary>Follows an operation until it is done. Prints its progress and the estimated time once a second.</summary>
/// <remarks>
/// Each poll of the cluster's status becomes a <c>Step</c>: a line to print, with an exit code if the command ends there.
/// </remarks>
internal sealed class Following(ClusterRun run, ClusterClient client, CancellationToken stop)
{
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(30); // How long the node may fail to answer.

    /// <summary>Follows until a broker has no replicas and leads no partition, or is removed.</summary>
    public Task<int> EmptyAsync(int node, bool removes)
    {
        int? all = null; // The number of the broker's replicas at the first poll.
        bool wasEmpty = false;
        return FollowAsync(StepOf, WhenUnanswered);

        Step StepOf(ClusterStatus status)
        {
            if (status.Nodes.FirstOrDefault(known => known.Id.Value == node) is not { } broker)
            {
                return new(ExitCodes.Done, removes ? $"broker {node} is removed" : $"broker {node} is no longer in the cluster");
            }

            all ??= broker.Replicas;
            if (!broker.IsDraining || (removes && !broker.IsLeaving))
            {
                return new(ExitCodes.NotDone, $"it was cancelled: broker {node} is {broker.State}, with {broker.Replicas} replicas");
            }

            wasEmpty = broker is { Replicas: 0, Leaders: 0 };
            if (wasEmpty)
            {
                if (removes) return new(ExitCode: null, $"broker {node} is empty, and is being removed");
                return new(ExitCodes.Done, broker.State == "standby"
                    ? $"broker {node} is a standby: it leads nothing and has no vote; status shows how far its copy is"
                    : $"broker {node} is empty: it has no replicas and leads nothing");
            }

            bool hasOnlyStuckReplicas = broker.Stuck > 0 && broker.Replicas == broker.Stuck;
            if (hasOnlyStuckReplicas && broker.Leaders == 0 && status.Moves.Count == 0)
            {
                return new(
                    ExitCodes.NotDone,
                    $"broker {node} leads nothing, but {broker.Stuck} replicas cannot leave it: their partitions need more other brokers; "
                    + "add one, or use chronik topic replicas. chronik cluster balance --dry-run names their topics");
            }

            List<MoveStatus> moving = status.Moves.Where(move => move.From.Any(from => from.Value == node)).ToList();
            int gone = Math.Max(0, all.Value - broker.Replicas);
            return new(
                null,
                $"broker {node}: {broker.Replicas} replicas and {broker.Leaders} leaders left, {gone} of {all} moved"
                + $"{Progress(moving)}{Estimate(status)}{Reason(status)}");
        }

        // The operator may remove the very broker that answers this command. When it is done, that broker stops, and nothing answers.
        Step? WhenUnanswered(ClusterStatus last) => removes && wasEmpty && last.AnsweredBy.Value == node
            ? new(ExitCodes.Done, $"broker {node} is removed: it was empty, and has stopped")
            : null;
    }

    /// <summary>Follows until a broker leads nothing that another one can lead.</summary>
    public Task<int> DemoteAsync(int node)
    {
        bool wasUndemoted = false; // Behind a load balancer, the first node that answers may not know of the demotion yet.
        return FollowAsync(StepOf);

        Step StepOf(ClusterStatus status)
        {
            if (status.Nodes.FirstOrDefault(known => known.Id.Value == node) is not { } broker)
                return new(ExitCodes.Done, $"broker {node} is no longer in the cluster");
            if (broker is not { IsDemoted: true, Unfit: { } unfit })
            {
                if (wasUndemoted) return new(ExitCodes.NotDone, $"it was cancelled: broker {node} leads {broker.Leaders} partitions");
                wasUndemoted = true;
                return new(ExitCode: null, $"waiting until node {status.AnsweredBy} knows of it");
            }

            if (unfit.Leaving > 0) return new(ExitCode: null, $"broker {node}: {unfit.Leaving} leaders left to move");
            if (unfit.IsControllerLeaving) return new(ExitCode: null, $"broker {node} is still the controller");
            return new(ExitCodes.Done, unfit.Staying == 0 ? $"broker {node} leads nothing" : $"broker {node} {UnfitText.Staying(unfit)}");
        }
    }

    /// <summary>Follows until replicas and leaders are balanced.</summary>
    /// <remarks>A balancer that is off says so again as soon as it has carried out the order.</remarks>
    public Task<int> BalanceAsync() => FollowAsync(status => status is { Balancer: { State: "off", MovesLeft: 0 }, Moves.Count: 0 }
        ? new(ExitCodes.Done, "replicas are balanced; the balancer is off again")
        : BalanceStep(status));

    /// <summary>Follows until a new node has joined and has its share of replicas.</summary>
    public Task<int> JoinAsync(int node) => FollowAsync(status =>
    {
        NodeStatus? broker = status.Nodes.FirstOrDefault(known => known.Id.Value == node);
        if (broker is not { IsLive: true, IsReachable: true })
        {
            return new(ExitCode: null, $"waiting for broker {node}");
        }

        Step step = BalanceStep(status);
        return step with { Text = $"broker {node} has {broker.Replicas} replicas and leads {broker.Leaders}; {step.Text}" };
    });

    /// <summary>Follows until the partitions have their replicas, and these are in sync.</summary>
    /// <param name="topic">Null for all.</param>
    public Task<int> FactorAsync(string? topic, int factor)
    {
        return FollowAsync(StepOf, topic: topic);

        Step StepOf(ClusterStatus status)
        {
            PartitionCounts count = status.Partitions;
            if (count is { UnderReplicated: 0, Moving: 0 })
                return new(ExitCodes.Done, $"each partition of {topic ?? "all topics"} has {factor} replica(s)");
            if (status is { Balancer.State: "stopped", Moves.Count: 0 })
                return new(ExitCodes.NotDone, $"no replicas are added: {status.Balancer.Reason}");
            // A partition may count as both under-replicated and moving.
            int left = Math.Min(count.All, count.UnderReplicated + count.Moving);
            return new(ExitCode: null, $"{left} partitions left{Progress(status.Moves)}{Estimate(status)}{Reason(status)}");
        }
    }

    /// <summary>Follows until every restored partition has a leader.</summary>
    public Task<int> RestoreAsync() => FollowAsync(status =>
    {
        int all = status.Partitions.All;
        int leaderless = status.Partitions.Leaderless;
        return leaderless == 0
            ? new(ExitCodes.Done, "all partitions are restored and serve clients")
            : Restoring($"{all - leaderless} of {all} partitions are restored", status.Restores ?? [], leaderless);
    });

    /// <summary>Follows until every partition of one topic has a leader.</summary>
    public Task<int> RestoreAsync(string topic)
    {
        bool wasMissing = false; // Behind a load balancer, the first node that answers may not know the new topic yet.
        return FollowAsync(StepOf, topic: topic);

        Step StepOf(ClusterStatus status)
        {
            bool isGone = wasMissing && status.Partitions.All == 0; // Missing in two polls in a row.
            wasMissing = status.Partitions.All == 0;
            if (isGone) return new(ExitCodes.NotDone, $"it was cancelled: {topic} is deleted");
            List<RestoreStatus> restores = [.. status.Restores?.Where(one => one.Topic == topic) ?? []];
            return wasMissing || restores.Count > 0 || status.Partitions.Leaderless > 0
                ? Restoring($"restoring {topic}", restores, status.Partitions.Leaderless)
                : new(ExitCodes.Done, $"{topic} is restored and serves clients");
        }
    }

    private static Step Restoring(string text, IReadOnlyList<RestoreStatus> restores, int waiting) =>
        new(ExitCode: null, text + BackupText.Left(restores, waiting), IsPrintedOnce: restores.Any(restore => restore.Problem is not null));

    private static Step BalanceStep(ClusterStatus status)
    {
        if (status.Balancer is not { } balancer)
        {
            return new(ExitCode: null, "there is no controller at the moment");
        }

        return balancer.State switch
        {
            "balanced" => new(ExitCodes.Done, "replicas and leaders are balanced"),
            "off" when status.Moves.Count == 0 =>
                new(ExitCodes.NotDone, $"nothing is moved: {balancer.Reason}; chronik cluster balance moves the rest"),
            "stopped" when status.Moves.Count == 0 => new(ExitCodes.NotDone, $"nothing is moved: {balancer.Reason}"),
            var state => new(
                null, $"{state}: {balancer.MovesLeft} partitions left{Progress(status.Moves)}{Estimate(status)}{Reason(status)}"),
        };
    }

    private static string Progress(IReadOnlyList<MoveStatus> moves)
    {
        if (moves.Count == 0)
        {
            return string.Empty;
        }

        IEnumerable<string> named = moves.Take(3).Select(move => move.Fraction is { } part
            ? string.Create(CultureInfo.InvariantCulture, $"{move.Topic}-{move.Partition} {part:P0}")
            : $"{move.Topic}-{move.Partition}");
        return $", {moves.Count} under way ({string.Join(", ", named)}{(moves.Count > 3 ? ", ..." : string.Empty)})";
    }

    private static string Estimate(ClusterStatus status) => ClusterText.FormatTimeLeft(status.Balancer?.SecondsLeft);

    private static string Reason(ClusterStatus status) =>
        status.Balancer is { State: "paused" or "waiting" or "stopped", Reason: { } reason } ? $"; {reason}" : string.Empty;

    /// <param name="whenUnanswered">Gets the last status when the node does not answer. Returns null to keep polling.</param>
    private async Task<int> FollowAsync(
        Func<ClusterStatus, Step> step, Func<ClusterStatus, Step?>? whenUnanswered = null, string? topic = null)
    {
        if (!run.Waits) return ExitCodes.Done;
        long lastAnswerAt = TimeProvider.System.GetTimestamp();
        ClusterStatus? last = null;
        Step? previous = null;
        try
        {
            Step final = await run.PollAsync(AskAsync, one => one.ExitCode is not null, ShowAsync);
            await ShowAsync(final);
            if (final.ExitCode is { } code) return code;
            await PrintAsync(new(ExitCodes.NotDone, $"not done in {run.Timeout?.TotalSeconds} s; {ContinuationHint}"));
            return ExitCodes.NotDone;
        }
        catch (OperationCanceledException)
        {
            await PrintAsync(new(ExitCodes.Interrupted, ContinuationHint));
            return ExitCodes.Interrupted;
        }

        async Task<Step> AskAsync(TimeSpan? left)
        {
            try
            {
                ClusterStatus status = await client.StatusAsync(stop, left, topic);
                lastAnswerAt = TimeProvider.System.GetTimestamp();
                // A starting node's status lacks brokers and partitions, which would look like finished work.
                if (status.IsStarting) throw new NodeUnavailableException(status.Problem ?? "the node is starting");
                last = status;
                return step(status);
            }
            catch (NodeUnavailableException e) when (TimeProvider.System.GetElapsedTime(lastAnswerAt) < SilenceTimeout)
            {
                Step? conclusion = last is null ? null : whenUnanswered?.Invoke(last);
                return conclusion ?? new(ExitCode: null, e.Message);
            }
        }

        async Task ShowAsync(Step current)
        {
            if (!current.IsPrintedOnce || current != previous) await PrintAsync(current);
            previous = current;
        }
    }

    private string ContinuationHint => run.Verb switch
    {
        "add" => "the node can still join",
        BackupCommands.TopicRestore => "it continues; chronik cluster status shows it, and deleting the new topic cancels it",
        ReplicasCommand.Verb => "it continues; the same command follows it again",
        "restore" => "it continues; chronik cluster restore follows it again",
        var verb => $"it continues; chronik cluster {verb}{(run.Node is { } node ? $" {node}" : string.Empty)} --cancel cancels it",
    };

    private Task PrintAsync(Step step) => run.ShowAsync(
        new FollowLine(step.ExitCode is not null, step.ExitCode, step.Text), Json.Default.FollowLine, line => line.Message);

    /// <param name="ExitCode">Null while the operation continues.</param>
    /// <param name="IsPrintedOnce">True if the line is not printed again while it stays the same.</param>
    private sealed record Step(int? ExitCode, string Text, bool IsPrintedOnce = false);
}
