namespace Chronik.Client;

/// <summary>
/// The producer ids of stopped writers whose last batches may still be on their way. A topic's next writer continues with them, and so
/// fences those batches: a restarted actor or stream has a new writer. Thread-safe.
/// </summary>
internal sealed class LeftFences
{
    private static readonly TimeSpan Retention = TimeSpan.FromDays(1); // Then a broker forgets an id (chronik.producer-expiration).

    private readonly List<(string Topic, Task<Dictionary<int, ProducerIdentity>> Fences, Deadline Expiry)> _left = [];

    /// <param name="fences">Completes when the writer has stopped.</param>
    public void Leave(string topic, Task<Dictionary<int, ProducerIdentity>> fences)
    {
        lock (_left)
        {
            _left.RemoveAll(one => one.Expiry.HasPassed || one.Fences is { IsCompleted: true, Result.Count: 0 });
            _left.Add((topic, fences, Deadline.In(Retention)));
        }
    }

    /// <summary>Returns the fences of the last stopped writer that has any, by partition.</summary>
    public async ValueTask<Dictionary<int, ProducerIdentity>> TakeAsync(string topic)
    {
        while (TakeLast(topic) is { } stopping)
            if (await stopping is { Count: > 0 } fences) return fences;
        return [];
    }

    private Task<Dictionary<int, ProducerIdentity>>? TakeLast(string topic)
    {
        lock (_left)
        {
            int index = _left.FindLastIndex(one => one.Topic == topic);
            if (index < 0) return null;
            Task<Dictionary<int, ProducerIdentity>> fences = _left[index].Fences;
            _left.RemoveAt(index);
            return fences;
        }
    }
}
