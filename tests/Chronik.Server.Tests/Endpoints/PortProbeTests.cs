using System.Net;
using System.Net.Sockets;
using Chronik.Server.Hosting;

namespace Chronik.Server.Tests.Endpoints;

public sealed class PortProbeTests
{
    [Fact]
    public void The_probe_of_a_port_accepts_nobody_and_notices_a_listener()
    {
        using Socket probe = HostPorts.Probe(new IPEndPoint(IPAddress.Loopback, 0));
        probe.Blocking = false;
        Assert.Throws<InvalidOperationException>(probe.Accept);
        probe.Listen();
        Assert.Throws<SocketException>(() => HostPorts.Probe((IPEndPoint)probe.LocalEndPoint!));
    }
}
