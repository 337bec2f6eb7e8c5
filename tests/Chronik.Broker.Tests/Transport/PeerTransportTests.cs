using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Chronik.Broker.Transport;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Transport;

/// <summary>Connections between nodes, on the loopback interface.</summary>
public sealed class PeerTransportTests : IAsyncLifetime
{
    private TransportEnd _one = null!;
    private TransportEnd _two = null!;

    public async Task InitializeAsync() => (_one, _two) = (await TransportEnd.StartAsync(), await TransportEnd.StartAsync());

    public async Task DisposeAsync()
    {
        await _one.DisposeAsync();
        await _two.DisposeAsync();
    }

    [Fact]
    public async Task Both_ends_send_and_each_kind_arrives_in_order()
    {
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(_two);
        for (int i = 0; i < 1_000; i++)
        {
            from.Send(1, (byte)i);
            from.SendFrame(_one.Transport.System, [2, (byte)i, .. new byte[i * 10]]);
            to.Send((byte)i);
        }

        int[] seen = [0, 0, 0];
        for (int i = 0; i < 2_000; i++)
        {
            byte[] message = await to.NextAsync();
            Assert.Equal((byte)seen[message[0]]++, message[1]);
        }

        Assert.Equal([0, 1_000, 1_000], seen);
        for (int i = 0; i < 1_000; i++) Assert.Equal([(byte)i], await from.NextAsync());
    }

