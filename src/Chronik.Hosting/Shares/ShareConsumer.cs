using Akka.Actor;
using Akka.Event;
using Chronik.Clients;

namespace Chronik.Hosting;

/// <summary>What all parts of one share subscription use.</summary>
internal sealed record ShareContext(
    IActorCluster Cluster, string Topic, ShareGroupMember Member, int MaxRecords, IActorRef Actor, ILoggingAdapter Log,
    CancellationToken Stop)
{
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Ends early when the subscription stops.</summary>
    public async Task PauseAsync(TimeSpan time) => await Task.Delay(time, Stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public void Warn(Exception problem) => Log.Warning("{0} cannot be read in the group {1}: {2}", Topic, Member.Group, problem.Message);
}

/// <summary>Keeps a member in its share group, and runs a reader for each leader of its partitions.</summary>
internal sealed class ShareConsumer(ShareContext context)
{
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<(string Address, Guid Topic), (ShareLeaderReader Reader, Task Running)> _readers = [];
    private ClientConnection? _coordinator;

    /// <summary>Completes when the subscription has stopped and the member has left.</summary>
    public async Task RunAsync()
    {
        using CancellationTokenSource abort = new();
        await using CancellationTokenRegistration leaving = context.Stop.Register(() => abort.CancelAfter(LeaveTimeout));
        using KafkaCluster connections = new(context.Cluster.Dialer, IActorCluster.AnswerTimeout, context.Stop);
        while (!context.Stop.IsCancellationRequested) await context.PauseAsync(await HeartbeatAsync(connections, abort.Token));
        await Task.WhenAll(_readers.Values.Select(one => one.Running));
        using ClientConnection? coordinator = _coordinator;

        // If this fails, the coordinator removes the member after its session timeout.
        if (coordinator is not null) await context.Member.LeaveAsync(coordinator).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Returns the time until the next heartbeat. It is short, because each one also looks for new leaders.
    private async Task<TimeSpan> HeartbeatAsync(KafkaCluster connections, CancellationToken abort)
    {
        IActorCluster cluster = context.Cluster;
        try
        {
            _coordinator ??= await cluster.Dialer.OpenAsync(
                await cluster.FindCoordinatorAsync(context.Member.Group).WaitAsync(context.Stop), IActorCluster.AnswerTimeout, abort);
            TimeSpan interval = await context.Member.HeartbeatAsync(_coordinator);
            Assign(await cluster.FindLeadersAsync(connections, context.Topic), abort);
            return interval < ShareContext.Pause ? interval : ShareContext.Pause;
        }
        catch (Exception e)
        {
            if (context.Stop.IsCancellationRequested) return TimeSpan.Zero;
            context.Warn(e);
            if (e is ConnectionLostException lost) connections.Forget(lost);
            _coordinator?.Dispose();
            _coordinator = null;
            return ShareContext.Pause;
        }
    }

    private void Assign(IReadOnlyDictionary<int, string?> leaders, CancellationToken abort)
    {
        ILookup<(string Address, Guid Topic), int> assigned = context.Member.Partitions
            .Where(partition => leaders.GetValueOrDefault(partition) is not null)
            .ToLookup(partition => (leaders[partition]!, context.Member.TopicId));
        foreach (((string, Guid) key, (ShareLeaderReader reader, Task running)) in _readers)
        {
            reader.Partitions = [.. assigned[key]];
            if (running.IsCompleted) _readers.Remove(key);
        }

        foreach (IGrouping<(string Address, Guid Topic), int> led in assigned.Where(led => !_readers.ContainsKey(led.Key)))
        {
            ShareLeaderReader reader = new(context) { Partitions = [.. led] };
            _readers[led.Key] = (reader, reader.RunAsync(led.Key.Address, led.Key.Topic, abort));
        }
    }
}
