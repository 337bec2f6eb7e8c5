using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>
/// Maps each key to its last offset. The memory lies outside the managed heap, and the system allocates it only as it is used. One thread.
/// </summary>
internal sealed unsafe class KeyMap : IDisposable
{
    /// <summary>Bytes per key. Long keys need no more than short ones.</summary>
    public const int BytesPerKey = 30; // An entry of 24 bytes, and a quarter more: a fuller table would be slow.

    private readonly KeyHash _hash = KeyHash.New();
    private readonly ulong _tableLength;
    private Entry* _entries;

    public KeyMap(long capacity)
    {
        Capacity = capacity;
        _tableLength = (ulong)(capacity + (capacity / 4) + 1);
        _entries = (Entry*)NativeMemory.AllocZeroed((nuint)_tableLength, (nuint)sizeof(Entry));
    }

    public long Capacity { get; }

    public long Count { get; private set; }

    /// <summary>Notes a later offset of a key. Returns false if the key is new and the map is full.</summary>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        Entry* entry = Find(key, out Entry wanted);
        if (entry->OffsetPlusOne == 0)
        {
            if (Count == Capacity) return false;
            Count++;
            *entry = wanted;
        }

        entry->OffsetPlusOne = offset + 1;
        return true;
    }

    /// <summary>Returns -1 for an unknown key.</summary>
    public long LastOffsetOf(ReadOnlySpan<byte> key) => Find(key, out _)->OffsetPlusOne - 1;

    public void Dispose()
    {
        NativeMemory.Free(_entries);
        _entries = null;
    }

    /// <summary>Returns the key's entry, or the free entry where the key belongs (linear probing).</summary>
    private Entry* Find(ReadOnlySpan<byte> key, out Entry wanted)
    {
        ObjectDisposedException.ThrowIf(_entries is null, this);
        (ulong low, ulong high) = _hash.Compute(key);
        wanted = new Entry { Low = low, High = high };
        // The high half of the product maps the hash to an index of the table, without a division.
        ulong at = Math.BigMul(low, _tableLength, out _);
        while (true)
        {
            Entry* entry = _entries + at;
            if (entry->OffsetPlusOne == 0 || (entry->Low == low && entry->High == high)) return entry;
            at++;
            if (at == _tableLength) at = 0;
        }
    }

    private struct Entry
    {
        public ulong Low;
        public ulong High;
        public long OffsetPlusOne; // 0 marks a free entry.
    }
}
