using System.Globalization;
using System.Text;
using Chronik.Protocol;

namespace Chronik.ObjectStore;

/// <summary>The CRC-32C of the objects that hold no records. It is at the end of an object's name, or the last field of its JSON.</summary>
internal static class StoredChecksum
{
    private const int Digits = 8;

    private static ReadOnlySpan<byte> FieldStart => ",\"checksum\":\""u8;

    private static ReadOnlySpan<byte> FieldEnd => "\"}"u8;

    private static int FieldLength => FieldStart.Length + Digits + FieldEnd.Length;

    /// <summary>The number at the end of a key; -1 if there is none.</summary>
    public static long InKey(string key) => StoreKeys.ParseNumber(key.AsSpan(key.LastIndexOf('-') + 1));

    public static bool MatchesKey(string key, byte[] content) => Crc32C.Compute(content) == InKey(key);

    /// <summary>Adds the checksum as the last field of a JSON object. The checksum covers all bytes before the field's comma.</summary>
    public static byte[] AddField(byte[] json)
    {
        ReadOnlySpan<byte> covered = json.AsSpan(..^1); // Without the closing brace, which FieldEnd adds again.
        return [.. covered, .. FieldFor(covered)];
    }

    public static bool HasField(byte[] json) => json.Length > FieldLength && json.AsSpan(^FieldLength..).StartsWith(FieldStart);

    /// <summary>The JSON must have the field.</summary>
    public static bool MatchesField(byte[] json) => json.AsSpan().EndsWith(FieldFor(json.AsSpan(..^FieldLength)));

    private static byte[] FieldFor(ReadOnlySpan<byte> covered) =>
        [.. FieldStart, .. Encoding.ASCII.GetBytes(Crc32C.Compute(covered).ToString("x8", CultureInfo.InvariantCulture)), .. FieldEnd];
}
