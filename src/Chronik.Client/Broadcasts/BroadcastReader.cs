using Chronik.Model;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>Reads all committed records of a topic, without a group.</summary>
internal sealed class BroadcastReader : IWorker
{
    public const string RestartAdvice = "The broadcast's state no longer fits the topic, so the application must start again.";

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    private readonly ClientCluster _cluster;
    private readonly string _topic;
    private readonly bool _fromEnd;
    private readonly BroadcastJobs _jobs;
    private readonly ILogger _log;
    private readonly BroadcastPositions _positions;
    private readonly CatchUp _catchUp;
    private readonly HashSet<int> _unavailable = [];
    private volatile string? _whyUnread;
    private volatile string? _whyBehind = "it has not found the ends of the partitions yet"; // Null once it has caught up.
    private Deadline _nextProgress = Deadline.In(ProgressInterval);

    public BroadcastReader(ClientCluster cluster, string topic, bool fromEnd, BroadcastJobs jobs, ILogger log)
    {
        (_cluster, _topic, _fromEnd, _jobs, _log) = (cluster, topic, fromEnd, jobs, log);
        _positions = new(topic, keepsState: !fromEnd, log.Warn);
        _catchUp = new(topic, _positions.Offsets);
    }

    public Task CatchUpAsync() => _catchUp.WaitAsync();

    public QueueProblem? FindProblem()
    {
        if (_whyUnread is { } unread) return new($"The broadcast of {_topic} cannot be read: {unread}", IsStopped: true);
        (string? behind, string? jobs) = (_whyBehind, _jobs.Problem);
        if (behind is not null) return new($"The broadcast of {_topic} is catching up: {jobs ?? behind}", IsStopped: true);
        return jobs is null ? null : new($"The broadcast of {_topic}: {jobs}", IsStopped: !_fromEnd);
    }

    public async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        try
        {
            // A handler that ignores its token is abandoned.
            await Task.Run(() => ReadAsync(stop, abort), CancellationToken.None).WaitAsync(abort);
        }
        catch (Exception) when (stop.IsCancellationRequested || abort.IsCancellationRequested)
        {
            OnEnded(new ClientException($"the broadcast of {_topic} was stopped"));
        }
        catch (Exception e)
        {
            OnEnded(e);
            throw;
        }
    }

    private async Task ReadAsync(CancellationToken stop, CancellationToken abort)
    {
        using KafkaCluster connections = new(_cluster.Dialer, _cluster.Options.AnswerTimeout, stop);
        Fetcher fetcher = new(connections, _topic, ClientHealth.RetryGracePeriod) { LastEpochs = _positions.Epochs };
        ReadProblems problems = new(_topic, group: null, _log.Warn, fail: cause => throw Explain(cause));
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            try
            {
                if (_positions.Offsets.Count == 0) await FindStartsAsync(connections, fetcher);
                else await HandleNextAnswerAsync(connections, fetcher, stop, abort);
                await _catchUp.BeginAsync(connections);
                _catchUp.EndIfReached(OnCaughtUp);
                ShowProgress();
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                _whyUnread = e.Message;
                problems.Report(e);
                if (e is PartitionsUnavailableException some) _unavailable.UnionWith(some.Partitions);
                else await Task.Delay(RetryPause, stop);
            }
        }
    }

    private async Task FindStartsAsync(KafkaCluster connections, Fetcher fetcher)
    {
        await _cluster.CreateTopicsAsync().WaitAsync(connections.Stop);
        await _cluster.TryCreateTopicAsync(connections, _topic, needsSettings: false);
        await fetcher.FetchAsync(_positions.Offsets); // It learns the topic's id first, and so notices if the offsets are of another.
        if (!_fromEnd) await TopicKeeping.KeepStateAsync(connections, _topic, _log.Warn);
        int[] partitions = [.. Enumerable.Range(0, fetcher.PartitionCount)];
        long start = _fromEnd ? PartitionOffsets.End : PartitionOffsets.Start;
        Dictionary<int, long> starts = await PartitionOffsets.ListAsync(connections, _topic, partitions, start, isCommitted: true);
        foreach ((int partition, long offset) in starts) _positions.Offsets[partition] = offset;
        _whyUnread = null;
    }

    private async Task HandleNextAnswerAsync(KafkaCluster connections, Fetcher fetcher, CancellationToken stop, CancellationToken abort)
    {
        IReadOnlyList<FetchedPartition> answers = await fetcher.FetchAsync(_positions.Offsets);
        _unavailable.ExceptWith(answers.Select(answer => answer.Partition));
        if (answers.Count > 0 && _unavailable.Count == 0) _whyUnread = null;
        foreach (ReadRecord record in answers.SelectMany(_positions.Read))
        {
            stop.ThrowIfCancellationRequested();
            await _jobs.HandleAsync(record, stop, abort);
            _positions.Offsets[record.Partition] = record.Offset + 1;
            if (_nextProgress.HasPassed) ShowProgress();
        }

        _positions.AddNewPartitions(fetcher.PartitionCount);
        foreach (FetchedPartition answer in answers) await _catchUp.CheckEndAsync(connections, answer);
    }

    private void ShowProgress()
    {
        bool isDue = _nextProgress.HasPassed;
        if (isDue) _nextProgress = Deadline.In(ProgressInterval);
        if (_whyBehind is null) return;
        _whyBehind = _catchUp.Progress;
        if (isDue) _log.LogInformation("The broadcast of {Topic} is catching up: {Progress}", _topic, _whyBehind);
    }

    private ChronikException? OnCaughtUp()
    {
        if (_whyBehind is not null && _jobs.WhyIncomplete is null) _log.LogInformation("The broadcast of {Topic} has caught up", _topic);
        _whyBehind = null;
        return _jobs.WhyIncomplete is { } problem ? new($"The broadcast of {_topic}: {problem}") : null;
    }

    private void OnEnded(Exception cause)
    {
        _whyUnread = cause.Message;
        _catchUp.Fail(ChronikException.Of(cause));
    }

    private Exception Explain(Exception failure)
    {
        if (failure is TopicRecreatedException) return new ClientException($"{failure.Message}. {RestartAdvice}");
        if (failure is not ClientException { Error: KafkaError.TopicAuthorizationFailed } refusal) return failure;
        string user = _cluster.Options.User ?? "USER";
        string allow = ShellCommand.LineWithName(["acl", "allow"], user, "--operation", "Read", "--topic", _topic);
        return new ClientException($"This user may not read {_topic} ({refusal.Error}). Let an administrator run `{allow}`.");
    }
}
