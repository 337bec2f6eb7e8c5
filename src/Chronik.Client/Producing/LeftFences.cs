namespace Chronik.Client;

/// <summary>
/// The producer ids of stopped writers whose last batches may still be on their way. A topic's next writer continues with them, and so
/// fences those batches: a restarted actor or stream has a new writer. Thread-safe.
/// </summary>
internal sealed class LeftFences
{
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1); // Then a broker forgets an id (chronik.producer-expiration).

    private readonly List<Left> _left = [];

    /// <param name="fences">Completes when the writer has stopped.</param>
    public void Leave(string topic, Task<Dictionary<int, ProducerIdentity>> fences)
    {
        lock (_left)
        {
            _left.RemoveAll(one => one.Expiry.HasPassed || one.Fences is { IsCompleted: true, Result.Count: 0 });
            _left.Add(new(topic, fences, Deadline.In(Retention)));
        }
    }

    /// <summary>Returns the fences of the last stopped writer that has any, by partition.</summary>
    /// <param name="stop">Of the caller. It may be one of the stopping writers, and must not wait for itself.</param>
    public async ValueTask<Dictionary<int, ProducerIdentity>> TakeAsync(string topic, CancellationToken stop)
    {
        while (FindLast(topic) is { } left)
        {
            Dictionary<int, ProducerIdentity> fences = await left.Fences.WaitAsync(stop);
            lock (_left)
            {
                if (_left.Remove(left) && fences.Count > 0) return fences;
            }
        }

        return [];
    }

    private Left? FindLast(string topic)
    {
        lock (_left) return _left.FindLast(one => one.Topic == topic);
    }

    private sealed record Left(string Topic, Task<Dictionary<int, ProducerIdentity>> Fences, Deadline Expiry);
}
