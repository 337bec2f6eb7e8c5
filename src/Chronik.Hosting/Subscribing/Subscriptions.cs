using System.Collections.Concurrent;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The subscriptions of an actor system, and all that must outlive one when its actor restarts. Thread-safe.</summary>
internal sealed class Subscriptions : ShutdownList
{
    /// <summary>How long an application may still answer its records when a subscription or a stream ends.</summary>
    public static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LetterCheckInterval = TimeSpan.FromMinutes(10); // The topic may be created again.

    private readonly ConcurrentDictionary<string, Task> _members = new();
    private readonly ConcurrentDictionary<string, (Task Check, Deadline Next)> _letterTopics = new();
    private int _sources;

    public FailedRecords Failures { get; } = new();

    /// <summary>The members of share groups that wait for their actor's restart.</summary>
    public ParkedMembers Parked { get; } = new();

    public string NextSourcePath() => $"/source/{Interlocked.Increment(ref _sources)}";

    /// <summary>Tells the brokers, in the background, that a topic has dead letters. A later call repeats a failed check.</summary>
    public void KeepLetters(IDialer dialer, string topic, Action<string> warn)
    {
        if (_letterTopics.TryGetValue(topic, out (Task Check, Deadline Next) last) && !last.Check.IsFaulted && !last.Next.HasPassed) return;
        Task check = Task.Run(async () =>
        {
            using KafkaCluster connections = new(dialer, IDialer.AnswerTimeout, CancellationToken.None);
            await TopicKeeping.KeepLettersAsync(connections, topic, warn);
        });
        _ = check.Quietly();
        _letterTopics[topic] = (check, Deadline.In(LetterCheckInterval));
    }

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
