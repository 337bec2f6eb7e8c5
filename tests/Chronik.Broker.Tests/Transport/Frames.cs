using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Tests.Transport;

/// <summary>Converts between the forms of a frame and its bytes.</summary>
internal static class Frames
{
    /// <summary>A copy of the frame that a hub sends, as a socket would make it.</summary>
    public static byte[] BytesOf(object message) => message is LentFrame lent ? lent.TakeCopy() : [.. ((PeerFrame)message).Bytes];

    /// <summary>A frame of three parts, so that pieces begin and end inside and between them.</summary>
    public static LentFrame Lend(byte[] bytes, BufferPool pool)
    {
        int third = bytes.Length / 3;
        return new LentFrame([pool.Copy(bytes.AsSpan(..third)), pool.Copy(bytes.AsSpan(third..^third)), pool.Copy(bytes.AsSpan(^third..))]);
    }

    /// <summary>Null when the frame was lost.</summary>
    public static byte[]? Collect(FrameTicket ticket)
    {
        PooledBuffer? frame = SideFrames.Collect(ticket);
        byte[]? bytes = frame?.Span.ToArray();
        frame?.Release();
        return bytes;
    }
}