    [Fact]
    public async Task A_bare_frame_passes_Akka_by_while_the_connection_is_open()
    {
        Channel<byte[]> bare = Channel.CreateUnbounded<byte[]>();
        BareFrames.Of(_two.Transport.System).Receiver = frame => bare.Writer.TryWrite(frame.Bytes);
        Func<byte[], bool> send = BareFrames.Of(_one.Transport.System).SenderTo(_two.Address);
        Assert.False(send([1]));
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(_two);
        from.Send(2);
        Assert.True(send([3]));
        from.Send(4);
        Assert.Equal([2], await to.NextAsync());
        Assert.Equal([4], await to.NextAsync());
        Assert.True(bare.Reader.TryRead(out byte[]? arrived));
        Assert.Equal([3], arrived);
        from.Handle.Disassociate("the test ends it", NoLogger.Instance);
        Assert.False(send([5]));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_frame_of_100_MiB_arrives_and_so_does_an_envelope()
    {
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(_two);
        byte[] large = new byte[100 << 20];
        large[^1] = 7;
        from.SendFrame(_one.Transport.System, large);
        from.Send(large);
        for (int i = 0; i < 2; i++)
        {
            byte[] arrived = await to.NextAsync();
            Assert.True(large.AsSpan().SequenceEqual(arrived));
        }
    }

    [Fact]
    public async Task A_slow_peer_has_a_limited_queue_in_which_envelopes_go_first()
    {
        const int Sent = 100;
        await using TransportEnd small = await TransportEnd.StartAsync("maximum-frame-size = 8 MiB, send-buffer-size = 64 KiB");
        (TransportEnd.End from, TransportEnd.End to) = await small.ConnectAsync(_two, reads: false);
        for (byte i = 0; i < Sent; i++) Assert.True(from.SendFrame(small.Transport.System, [i, .. new byte[1 << 20]]));
        Assert.True(from.Send(Sent));
        to.Read();
        await small.Transport.Shutdown();
        List<byte> arrived = [];
        await foreach (byte[] message in to.Received.ReadAllAsync()) arrived.Add(message[0]);
        int envelopeAt = arrived.IndexOf(Sent);
        Assert.InRange(envelopeAt, 0, arrived.Count - 2);
        arrived.RemoveAt(envelopeAt);
        Assert.InRange(arrived.Count, 5, Sent / 2);
        Assert.Equal(Enumerable.Range(0, arrived.Count), arrived.Select(number => (int)number));
    }

    [Fact]
    public async Task Too_large_messages_are_dropped_and_logged_once()
    {
        await using TransportEnd small = await TransportEnd.StartAsync("maximum-frame-size = 1 MiB");
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(small);
        for (byte i = 0; i < 3; i++)
        {
            from.SendFrame(_one.Transport.System, new byte[2 << 20]);
            from.SendFrame(_one.Transport.System, [i]);
            Assert.Equal([i], await to.NextAsync());
        }

        string said = await SaidAsync(small);
        Assert.StartsWith($"The node at 127.0.0.1:{_one.Address.Port} sent a message that is larger", said, StringComparison.Ordinal);
        Assert.False(small.Said.Reader.TryRead(out _));
    }

    [Fact]
    public async Task Messages_written_before_closing_arrive()
    {
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(_two);
        for (int i = 0; i < 50; i++) from.SendFrame(_one.Transport.System, new byte[100_000]);
        from.Send(1);
        await _one.Transport.Shutdown();
        for (int i = 0; i < 51; i++) await to.NextAsync();
        await to.Received.Completion.WaitAsync(Eventually.Timeout);
        Assert.False(from.Send(2));
    }

    [Fact]
    public async Task A_returning_node_is_reached_again()
    {
        (TransportEnd.End from, _) = await _one.ConnectAsync(_two);
        int port = _two.Address.Port!.Value;
        await _two.DisposeAsync();
        await from.Received.Completion.WaitAsync(Eventually.Timeout);
        await Assert.ThrowsAsync<InvalidAssociationException>(() => _one.Transport.Associate(_two.Address));
        _two = await TransportEnd.StartAsync($"port = {port}");
        (from, TransportEnd.End to) = await _one.ConnectAsync(_two);
        from.Send(1);
        Assert.Equal([1], await to.NextAsync());
    }

    [Theory]
    [InlineData("hostname = localhost", "localhost")]
    [InlineData("hostname = \"::1\"", "[::1]")]
    [InlineData("hostname = 0.0.0.0, public-hostname = localhost", "localhost")]
    [InlineData("hostname = \"::\", public-hostname = \"127.0.0.1\"", "127.0.0.1")]
    public async Task Nodes_are_reached_by_name_and_by_address_of_either_family(string settings, string host)
    {
        await using TransportEnd named = await TransportEnd.StartAsync(settings);
        Assert.Equal(host, named.Address.Host);
        (TransportEnd.End from, TransportEnd.End to) = await _one.ConnectAsync(named);
        from.Send(1);
        Assert.Equal([1], await to.NextAsync());
    }

    [Fact]
    public async Task A_connection_with_a_wrong_address_is_refused_and_logged_on_both_sides()
    {
        Address wrong = _two.Address.WithHost("localhost");
        InvalidAssociationException refused =
            await Assert.ThrowsAsync<InvalidAssociationException>(() => _one.Transport.Associate(wrong));
        string why = $"it looks for localhost:{wrong.Port}, this is 127.0.0.1:{wrong.Port}";
        Assert.Contains(why, refused.Message, StringComparison.Ordinal);
        Assert.Equal($"The node at localhost:{wrong.Port} refuses the connection: {why}", await SaidAsync(_one));
        Assert.Equal($"The node at 127.0.0.1:{_one.Address.Port} is refused: {why}", await SaidAsync(_two));
    }

    [Fact]
    public async Task Each_attempt_to_connect_tells_whether_it_was_refused()
    {
        Channel<object> heard = Channel.CreateUnbounded<object>();
        ActorSystem system = _one.Transport.System;
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Listener(heard))), typeof(NodeDialed));
        await _one.ConnectAsync(_two);
        Assert.Equal(new NodeDialed($"127.0.0.1:{_two.Address.Port}", Refusal: null), await NextAsync());
        await Assert.ThrowsAsync<InvalidAssociationException>(() => _one.Transport.Associate(_two.Address.WithHost("localhost")));
        Assert.StartsWith("refuses the connection", (await NextAsync()).Refusal, StringComparison.Ordinal);

        async Task<NodeDialed> NextAsync() => (NodeDialed)await heard.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: x\r\n\r\n", "is not a Chronik node: it sent \"GET / HTTP/1\"")]
    [InlineData("\0\u0001", "is not a Chronik node: it sent \"..\"")]
    public async Task A_foreign_client_on_the_port_is_logged_once(string says, string reason)
    {
        foreach (bool isFirst in new[] { true, false })
        {
            using TcpClient client = await ClientAsync();
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(says));
            client.Client.Shutdown(SocketShutdown.Send);
            string end = $"{client.Client.LocalEndPoint}";
            await EndAsync(client);
            if (isFirst) Assert.Equal($"The node at {end} {reason}", await SaidAsync(_two));
        }

        Assert.False(_two.Said.Reader.TryRead(out _));
    }

    [Fact]
    public async Task A_port_check_is_not_logged()
    {
        using (TcpClient client = await ClientAsync())
        {
            client.Client.Shutdown(SocketShutdown.Send);
            await EndAsync(client);
        }

        Assert.False(_two.Said.Reader.TryRead(out _));
    }

    [Fact]
    public async Task A_connecting_node_of_an_old_release_is_logged_with_advice()
    {
        using TcpClient client = await ClientAsync();
        await client.GetStream().WriteAsync(OldGreeting([0, .. new byte[16]], "akka.tcp://chronik@old-1:9192", "akka.tcp://chronik@new:1"));
        Assert.EndsWith(TooOld, await SaidAsync(_two));

        // The answer is in a format that the old release understands.
        byte[] answer = new byte[10];
        await client.GetStream().ReadExactlyAsync(answer);
        Assert.Equal("AkRemote\u0002\0", Encoding.ASCII.GetString(answer));
    }

    [Fact]
    public async Task A_contacted_node_of_an_old_release_is_logged_with_advice()
    {
        using TcpListener old = new(IPAddress.Loopback, 0);
        old.Start();
        int port = ((IPEndPoint)old.LocalEndpoint).Port;
        Task<AssociationHandle> connecting = _one.Transport.Associate(_two.Address.WithPort(port));
        using TcpClient accepted = await old.AcceptTcpClientAsync();
        await accepted.GetStream().ReadExactlyAsync(new byte[12]);
        byte[] answer = OldGreeting([3, .. new byte[8]], $"akka.tcp://chronik@127.0.0.1:{port}", "it speaks version 2");
        await accepted.GetStream().WriteAsync(answer);
        await Assert.ThrowsAsync<InvalidAssociationException>(() => connecting);
        Assert.Equal($"The node at 127.0.0.1:{port} {TooOld}", await SaidAsync(_one));
    }

    [Fact]
    public async Task Failing_to_accept_connections_is_logged_once()
    {
        Queue<bool> works = new([false, false, false, true, false, false]);
        int accepted = 0;
        await PeerTransport.AcceptAsync(Accept, _ => accepted++, Logging.GetLogger(_one.Transport.System, "test"));
        Assert.Equal(1, accepted);
        for (int i = 0; i < 2; i++) Assert.StartsWith("Cannot accept connections", await SaidAsync(_one), StringComparison.Ordinal);
        Logging.GetLogger(_one.Transport.System, "test").Warning("the end");
        Assert.Equal("the end", await SaidAsync(_one));

        Task<PeerSocket> Accept() => !works.TryDequeue(out bool isOpen) ? throw new OperationCanceledException()
            : isOpen ? Task.FromResult<PeerSocket>(null!)
            : throw new SocketException((int)SocketError.TooManyOpenSockets);
    }

    /// <summary>A firewall can reset connections and refuse new ones while the node runs. But it never closes one.</summary>
    [Fact]
    public async Task Only_a_node_that_closed_a_connection_and_refuses_new_ones_has_ended()
    {
        Channel<object> heard = Channel.CreateUnbounded<object>();
        IActorRef listener = _one.Transport.System.ActorOf(Props.Create(() => new Listener(heard)));
        _one.Transport.System.EventStream.Subscribe(listener, typeof(NodeDisconnected));
        _one.Transport.System.EventStream.Subscribe(listener, typeof(NodeEnded));

        Assert.Equal(new NodeDisconnected(await LoseNodeAsync(closes: false)), await NextAsync());
        Address closed = await LoseNodeAsync(closes: true);
        Assert.Equal(new NodeDisconnected(closed), await NextAsync());
        Assert.Equal(new NodeEnded(closed), await NextAsync());

        Task<object> NextAsync() => heard.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task The_close_of_a_replaced_connection_does_not_make_a_later_reset_an_end()
    {
        FakeTimeProvider time = new();
        _one.Transport.Time = time;
        Channel<object> heard = Channel.CreateUnbounded<object>();
        IActorRef listener = _one.Transport.System.ActorOf(Props.Create(() => new Listener(heard)));
        _one.Transport.System.EventStream.Subscribe(listener, typeof(NodeDisconnected));
        _one.Transport.System.EventStream.Subscribe(listener, typeof(NodeEnded));
        using Socket port = PeerSocket.Listen(IPAddress.Loopback, 0, 10);
        Address node = _two.Address.WithPort(((IPEndPoint)port.LocalEndPoint!).Port);
        (Socket replaced, TransportEnd.End replacedEnd) = await ConnectAsync(port, node);
        using Socket successor = await ConnectWithoutFlagsAsync(port, node);
        replaced.Close();
        await replacedEnd.Received.Completion.WaitAsync(Eventually.Timeout);
        time.Advance(2 * PeerTransport.EndsWithin);

        port.Dispose();
        successor.LingerState = new LingerOption(enable: true, seconds: 0);
        successor.Close();
        Assert.Equal(new NodeDisconnected(node.WithProtocol($"akka.{node.Protocol}")), await NextAsync());
        Address closed = await LoseNodeAsync(closes: true);
        Assert.Equal(new NodeDisconnected(closed), await NextAsync());
        Assert.Equal(new NodeEnded(closed), await NextAsync());

        Task<object> NextAsync() => heard.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task A_node_whose_port_closes_after_its_connections_has_ended()
    {
        _one.Transport.Time = new FakeTimeProvider();
        ChannelReader<object> ended = ListenForEnds();
        using Socket port = PeerSocket.Listen(IPAddress.Loopback, 0, 10);
        Address node = _two.Address.WithPort(((IPEndPoint)port.LocalEndPoint!).Port);
        (await ConnectWithoutFlagsAsync(port, node)).Close();
        using Socket probe = await port.AcceptAsync().WaitAsync(Eventually.Timeout);

        port.Dispose();
        probe.Close(timeout: 0); // Resets the connection.

        NodeEnded expected = new(node.WithProtocol($"akka.{node.Protocol}"));
        Assert.Equal(expected, await ended.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));
    }

    [Fact]
    public async Task A_node_that_resets_a_probe_but_takes_the_next_has_not_ended()
    {
        _one.Transport.Time = new FakeTimeProvider();
        ChannelReader<object> ended = ListenForEnds();
        using Socket port = PeerSocket.Listen(IPAddress.Loopback, 0, 10);
        (await ConnectWithoutFlagsAsync(port, _two.Address.WithPort(((IPEndPoint)port.LocalEndPoint!).Port))).Close();

        (await port.AcceptAsync().WaitAsync(Eventually.Timeout)).Close(timeout: 0);
        using Socket second = await port.AcceptAsync().WaitAsync(Eventually.Timeout);

        Address other = await LoseNodeAsync(closes: true);
        Assert.Equal(new NodeEnded(other), await ended.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));
    }

    private ChannelReader<object> ListenForEnds()
    {
        Channel<object> heard = Channel.CreateUnbounded<object>();
        ActorSystem system = _one.Transport.System;
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Listener(heard))), typeof(NodeEnded));
        return heard.Reader;
    }

    private const string TooOld =
        "runs a release that cannot form a cluster with this one: stop all nodes, then start all of them on the same version "
        + "(docs/operate/cluster.md)";

    /// <summary>The first bytes of release 1: a preface, some numbers, two texts.</summary>
    private static byte[] OldGreeting(byte[] numbers, string from, string text)
    {
        byte[] body =
            [.. numbers, (byte)from.Length, 0, .. Encoding.ASCII.GetBytes(from), (byte)text.Length, 0, .. Encoding.ASCII.GetBytes(text)];
        return [.. "AkRemote"u8, 1, 0, (byte)body.Length, 0, .. body];
    }

    /// <summary>Connects to a node, then closes its port, and closes or resets the connection.</summary>
    private async Task<Address> LoseNodeAsync(bool closes)
    {
        using Socket port = PeerSocket.Listen(IPAddress.Loopback, 0, 10);
        Address node = _two.Address.WithPort(((IPEndPoint)port.LocalEndPoint!).Port);
        using Socket connection = await ConnectWithoutFlagsAsync(port, node);
        port.Dispose();
        if (!closes) connection.LingerState = new LingerOption(enable: true, seconds: 0);
        connection.Close();
        return node.WithProtocol($"akka.{node.Protocol}");
    }

    /// <summary>Connects to a port, and answers there with a bare greeting. Returns that node's end.</summary>
    private async Task<Socket> ConnectWithoutFlagsAsync(Socket port, Address node) => (await ConnectAsync(port, node)).Theirs;

    private async Task<(Socket Theirs, TransportEnd.End Ours)> ConnectAsync(Socket port, Address node)
    {
        Task<AssociationHandle> connecting = _one.Transport.Associate(node);
        Socket connection = await port.AcceptAsync();
        await connection.ReceiveAsync(new byte[1_000]);
        byte[] welcome = [.. "AkRemote"u8, 2, 0, 4, 0, 0, 0, 0, 0];
        await connection.SendAsync(welcome);
        return (connection, new TransportEnd.End(await connecting, reads: true));
    }

    private async Task<TcpClient> ClientAsync()
    {
        TcpClient client = new(AddressFamily.InterNetwork);
        await client.ConnectAsync(IPAddress.Loopback, _two.Address.Port!.Value);
        return client;
    }

    private static async Task EndAsync(TcpClient client)
    {
        byte[] rest = new byte[1_000];
        try
        {
            while (await client.Client.ReceiveAsync(rest).WaitAsync(Eventually.Timeout) > 0) { }
        }
        catch (SocketException)
        {
            // The connection was closed with unread data.
        }
    }

    private static Task<string> SaidAsync(TransportEnd end) =>
        end.Said.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    private sealed class Listener : ReceiveActor
    {
        public Listener(Channel<object> heard) => ReceiveAny(message => heard.Writer.TryWrite(message));
    }
}
