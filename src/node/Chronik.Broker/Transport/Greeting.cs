using System.Buffers.Binary;
using System.Text;

namespace Chronik.Broker.Transport;

/// <summary>
/// The first bytes in each direction: 8 bytes of magic, u16 version, u16 length, two texts, each with a u16 length, and a byte of flags.
/// The node that opens the connection speaks first.
/// </summary>
/// <param name="From">The sender's public address.</param>
/// <param name="Text">
/// From the connecting node: the address that it wants to reach. In the answer: why the connection is refused, or empty.
/// </param>
internal sealed record Greeting(string From, string Text)
{
    private const ushort Version = 2;
    private const int VersionAt = 8;
    private const int LengthAt = 10;
    private const int PrefaceBytes = 12; // Magic, version and length.
    private const int MaximumBytes = 2 << 10;
    private const byte BareFlag = 1; // The last release sends BareFrames only to a node that sets it.

    private static ReadOnlySpan<byte> Magic => "AkRemote"u8;

    public Task SendAsync(PeerSocket socket)
    {
        byte[] bytes = new byte[PrefaceBytes + MaximumBytes];
        int textAt = Write(bytes, PrefaceBytes, From);
        int end = Write(bytes, textAt, Text);
        bytes[end++] = BareFlag;
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(VersionAt), Version);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(LengthAt), (ushort)(end - PrefaceBytes));
        return socket.SendAsync([new ArraySegment<byte>(bytes, 0, end)]);
    }

    /// <summary>Reads the other end's greeting; null when it closes without one.</summary>
    /// <exception cref="PeerRejectedException">The other end is not a node of this version.</exception>
    public static async Task<Greeting?> ReceiveAsync(PeerSocket socket, CancellationToken cancellation)
    {
        byte[] preface = new byte[PrefaceBytes];
        int received = await FillAsync(socket, preface, cancellation).ConfigureAwait(false);
        if (received == 0) return null;
        if (received < PrefaceBytes || !preface.AsSpan(0, Magic.Length).SequenceEqual(Magic))
            throw new PeerRejectedException($"is not a Chronik node: it sent \"{Printable(preface.AsSpan(0, received))}\"");
        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(preface.AsSpan(VersionAt));
        byte[] rest = new byte[Math.Min((int)BinaryPrimitives.ReadUInt16LittleEndian(preface.AsSpan(LengthAt)), MaximumBytes)];
        int length = await FillAsync(socket, rest, cancellation).ConfigureAwait(false);
        if (version != Version)
        {
            throw new PeerRejectedException(
                "runs a release that cannot form a cluster with this one: stop all nodes, then start all of them on the same version "
                + "(docs/operate/cluster.md)");
        }

        if (length != rest.Length || Read(rest, 0, out int textAt) is not { } address || Read(rest, textAt, out _) is not { } text)
            throw new PeerRejectedException("sent a damaged greeting");
        return new Greeting(address, text);
    }

    private static async Task<int> FillAsync(PeerSocket socket, Memory<byte> bytes, CancellationToken cancellation)
    {
        int filled = 0;
        while (filled < bytes.Length)
        {
            int read = await socket.ReceiveAsync(bytes[filled..], cancellation).ConfigureAwait(false);
            if (read <= 0) break;
            filled += read;
        }

        return filled;
    }

    /// <summary>Writes a text after its length, and returns the position after the text.</summary>
    private static int Write(byte[] to, int at, string text)
    {
        // A long text is cut. Each of the two texts gets half of the room, less its length prefix and the byte of flags.
        Encoding.UTF8.GetEncoder().Convert(
            text, to.AsSpan(at + sizeof(ushort), (MaximumBytes / 2) - sizeof(ushort) - 1), flush: true,
            out _, out int length, out _);
        BinaryPrimitives.WriteUInt16LittleEndian(to.AsSpan(at), (ushort)length);
        return at + sizeof(ushort) + length;
    }

    private static string? Read(ReadOnlySpan<byte> from, int at, out int next)
    {
        next = at + sizeof(ushort);
        if (next > from.Length) return null;
        int length = BinaryPrimitives.ReadUInt16LittleEndian(from[at..]);
        if (next + length > from.Length) return null;
        string text = Encoding.UTF8.GetString(from.Slice(next, length));
        next += length;
        return text;
    }

    private static string Printable(ReadOnlySpan<byte> bytes)
    {
        StringBuilder text = new();
        foreach (byte b in bytes) text.Append(b is >= 0x20 and < 0x7f ? $"{(char)b}" : ".");
        return text.ToString();
    }
}

/// <summary>
/// The other end of a connection is not a node that this one can talk to. The log puts the node's address in front of the message.
/// </summary>
internal sealed class PeerRejectedException(string message) : Exception(message)
{
    /// <summary>The node's public address, if it is known.</summary>
    public string? Node { get; init; }
}
