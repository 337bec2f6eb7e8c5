namespace Chronik.Client;

/// <summary>The keys whose last record a broadcast could not read. One caller changes them, and any thread may ask.</summary>
internal sealed class UnreadKeys
{
    // Only a partition has an order, so only its own records replace one. Lock this dictionary to change it, or on another thread.
    private readonly Dictionary<(int Partition, string? Key), string> _problems = [];

    /// <summary>Null if the handler lacks no record.</summary>
    public string? Problem
    {
        get
        {
            lock (_problems)
            {
                return _problems.Count == 0 ? null : $"unreadable records leave it incomplete, {_problems.Count} at the moment. Replace "
                    + $"each by a record with its key, or reject it in a deserializer. For example, {_problems.Values.First()}";
            }
        }
    }

    public void Add(ReadRecord record, string problem)
    {
        lock (_problems) _problems[KeyOf(record)] = problem;
    }

    public void Remove(ReadRecord later)
    {
        if (_problems.Count == 0 || later.Key is null) return;
        lock (_problems) _problems.Remove(KeyOf(later));
    }

    private static (int, string?) KeyOf(ReadRecord record) => (record.Partition, record.Key is { } key ? Convert.ToHexString(key) : null);
}
