using System.Collections.Concurrent;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The subscriptions of an actor system, and all that must outlive one when its actor restarts. Thread-safe.</summary>
internal sealed class Subscriptions : ShutdownList
{
    /// <summary>How long an application may still answer its records when a subscription or a stream ends.</summary>
    public static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, Task> _members = new();
    private int _sources;

    public FailedRecords Failures { get; } = new();

    /// <summary>The members of share groups that wait for their actor's restart.</summary>
    public ParkedMembers Parked { get; } = new();

    public string NextSourcePath() => $"/source/{Interlocked.Increment(ref _sources)}";

    /// <summary>
    /// Runs a group member after the previous member of the same name has ended. If the new member joined earlier, the group would refuse
    /// the last commit of the previous one.
    /// </summary>
    public Task RunInTurn(string name, Func<Task> run)
    {
        Task predecessor = _members.GetValueOrDefault(name, Task.CompletedTask);
        Task running = Task.Run(async () =>
        {
            await predecessor.Quietly();
            await run();
        });
        _members[name] = running;
        _ = running.ContinueWith(done => _members.TryRemove(KeyValuePair.Create(name, done)), TaskScheduler.Default);
        return running;
    }
}
