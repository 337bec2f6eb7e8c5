namespace Chronik.Client;

/// <summary>Limits the jobs that wait for their deserializer. Use it under the lock of its <see cref="JobQueue"/>.</summary>
/// <remarks>
/// At the limit, the member stops. It cannot tell so many bad records from an outage of the schema registry, and failing their deliveries
/// would turn such an outage into dead letters.
/// </remarks>
internal sealed class PostponedJobs(ShareOptions options, Action<string> warn)
{
    private const int CountMax = 10_000; // More than a partition gives a group, so that one partition cannot stop the others.
    private const long BytesMax = 256 << 20;

    private static readonly string Limit = $"the limit of {Words.Count(CountMax, "record")} or {Words.Size(BytesMax)} that cannot be "
        + "deserialized at the moment is reached, so this member takes no more";

    private long _bytes;

    public int Count { get; private set; }

    public bool IsFull => IsAtLimit(Count, _bytes);

    /// <param name="jobs">All jobs of the member. A job is not postponed while it is tried again, but it still counts.</param>
    public static QueueProblem? FindProblem(IEnumerable<Job> jobs)
    {
        Job[] unreadable = [.. jobs.Where(job => job.PostponedFor > TimeSpan.Zero && job.Answer is null)];
        return IsAtLimit(unreadable.Length, unreadable.Sum(BytesOf)) ? new QueueProblem(Limit, IsStopped: true) : null;
    }

    public void Add(Job job)
    {
        bool wasFull = IsFull;
        Count++;
        _bytes += BytesOf(job);
        if (IsFull && !wasFull && job.PostponedFor == TimeSpan.Zero) warn($"{options.Topic}: {Limit}");
    }

    public void Remove(Job job)
    {
        Count--;
        _bytes -= BytesOf(job);
    }

    private static bool IsAtLimit(int count, long bytes) => count >= CountMax || bytes >= BytesMax;

    private static long BytesOf(Job job) => (job.Record.Key?.LongLength ?? 0) + (job.Record.Value?.LongLength ?? 0);
}
