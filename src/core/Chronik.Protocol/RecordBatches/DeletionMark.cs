using System.Globalization;
using System.Text;

namespace Chronik.Protocol.RecordBatches;

/// <summary>A record that erases its key's versions up to a number. It has the header with that number, no value and no version.</summary>
/// <remarks>Releases before level 6 refused such a record in topics with versions. So none is mistaken for a mark.</remarks>
internal static class DeletionMark
{
    public const string Name = "chronik.delete-to";

    /// <summary>A key's versions continue after its mark, so larger numbers must remain.</summary>
    private const long NumberMax = 1L << 62;

    /// <summary>Null if the record is not a valid mark.</summary>
    public static long? Read(in RecordView record)
    {
        if (!record.IsValueNull || record.IsKeyNull || VersionHeader.Read(record) != VersionHeader.Missing) return null;
        long? found = null;
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!Ascii.Equals(header.Key, Name)) continue;
            if (found is not null || header.Value.Contains((byte)0)) return null; // The parser would ignore zero bytes at the end.
            if (!long.TryParse(header.Value, NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return null;
            found = number;
        }

        return found is <= NumberMax ? found : null;
    }

    /// <summary>True if the record has the header, or a misspelling of its name.</summary>
    public static bool HasHeaderOrMisspelling(in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (Math.Abs(header.Key.Length - Name.Length) > 1) continue; // Spares chronik.version the slow comparison.
            if (Ascii.Equals(header.Key, Name) || NearMiss.IsMisspelling(header.Key, Name)) return true;
        }

        return false;
    }
}
