using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A read by key: its last record, or a page of its history.</summary>
/// <param name="FromOffset">Where the history begins; negative for only the last record.</param>
/// <param name="FromVersion">If above 0, the history begins no earlier than this version.</param>
internal readonly record struct KeyQuery(
    ReadOnlyMemory<byte> Key, long FromOffset, long FromVersion, int MaxRecords, KeyQueryKind Kind = KeyQueryKind.Records)
{
    public bool IsForLast => FromOffset < 0;
}

/// <summary>The current version of a key.</summary>
/// <param name="DeletedTo">A deletion mark has erased the versions up to this one.</param>
internal readonly record struct KeyState(long Version, long DeletedTo)
{
    /// <summary>The state after an accepted record.</summary>
    public KeyState After(long version, bool isValueNull, long? mark)
    {
        if (mark is { } to) return new KeyState(Math.Max(Version, to), to);
        return isValueNull ? default : this with { Version = version };
    }
}

/// <summary>The answer of a <see cref="KeyIndex"/> to a <see cref="KeyQuery"/>.</summary>
/// <param name="End">The index has all records before this offset.</param>
internal readonly record struct KeyLookup(KafkaOffset End, long Version, IndexedRecord[] Records, bool HasMore, long DeletedTo = 0);
