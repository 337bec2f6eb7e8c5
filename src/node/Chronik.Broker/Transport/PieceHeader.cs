using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Chronik.Broker.Transport;

/// <summary>
/// The header of every piece on a connection. A piece is an envelope of Akka.Remote, an envelope with the start of the frame beside it, or
/// a later part of that frame. Other envelopes may come between the pieces of a frame, so a large frame does not delay them. Little endian.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly struct PieceHeader
{
    /// <summary>The <see cref="TicketAt"/> of a bare frame.</summary>
    public const int BareMark = 1;

    public static readonly int Bytes = Unsafe.SizeOf<PieceHeader>();

    /// <summary>True if the piece has a frame in the place of the envelope (<see cref="BareFrames"/>).</summary>
    public bool IsBare => Frame == 0 && TicketAt == BareMark;

    /// <summary>Bytes of the envelope after this header; 0 when the piece continues a frame.</summary>
    public int Envelope { get; init; }

    /// <summary>Bytes of the whole frame beside the envelope; 0 without a frame.</summary>
    public int Frame { get; init; }

    /// <summary>Position of the frame's ticket in the envelope.</summary>
    public int TicketAt { get; init; }

    /// <summary>Bytes of the frame in this piece, after the envelope.</summary>
    public int Piece { get; init; }

    public void Write(Span<byte> to) => MemoryMarshal.Write(to, in this);

    public static PieceHeader Read(ReadOnlySpan<byte> from) => MemoryMarshal.Read<PieceHeader>(from);
}
