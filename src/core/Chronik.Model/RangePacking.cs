using System.Buffers;

namespace Chronik.Model;

/// <summary>Packs a range into about 8 bytes, as its difference from the range before it. A stored format, since level 8.</summary>
/// <remarks>
/// <code>
///   a byte of flags; then numbers of 7 bits a byte, the lowest bits first, in zigzag code:
///   Next - First, Bytes, the change of MaxTimestamp
///   and if its flag is set:  1 First - the previous Next    2 the change of Epoch           4 the change of LogStart
///                            8 Number                      16 Next - TransactionsTo        32 JoinedIn
/// </code>
/// Before the first range, all values are 0.
/// </remarks>
internal static class RangePacking
{
    private const int LongestBytes = 1 + (9 * 10);

    [Flags]
    private enum Fields : byte
    {
        None = 0,
        Gap = 1,
        Epoch = 2,
        LogStart = 4,
        Number = 8,
        Transactions = 16,
        Joined = 32,
        All = 63,
    }

    public static void Write(IBufferWriter<byte> writer, in RemoteRange previous, in RemoteRange range)
    {
        Span<byte> bytes = writer.GetSpan(LongestBytes);
        int at = 1;
        Fields fields = Fields.None;
        Put(bytes, range.Next - range.First);
        Put(bytes, range.Bytes);
        Put(bytes, unchecked(range.MaxTimestamp - previous.MaxTimestamp));
        if (range.First != previous.Next) Put(bytes, range.First - previous.Next, Fields.Gap);
        if (range.Epoch != previous.Epoch) Put(bytes, (long)range.Epoch.Value - previous.Epoch.Value, Fields.Epoch);
        if (range.LogStart != previous.LogStart) Put(bytes, range.LogStart - previous.LogStart, Fields.LogStart);
        if (range.Number != 0) Put(bytes, range.Number, Fields.Number);
        if (range.HasTransactions) Put(bytes, range.Next - range.TransactionsTo, Fields.Transactions);
        if (range.IsJoined) Put(bytes, range.JoinedIn, Fields.Joined);
        bytes[0] = (byte)fields;
        writer.Advance(at);

        void Put(Span<byte> target, long value, Fields field = Fields.None)
        {
            ulong rest = unchecked((ulong)((value << 1) ^ (value >> 63)));
            for (; rest >= 0x80; rest >>= 7) target[at++] = (byte)((rest & 0x7F) | 0x80);
            target[at++] = (byte)rest;
            fields |= field;
        }
    }

    /// <param name="at">Where the range begins; afterwards, where the next one does.</param>
    /// <exception cref="InvalidDataException">The bytes are no range.</exception>
    public static RemoteRange Read(ReadOnlySpan<byte> bytes, ref int at, in RemoteRange previous)
    {
        Fields fields = (Fields)bytes[at++];
        if (fields > Fields.All) throw new InvalidDataException($"a packed range has the unknown flags {(int)fields}");
        long length = Take(bytes, ref at);
        long size = Take(bytes, ref at);
        long maxTimestamp = unchecked(previous.MaxTimestamp + Take(bytes, ref at));
        long first = previous.Next.Value + ((fields & Fields.Gap) != 0 ? Take(bytes, ref at) : 0);
        long epoch = previous.Epoch.Value + ((fields & Fields.Epoch) != 0 ? Take(bytes, ref at) : 0);
        long logStart = previous.LogStart.Value + ((fields & Fields.LogStart) != 0 ? Take(bytes, ref at) : 0);
        return new RemoteRange(new(first), new(first + length), new((int)epoch), new(logStart), size, maxTimestamp)
        {
            Number = (fields & Fields.Number) != 0 ? Take(bytes, ref at) : 0,
            TransactionsTo = new((fields & Fields.Transactions) != 0 ? first + length - Take(bytes, ref at) : 0),
            JoinedIn = (fields & Fields.Joined) != 0 ? (int)Take(bytes, ref at) : 0,
        };
    }

    private static long Take(ReadOnlySpan<byte> bytes, ref int at)
    {
        ulong code = 0;
        for (int shift = 0; at < bytes.Length && shift < 64; shift += 7)
        {
            byte next = bytes[at++];
            code |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return (long)(code >> 1) ^ -(long)(code & 1);
        }

        throw new InvalidDataException("a packed range is cut off");
    }
}
