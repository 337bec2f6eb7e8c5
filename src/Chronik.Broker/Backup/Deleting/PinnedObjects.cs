namespace Chronik.Broker.Backup;

/// <summary>
/// Objects whose time is over, but which a restore needs if it cuts their partition: a rewrite may have replaced them after the last
/// restore point. The <see cref="DeletionGate"/> releases them with the next point. Thread-safe.
/// </summary>
internal sealed class PinnedObjects(IEnumerable<string> keys)
{
    private readonly HashSet<string> _keys = [.. keys];
    private volatile bool _isReleased;

    public bool IsReleased => _isReleased;

    public void Release() => _isReleased = true;

    public bool Contains(string key) => _keys.Contains(key);
}
