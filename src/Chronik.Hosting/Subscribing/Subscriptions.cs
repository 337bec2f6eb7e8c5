using System.Collections.Concurrent;
using Akka;
using Akka.Actor;

namespace Chronik.Hosting;

/// <summary>What must outlive the subscriptions of an actor system: their last commits, and their failed records. Thread-safe.</summary>
internal sealed class Subscriptions
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<IActorRef, Task> _lastCommits = new();

    public FailedRecords Failures { get; } = new();

    /// <summary>Registers a subscription, so that it stops before the broker.</summary>
    public void Add(IActorRef subscription) => _lastCommits[subscription] = Task.CompletedTask;

    /// <summary>Forgets a stopped subscription, but only after its last commit.</summary>
    public void Remove(IActorRef subscription, Task commit)
    {
        _lastCommits[subscription] = commit;
        _ = commit.ContinueWith(done => _lastCommits.TryRemove(KeyValuePair.Create(subscription, done)), TaskScheduler.Default);
    }

    /// <summary>Stops all subscriptions, and waits for their last commits.</summary>
    public async Task<Done> StopAsync()
    {
        IActorRef[] all = [.. _lastCommits.Keys];
        await Task.WhenAll(all.Select(one => one.GracefulStop(StopTimeout))).ConfigureAwait(false);
        await Task.WhenAll(_lastCommits.Values).ConfigureAwait(false);
        return Done.Instance;
    }
}
