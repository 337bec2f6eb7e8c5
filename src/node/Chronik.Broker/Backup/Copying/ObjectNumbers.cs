namespace Chronik.Broker.Backup;

/// <summary>Numbers a node's rewritten and joined objects in the order of their writing. Thread-safe.</summary>
internal sealed class ObjectNumbers
{
    private long _last;

    public long Next() => Interlocked.Increment(ref _last);
}
