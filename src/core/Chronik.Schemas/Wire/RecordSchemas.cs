using Chronik.Protocol.RecordBatches;

namespace Chronik.Schemas;

/// <summary>How a topic and its records name their schemas.</summary>
internal static class RecordSchemas
{
    public static string SubjectOf(string topic, bool isKey) => isKey ? $"{topic}-key" : $"{topic}-value";

    /// <summary>False if neither a header nor the first bytes name a schema.</summary>
    public static bool TryReadPrefix(scoped in RecordView record, bool isKey, out SchemaPrefix prefix)
    {
        prefix = default;
        if (isKey ? record.IsKeyNull : record.IsValueNull) return false;
        ReadOnlySpan<byte> named = default;
        foreach (RecordHeaderView header in record.Headers)
            if (header.Key.SequenceEqual(SchemaPrefix.HeaderName(isKey))) named = header.Value;
        return SchemaPrefix.TryRead(isKey ? record.Key : record.Value, named, out prefix);
    }
}
