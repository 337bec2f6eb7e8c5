using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The places where a key's versions are not consecutive, so that <see cref="KeyEntry"/> cannot count across them. A restored log has such
/// places if it lacks records, or has deleted ones again. The index's lock guards this class.
/// </summary>
/// <param name="accountBytes">Is told each change of the used memory.</param>
internal sealed class VersionJumps(Action<long> accountBytes)
{
    private const int JumpBytes = 120; // A jump, with an array and an entry of the table for itself.

    private readonly Dictionary<KeyId, Jump[]> _jumps = [];

    /// <summary>Call it for each record with a version, unless it is its key's first record.</summary>
    /// <param name="previous">The key's version before this record.</param>
    public void Observe(KeyId key, IndexedRecord record, long previous, long version)
    {
        // Counting backwards ends at version 1, so it never reaches earlier jumps.
        if (record.IsTombstone || version == 1) Set(key, []);
        else if (version <= previous) Set(key, [new Jump(record.Offset, From: 0, version)]);
        else if (version > previous + 1) Set(key, [.. Of(key), new Jump(record.Offset, previous, version)]);
    }

    /// <summary>The index in the entry at which the history from a version on begins; -1 if that is before its first record.</summary>
    public int IndexOf(KeyId key, in KeyEntry entry, long version)
    {
        (int end, long last) = (entry.Count, entry.Version);
        Jump[] jumps = Of(key);
        for (int i = jumps.Length - 1; i >= 0 && version < jumps[i].To; i--)
        {
            (end, last) = (entry.CountBefore(jumps[i].Offset), jumps[i].From);
            while (end > 0 && !entry[end - 1].HasVersion) end--; // Records without a version may have followed the missing versions.
        }

        return entry.IndexOf(version, end, last);
    }

    /// <summary>Forgets the jumps that have no record before them.</summary>
    /// <param name="kept">The key's remaining records; null if it has none.</param>
    public void Trim(KeyId key, KeyEntry? kept)
    {
        Jump[] jumps = Of(key);
        int gone = 0;
        while (gone < jumps.Length && (kept is not { } entry || jumps[gone].Offset <= entry[0].Offset)) gone++;
        if (gone > 0) Set(key, jumps[gone..]);
    }

    public void Save(Func<KeyId, bool> isWanted, BlockWriter file)
    {
        foreach ((KeyId key, Jump[] jumps) in _jumps.Where(pair => isWanted(pair.Key)))
        {
            file.Write(jumps.Length);
            key.Save(file);
            foreach ((long offset, long from, long to) in jumps)
            {
                file.Write(offset);
                file.Write(from);
                file.Write(to);
            }
        }

        file.Write(0);
    }

    public void Load(BlockReader file)
    {
        while (file.Read() is > 0 and long count)
        {
            KeyId key = KeyId.Load(file);
            Jump[] jumps = new Jump[count];
            for (int i = 0; i < jumps.Length; i++) jumps[i] = new Jump(file.Read(), file.Read(), file.Read());
            Set(key, jumps);
        }
    }

    /// <summary>The caller accounts for the freed memory.</summary>
    public void Clear()
    {
        _jumps.Clear();
        _jumps.TrimExcess();
    }

    private Jump[] Of(KeyId key) => _jumps.TryGetValue(key, out Jump[]? jumps) ? jumps : [];

    private void Set(KeyId key, Jump[] jumps)
    {
        int added = jumps.Length - Of(key).Length;
        if (jumps.Length > 0) _jumps[key] = jumps;
        else if (_jumps.Remove(key) && _jumps.Count < _jumps.Capacity / 4) _jumps.TrimExcess();
        if (added != 0) accountBytes((long)JumpBytes * added);
    }

    /// <param name="Offset">Of the record with the version <paramref name="To"/>.</param>
    /// <param name="From">The version before it; 0 if the key has begun again.</param>
    private readonly record struct Jump(long Offset, long From, long To);
}
