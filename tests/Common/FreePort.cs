using System.Net;
using System.Net.Sockets;

namespace Chronik.Tests;

/// <summary>Ports on loopback for servers that cannot listen on port 0, or that must get the same port again.</summary>
internal static class FreePort
{
    /// <summary>This class gives only lower ports.</summary>
    public const int End = First + Count;

    // Systems give ports from 32768 on to outgoing connections, which could take a port before its server does.
    private const int First = 10_000;
    private const int Count = 22_000;

    // A random start keeps test processes apart.
    private static int _next = Random.Shared.Next(Count);

    /// <summary>A port that is free for TCP and UDP, and that no other test of this process gets.</summary>
    /// <param name="count">So many ports in a row are free, from the result on.</param>
    public static int Next(int count = 1)
    {
        for (int tried = 0; tried < Count; tried++)
        {
            int first = First + ((Interlocked.Add(ref _next, count) - count) % Count);
            if (Enumerable.Range(first, count).All(IsFree)) return first;
        }

        throw new InvalidOperationException("no port is free");
    }

    private static bool IsFree(int port) =>
        IsFree(port, SocketType.Stream, ProtocolType.Tcp) && IsFree(port, SocketType.Dgram, ProtocolType.Udp);

    private static bool IsFree(int port, SocketType type, ProtocolType protocol)
    {
        using Socket socket = new(AddressFamily.InterNetwork, type, protocol);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            return false; // Windows denies access to the ports that it has reserved.
        }
    }
}
