using Akka.Event;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>
/// A frame of the bulk lane on its way out. Its large payloads stay in the buffers that they are in, and the rest is in a pooled one.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Akka.Remote may drop a message silently, so the message cannot own buffers. The connection claims the frame, sends it, and releases it.
/// If no connection claims it in time, <see cref="LentFrames"/> revokes and releases it.
/// </remarks>
/// <param name="parts">The bytes of the frame, in order. The frame owns a reference to each.</param>
internal sealed class LentFrame(BufferSlice[] parts) : IDeadLetterSuppression
{
    private const int SmallestLoan = 4 << 10; // A smaller payload costs less to copy than to send as a part of its own.
    private const int MaxBufferRatio = 16; // A borrowed payload keeps its whole buffer alive, which the send window does not count.

    private int _isClaimed;

    public int Length { get; } = parts.Sum(part => part.Length);

    public bool IsClaimed => Volatile.Read(ref _isClaimed) != 0;

    /// <summary>True for a payload that is sent from its own buffer: it is large, and fills at least 1/16 of that buffer.</summary>
    public static bool Borrows(in BufferSlice payload) =>
        payload.Length >= SmallestLoan && payload.Length >= payload.Buffer!.Array.Length / MaxBufferRatio;

    /// <param name="bytes">The size of the whole frame.</param>
    /// <param name="loans">An empty list to work with.</param>
    public static LentFrame Of(ReadOnlySpan<Outgoing> messages, int bytes, in FrameHeader header, BufferPool pool, List<Loan> loans)
    {
        foreach (ref readonly Outgoing message in messages) bytes -= message.BorrowedBytes;
        PooledBuffer copied = pool.Rent(bytes);
        try
        {
            FrameWriter writer = new(copied.Span, loans);
            writer.Zeros(FrameFormat.HeaderBytes);
            foreach (ref readonly Outgoing message in messages) message.Write(ref writer);
            BufferSlice[] parts = Interleave(copied, loans);
            FrameFormat.Seal(parts, header);
            foreach (BufferSlice part in parts) part.Retain();
            return new LentFrame(parts);
        }
        finally
        {
            copied.Release();
            loans.Clear();
        }
    }

    /// <summary>True for the first caller, who must call <see cref="Release"/>.</summary>
    public bool TryClaim() => Interlocked.Exchange(ref _isClaimed, 1) == 0;

    public void Release()
    {
        foreach (BufferSlice part in parts) part.Release();
    }

    /// <summary>Releases the frame, unless it is claimed. It is lost then, as any message may be.</summary>
    public void Revoke()
    {
        if (TryClaim()) Release();
    }

    /// <summary>Claims the frame, and returns a copy of its bytes; none if it was revoked.</summary>
    public byte[] TakeCopy()
    {
        if (!TryClaim()) return [];
        byte[] copy = GC.AllocateUninitializedArray<byte>(Length);
        FrameWriter writer = new(copy);
        foreach (BufferSlice part in parts) writer.Bytes(part.Span);
        Release();
        return copy;
    }

    /// <summary>Adds a range of a claimed frame to a write, without a copy.</summary>
    public void AddTo(List<ArraySegment<byte>> write, int from, int count)
    {
        foreach (BufferSlice part in parts)
        {
            int skipped = Math.Min(from, part.Length);
            int taken = Math.Min(count, part.Length - skipped);
            if (taken > 0) write.Add(new ArraySegment<byte>(part.Buffer!.Array, part.Start + skipped, taken));
            from -= skipped;
            count -= taken;
        }
    }

    /// <summary>Cuts the copied bytes where the borrowed payloads belong: copied, borrowed, copied, ..., copied.</summary>
    private static BufferSlice[] Interleave(PooledBuffer copied, List<Loan> loans)
    {
        BufferSlice[] parts = new BufferSlice[(2 * loans.Count) + 1];
        int start = 0;
        for (int i = 0; i < loans.Count; i++)
        {
            parts[2 * i] = copied.Slice(start, loans[i].Position - start);
            parts[(2 * i) + 1] = loans[i].Payload;
            start = loans[i].Position;
        }

        parts[^1] = copied.Slice(start, copied.Length - start);
        return parts;
    }
}

/// <summary>A payload that a frame borrows.</summary>
/// <param name="Position">Its place among the bytes that were copied into the frame.</param>
internal readonly record struct Loan(int Position, BufferSlice Payload);
