using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Chronik.Protocol;

namespace Chronik.Client.Tests;

/// <summary>What the network does with a request.</summary>
internal enum Fate
{
    Passed,

    /// <summary>It never arrives, and the connection breaks.</summary>
    Dropped,

    /// <summary>It arrives, but the connection breaks before the answer.</summary>
    Unanswered,

    /// <summary>The connection breaks, and it arrives with <see cref="FaultyNetwork.DeliverLateAsync"/>.</summary>
    Late,

    /// <summary>It passes, and arrives once more with <see cref="FaultyNetwork.DeliverLateAsync"/>.</summary>
    Repeated,
}

/// <param name="Connection">Counts the connections of the network, from 1.</param>
internal sealed record SeenRequest(int Connection, byte[] Frame)
{
    public ApiKey Api => (ApiKey)BinaryPrimitives.ReadInt16BigEndian(Frame.AsSpan(sizeof(int)));

    public bool Contains(string text) => Frame.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0;
}

/// <summary>A port in front of one broker. The test decides the fate of each request. Answers name this port as the broker's.</summary>
internal sealed class FaultyNetwork : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<byte[]> _late = new();
    private readonly (string Host, int Port) _broker;
    private int _accepted;
    private int _open;

    public FaultyNetwork(string broker)
    {
        _broker = BrokerSocket.Parse(broker);
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>May take its time, which delays the request and all behind it.</summary>
    public Func<SeenRequest, Task<Fate>> Decide { get; set; } = _ => Task.FromResult(Fate.Passed);

    public int Accepted => Volatile.Read(ref _accepted);

    public int Open => Volatile.Read(ref _open);

    public int LateRequests => _late.Count;

    public void Treat(Func<SeenRequest, Fate> decide) => Decide = request => Task.FromResult(decide(request));

    /// <summary>Completes when the broker has answered all late requests.</summary>
    public async Task DeliverLateAsync()
    {
        using TcpClient broker = new();
        await broker.ConnectAsync(_broker.Host, _broker.Port);
        while (_late.TryDequeue(out byte[]? frame)) await AskAsync(broker.GetStream(), frame);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            TcpClient client = await _listener.AcceptTcpClientAsync(_stop.Token);
            Interlocked.Increment(ref _open);
            _ = RelayAsync(client, Interlocked.Increment(ref _accepted));
        }
    }

    private async Task RelayAsync(TcpClient client, int number)
    {
        using TcpClient broker = new() { NoDelay = true };
        try
        {
            client.NoDelay = true;
            await broker.ConnectAsync(_broker.Host, _broker.Port, _stop.Token);
            while (true)
            {
                SeenRequest request = new(number, await ReadAsync(client.GetStream()));
                Fate fate = await Decide(request).WaitAsync(_stop.Token);
                if (fate is Fate.Late or Fate.Repeated) _late.Enqueue(request.Frame);
                if (fate is Fate.Late or Fate.Dropped) return;
                byte[] answer = await AskAsync(broker.GetStream(), request.Frame);
                if (fate == Fate.Unanswered) return;
                await client.GetStream().WriteAsync(WithOwnPort(answer), _stop.Token);
            }
        }
        finally
        {
            client.Dispose();
            Interlocked.Decrement(ref _open);
        }
    }

    private async Task<byte[]> AskAsync(NetworkStream broker, byte[] frame)
    {
        await broker.WriteAsync(frame, _stop.Token);
        return await ReadAsync(broker);
    }

    private async Task<byte[]> ReadAsync(NetworkStream stream)
    {
        byte[] frame = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(frame, _stop.Token);
        Array.Resize(ref frame, sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(frame));
        await stream.ReadExactlyAsync(frame.AsMemory(sizeof(int)), _stop.Token);
        return frame;
    }

    // In each version of each answer, a broker's port follows its host.
    private byte[] WithOwnPort(byte[] answer)
    {
        byte[] named = [.. Encoding.UTF8.GetBytes(_broker.Host), 0, 0, (byte)(_broker.Port >> 8), (byte)_broker.Port];
        if (answer.AsSpan().IndexOf(named) is >= 0 and int at)
            BinaryPrimitives.WriteInt32BigEndian(answer.AsSpan(at + _broker.Host.Length), ((IPEndPoint)_listener.LocalEndpoint).Port);
        return answer;
    }
}
