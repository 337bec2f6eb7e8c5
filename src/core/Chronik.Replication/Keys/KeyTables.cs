using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>What a hash table of a <see cref="KeyIndex"/> has for a key.</summary>
internal interface ITableEntry<out TSelf>
    where TSelf : ITableEntry<TSelf>
{
    /// <summary>The memory outside the table.</summary>
    long ArrayBytes { get; }

    static abstract TSelf Load(BlockReader file);

    void Save(BlockWriter file);
}

/// <summary>Saves and loads one hash table of a <see cref="KeyIndex"/>. Null stands for an empty one.</summary>
internal static class KeyTables
{
    public static void Save<T>(Dictionary<KeyId, T>? table, BlockWriter file)
        where T : struct, ITableEntry<T>
    {
        file.Write(table?.Count ?? 0);
        if (table is not { Count: > 0 }) return;
        file.Write(table.Capacity); // A table without free places would grow with the first new key, which takes as long as loading it.
        foreach ((KeyId key, T entry) in table)
        {
            key.Save(file);
            entry.Save(file);
        }
    }

    public static Dictionary<KeyId, T>? Load<T>(BlockReader file, out long arrayBytes)
        where T : struct, ITableEntry<T>
    {
        arrayBytes = 0;
        long count = file.Read();
        if (count == 0) return null;
        Dictionary<KeyId, T> table = new((int)file.Read());
        for (long i = 0; i < count; i++)
        {
            KeyId key = KeyId.Load(file);
            T entry = T.Load(file);
            table[key] = entry;
            arrayBytes += entry.ArrayBytes;
        }

        return table;
    }
}
