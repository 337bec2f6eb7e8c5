using Chronik.ObjectStore;
using Chronik.Simulation.Checks;

namespace Chronik.Simulation.Store;

/// <summary>The objects outside the cluster. They survive its loss.</summary>
internal sealed class Bucket
{
    public const string Owners = "owner/"; // Clusters compete for these objects.
    private const string Probes = "probe/"; // A controller tries to replace these on purpose.

    private readonly Dictionary<string, byte[]> _objects = [];
    private readonly Dictionary<string, ulong> _written = []; // Every object that was ever written.
    private readonly Dictionary<string, long> _writtenAt = [];
    private readonly List<(string Key, bool IsThere)> _changes = [];

    /// <summary>Called before an object is deleted.</summary>
    public Action<string> Deletes { get; set; } = _ => { };

    /// <summary>Called after an object is deleted.</summary>
    public Action<string> Deleted { get; set; } = _ => { };

    /// <summary>The number of objects that were created or deleted.</summary>
    public long Changes { get; private set; }

    /// <summary>Called after an object is created.</summary>
    public Action<string, byte[]> Created { get; set; } = (_, _) => { };

    /// <summary>The store's own time, in microseconds.</summary>
    public Func<long> Clock { get; set; } = () => 0;

    public byte[]? Read(string key) => _objects.GetValueOrDefault(key);

    /// <summary>False when the object exists.</summary>
    public bool TryCreate(string key, byte[] content)
    {
        ulong hash = Batches.Hash(content);
        bool mayDiffer = key.StartsWith(Owners, StringComparison.Ordinal) || key.StartsWith(Probes, StringComparison.Ordinal);
        if (!_written.TryAdd(key, hash) && _written[key] != hash && !mayDiffer)
            throw new SimulationFailure($"{key} is written again with other content");
        if (_objects.TryGetValue(key, out byte[]? there)) return there.AsSpan().SequenceEqual(content);
        _objects.Add(key, content);
        _writtenAt[key] = Clock();
        _changes.Add((key, true));
        Changes++;
        Created(key, content);
        return true;
    }

    public void Delete(IReadOnlyCollection<string> keys)
    {
        foreach (string key in keys)
        {
            if (!_objects.ContainsKey(key)) continue;
            Deletes(key);
            _objects.Remove(key);
            _changes.Add((key, false));
            Changes++;
            Deleted(key);
        }
    }

    /// <summary>An object disappears. A leader may write it again without the records that were deleted since.</summary>
    public void Lose(string key)
    {
        _objects.Remove(key);
        _written.Remove(key);
    }

    /// <summary>A listing that lacks the latest changes.</summary>
    public List<StoredObject> List(string prefix, int late)
    {
        SortedSet<string> keys = new(_objects.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)), StringComparer.Ordinal);
        foreach ((string key, bool isThere) in _changes.TakeLast(late).Reverse())
        {
            if (isThere) keys.Remove(key);
            else keys.Add(key);
        }

        return
        [
            .. keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal))
                .Select(key => new StoredObject(key, DateTimeOffset.UnixEpoch + TimeSpan.FromMicroseconds(_writtenAt[key]))),
        ];
    }

    /// <summary>After this, every listing is complete.</summary>
    public void Settle() => _changes.Clear();
}
