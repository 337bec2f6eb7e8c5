using System.Net.Sockets;

namespace Chronik.Broker.Transport;

internal static class SocketExtensions
{
    private const int TcpLevel = 6; // IPPROTO_TCP
    private const int TcpNotSentLowWater = 25; // TCP_NOTSENT_LOWAT

    /// <summary>
    /// Makes a send wait while Linux holds so many bytes that have not left yet. Unlike a small send buffer, this does not slow down a
    /// distant reader. A listener passes the limit on to the connections that it accepts.
    /// </summary>
    public static void LimitUnsent(this Socket socket, int bytes)
    {
        if (OperatingSystem.IsLinux()) socket.SetRawSocketOption(TcpLevel, TcpNotSentLowWater, BitConverter.GetBytes(bytes));
    }
}
