using Chronik.Client;

namespace Chronik.Testing;

/// <summary>A record that a test has read from a topic. Bytes that are not UTF-8 show as U+FDD0 and hexadecimal digits.</summary>
public sealed class BrokerRecord
{
    private readonly ReadRecord _record;

    internal BrokerRecord(ReadRecord record) => _record = record;

    /// <summary>The partition.</summary>
    public int Partition => _record.Partition;

    /// <summary>The offset in the partition.</summary>
    public long Offset => _record.Offset;

    /// <summary>The key, read as UTF-8; null if the record has none.</summary>
    public string? Key => RecordText.Of(_record.Key);

    /// <summary>The value, read as UTF-8; null in a record that deletes its key.</summary>
    public string? Value => RecordText.Of(_record.Value);

    /// <summary>The key as it was written.</summary>
    public byte[]? KeyBytes => _record.Key;

    /// <summary>The value as it was written, for formats such as Avro.</summary>
    public byte[]? ValueBytes => _record.Value;

    /// <summary>The headers, read as UTF-8. If the record repeats a name, this has its last value.</summary>
    public IReadOnlyDictionary<string, string> Headers => field ??= TextHeaders.ReadAll(_record.Headers);

    /// <summary>The record's time; null if it has no valid one.</summary>
    public DateTimeOffset? Timestamp => _record.Time;

    /// <summary>Returns a line for a test's output.</summary>
    public override string ToString() => $"partition {Partition}, offset {Offset}: {Key ?? "(no key)"} = {Value ?? "(no value)"}";
}
