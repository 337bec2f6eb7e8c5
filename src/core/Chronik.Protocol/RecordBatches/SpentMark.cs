using System.Globalization;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// The header of a delivered record that says which time and which id it had. If a consumer passes all headers on, the next schedule can
/// tell these from new instructions. The value is 32 hex digits: the FNV-1a hash of each, or 0 for none.
/// </summary>
internal readonly record struct SpentMark(ulong Time, ulong Id)
{
    public const string Name = "chronik.schedule.spent";

    /// <summary>The size of the whole header.</summary>
    public const int Bytes = 56;

    private const int Digits = 32;

    public static ulong HashOf(ReadOnlySpan<byte> value)
    {
        ulong hash = value.IsEmpty ? 0 : 0xcbf29ce484222325;
        foreach (byte octet in value) hash = (hash ^ octet) * 0x100000001b3;
        return hash;
    }

    /// <summary>Null if the value is no mark.</summary>
    public static SpentMark? Parse(ReadOnlySpan<byte> value) =>
        value.Length == Digits && UInt128.TryParse(value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 bits)
            ? new SpentMark((ulong)(bits >> 64), (ulong)bits)
            : null;

    public void AddTo(RecordRewriter delivery)
    {
        Span<byte> value = stackalloc byte[Digits];
        new UInt128(Time, Id).TryFormat(value, out _, "x32", CultureInfo.InvariantCulture);
        delivery.AddHeader(Name, value);
    }
}
