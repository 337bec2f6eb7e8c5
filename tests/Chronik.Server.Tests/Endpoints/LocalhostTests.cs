using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Chronik.Server.Hosting;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server.Tests.Endpoints;

/// <summary>With imitated sockets, because a machine for tests may lack IPv6.</summary>
public sealed class LocalhostTests
{
    private readonly Sockets _sockets = new();
    private readonly List<string> _warnings = [];

    [Theory]
    [InlineData("127.0.0.1:9092", "127.0.0.1:9092 [::1]:9092")]
    [InlineData("0.0.0.0:9092", "0.0.0.0:9092 [::1]:9092")]
    [InlineData("127.0.0.2:9092", "127.0.0.2:9092")]
    [InlineData("127.0.0.1:9092 [::1]:9092", "127.0.0.1:9092 [::1]:9092")]
    public async Task A_port_gets_no_other_address_than_that_of_IPv6_for_loopback(string configured, string bound)
    {
        await BindAsync(configured);
        Assert.Equal(bound, string.Join(' ', _sockets.Bound.Select(one => one.EndPoint)));
    }

    [Fact]
    public async Task Clients_of_both_addresses_count_as_the_same_host_and_none_is_lost_at_the_end()
    {
        IConnectionListener listener = await BindAsync("127.0.0.1:9092");
        foreach (Port port in _sockets.Bound) port.Connect();
        await listener.UnbindAsync();
        for (int i = 0; i < 2; i++)
        {
            ConnectionContext? client = await listener.AcceptAsync();
            Assert.Equal("127.0.0.1:5 127.0.0.1:9092", $"{client!.RemoteEndPoint} {client.LocalEndPoint}");
        }

        Assert.Null(await listener.AcceptAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_starts_without_the_second_address_and_warns_if_it_is_taken(bool isTaken)
    {
        _sockets.FailureOfV6 = isTaken ? new AddressInUseException("") : new SocketException((int)SocketError.AddressNotAvailable);
        Assert.Same(await BindAsync("127.0.0.1:9092"), Assert.Single(_sockets.Bound));
        Assert.Equal(isTaken ? 1 : 0, _warnings.Count);
    }

    private async Task<IConnectionListener> BindAsync(string addresses)
    {
        IPEndPoint[] configured = [.. addresses.Split(' ').Select(IPEndPoint.Parse)];
        LocalhostListenerFactory factory = new(_sockets, configured, _warnings.Add);
        IConnectionListener first = await factory.BindAsync(configured[0]);
        foreach (IPEndPoint other in configured[1..]) await factory.BindAsync(other);
        return first;
    }

    private sealed class Sockets : IConnectionListenerFactory
    {
        public List<Port> Bound { get; } = [];

        public Exception? FailureOfV6 { get; set; }

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            if (endpoint.AddressFamily == AddressFamily.InterNetworkV6 && FailureOfV6 is { } failure) throw failure;
            Bound.Add(new Port((IPEndPoint)endpoint));
            return new(Bound[^1]);
        }
    }

    private sealed class Port(IPEndPoint address) : IConnectionListener
    {
        private readonly Channel<ConnectionContext> _clients = Channel.CreateUnbounded<ConnectionContext>();

        public EndPoint EndPoint => address;

        public void Connect() => _clients.Writer.TryWrite(
            new DefaultConnectionContext { LocalEndPoint = address, RemoteEndPoint = new IPEndPoint(address.Address, 5) });

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await _clients.Reader.WaitToReadAsync(cancellationToken) ? await _clients.Reader.ReadAsync(cancellationToken) : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            _clients.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }
    }
}
