using Akka.Actor;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>
/// Delays answers until new partitions have leaders, so that a client can use a new topic at once. After the timeout, the answer is sent
/// anyway, and clients look for the leaders again.
/// </summary>
internal sealed class PendingAnswers(ControllerSetup setup)
{
    // A restored partition shows a leader only once all its records are restored. The answer must not wait that long, because the
    // operator's command shows no progress until then.
    private static readonly TimeSpan LongestWaitForRestore = TimeSpan.FromSeconds(2);

    private readonly List<PendingAnswer> _waiting = [];
    private int _count; // Read by the threads that report leaders.

    /// <summary>True while an answer waits for leaders. Thread-safe.</summary>
    public bool Any => Volatile.Read(ref _count) > 0;

    /// <summary>How long the answer to a command with these records and this timeout may wait.</summary>
    public static TimeSpan LongestWait(IEnumerable<MetadataRecord> records, TimeSpan timeout) =>
        timeout > LongestWaitForRestore && records.OfType<TopicRestored>().Any() ? LongestWaitForRestore : timeout;

    /// <summary>Answers at once if all new partitions have leaders. Otherwise returns the waiting answer.</summary>
    public PendingAnswer? Add(IActorRef submitter, CommandDone done, IEnumerable<MetadataRecord> records)
    {
        HashSet<PartitionId> leaderless = [.. records.SelectMany(NewPartitions).Where(partitionId => !IsLed(partitionId))];
        if (leaderless.Count == 0)
        {
            submitter.Tell(done);
            return null;
        }

        PendingAnswer answer = new(leaderless, submitter, done);
        _waiting.Add(answer);
        Interlocked.Increment(ref _count);
        // Check again: while Any was false, other threads did not report new leaders.
        foreach (PartitionId partitionId in leaderless.Where(IsLed).ToList()) OnLeaderElected(partitionId);
        return answer;
    }

    /// <summary>Call when a partition may have a leader.</summary>
    public void OnLeaderElected(PartitionId partitionId)
    {
        if (_waiting.Count == 0 || !IsLed(partitionId)) return;
        for (int i = _waiting.Count - 1; i >= 0; i--)
        {
            PendingAnswer answer = _waiting[i];
            if (answer.Missing.Remove(partitionId) && answer.Missing.Count == 0) Send(answer);
        }
    }

    /// <summary>Answers now, because the time is over.</summary>
    public void Expire(PendingAnswer answer)
    {
        if (_waiting.Contains(answer)) Send(answer);
    }

    private void Send(PendingAnswer answer)
    {
        _waiting.Remove(answer);
        Interlocked.Decrement(ref _count);
        answer.Submitter.Tell(answer.Done);
    }

    private static IEnumerable<PartitionId> NewPartitions(MetadataRecord record) => record switch
    {
        TopicCreated created => Enumerable.Range(0, created.Partitions.Length).Select(i => new PartitionId(created.Id, i)),
        PartitionsAdded added => Enumerable.Range(added.First, added.Partitions.Length).Select(i => new PartitionId(added.Id, i)),
        _ => [],
    };

    /// <summary>True if the partition has a leader, or if its replica on this node reports a failure.</summary>
    private bool IsLed(PartitionId partitionId) =>
        setup.Node.Peers.Leaders.Locate(partitionId) is not null
        || setup.Partitions.Find(partitionId) is { View: { IsLeader: true } or { Failure: not null } };
}

/// <summary>An answer that waits for the leaders of new partitions.</summary>
internal sealed class PendingAnswer(HashSet<PartitionId> missing, IActorRef submitter, CommandDone done)
{
    public HashSet<PartitionId> Missing => missing;

    public IActorRef Submitter => submitter;

    public CommandDone Done => done;
}
