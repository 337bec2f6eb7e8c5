using System.Globalization;

namespace Chronik.Protocol.RecordBatches;

/// <summary>The header with which a record claims to be the next version of its key. Its value is a decimal number from 1.</summary>
internal static class VersionHeader
{
    public const string Name = "chronik.version";

    public const long Missing = 0;

    /// <summary>The header is repeated, or is not such a number.</summary>
    public const long Invalid = -1;

    public static long Read(in RecordView record)
    {
        long version = Missing;
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!header.Key.SequenceEqual("chronik.version"u8)) continue;
            if (version != Missing || header.Value.Contains((byte)0)) return Invalid; // The parser would ignore zero bytes at the end.
            if (!long.TryParse(header.Value, NumberStyles.None, CultureInfo.InvariantCulture, out version) || version < 1) return Invalid;
        }

        return version;
    }

    public static bool IsMisspelt(in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
            if (NearMiss.IsMisspelling(header.Key, Name)) return true;
        return false;
    }
}
