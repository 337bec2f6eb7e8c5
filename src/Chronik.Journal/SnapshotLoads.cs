namespace Chronik.Journal;

/// <summary>
/// Tells a recovery's replay which version of the <see cref="ActorIndex"/> the snapshot store has seen. So the replay knows a snapshot that
/// the recovery has missed from one that it does not want. Thread-safe.
/// </summary>
internal sealed class SnapshotLoads
{
    private const int ActorsMax = 100_000; // No replay takes the entry of an actor that uses another journal.

    private readonly Dictionary<string, long> _versions = [];
    private readonly Lock _lock = new();

    public void Note(string persistenceId, long version)
    {
        lock (_lock)
        {
            if (_versions.Count == ActorsMax) _versions.Clear();
            _versions[persistenceId] = version;
        }
    }

    /// <summary>Returns null if the recovery has not asked for a snapshot.</summary>
    public long? Take(string persistenceId)
    {
        lock (_lock)
        {
            return _versions.Remove(persistenceId, out long version) ? version : null;
        }
    }
}
