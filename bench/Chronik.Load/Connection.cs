using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using Chronik.Protocol;

namespace Chronik.Load;

/// <summary>A blocking connection. One thread may send while another receives.</summary>
internal sealed class Connection : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly SslStream? _tls;
    private BufferedStream? _input; // Reads several small responses with one system call; large reads pass it.
    private byte[] _buffer = new byte[64 * 1024];
    private int _correlation;

    public Connection(LoadOptions options) : this(options, options.Host, options.Port)
    {
    }

    /// <summary>Connects to one of several brokers, as the options say how.</summary>
    public Connection(LoadOptions options, string host, int port) : this(host, port)
    {
        if (!options.Tls) return;
        // The broker's work is measured, so any certificate will do.
        _tls = new SslStream(new NetworkStream(_socket), false, (_, _, _, _) => true);
        _tls.AuthenticateAsClient(host);
    }

    public Connection(string host, int port, int timeoutMs = 30_000)
    {
        _socket.SendTimeout = _socket.ReceiveTimeout = timeoutMs;
        _socket.Connect(host, port);
    }

    public void Send(byte[] frame)
    {
        RequestWriter.StampCorrelation(frame, ++_correlation);
        if (_tls is not null)
        {
            _tls.Write(frame);
            return;
        }

        for (int sent = 0; sent < frame.Length;)
        {
            sent += _socket.Send(frame, sent, frame.Length - sent, SocketFlags.None);
        }
    }

    /// <summary>The body of the next response, after its correlation id; valid until the next call.</summary>
    public ReadOnlySpan<byte> Receive()
    {
        Fill(4);
        int length = BinaryPrimitives.ReadInt32BigEndian(_buffer);
        if (length > _buffer.Length)
        {
            _buffer = new byte[length + (length / 4)];
        }

        Fill(length);
        return _buffer.AsSpan(4, length - 4);
    }

    public ReadOnlySpan<byte> Ask(RequestWriter request)
    {
        Send(request.Frame());
        return Receive();
    }

    /// <summary>The response is valid until the next call.</summary>
    public TResponse Ask<TResponse>(IRequestMessage<TResponse> request, short version)
        where TResponse : IResponseMessage
    {
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, version, 0, "load");
        Send(writer.ToArray());
        int length = Receive().Length + sizeof(int);
        return (TResponse)RequestDecoder.ReadResponse(request.ApiKey, version, _buffer.AsMemory(0, length), out _);
    }

    public void Dispose()
    {
        _input?.Dispose();
        _tls?.Dispose();
        _socket.Dispose();
    }

    /// <summary>Creates the topic if necessary, and waits for the leaders; returns the number of partitions.</summary>
    public int EnsureTopic(LoadOptions options)
    {
        if (Locate(options.Topic).Leaders is { Length: > 0 } there && !there.Contains(-1))
        {
            return there.Length;
        }

        CreateTopics([options.Topic], options.Partitions, options.Configs, options.Replicas);
        int partitions = AwaitLeaders(options.Topic);
        // The leader in the metadata may not know yet that it leads.
        Thread.Sleep(500);
        return partitions;
    }

    public void CreateTopics(
        IReadOnlyList<string> names, int partitions, IReadOnlyList<(string Key, string Value)> configs, short replicas = 1)
    {
        RequestWriter request = new RequestWriter(Api.CreateTopics, 4).Int32(names.Count);
        foreach (string name in names)
        {
            request.String(name).Int32(partitions).Int16(replicas).Int32(0).Int32(configs.Count);
            foreach ((string key, string value) in configs)
            {
                request.String(key).String(value);
            }
        }

        ResponseReader response = new(Ask(request.Int32(30_000).Int8(0)));
        response.Int32();
        for (int topics = response.Int32(); topics > 0; topics--)
        {
            string? name = response.String();
            short error = response.Int16();
            string? message = response.String();
            const short AlreadyExists = 36;
            if (error is not (0 or AlreadyExists))
            {
                throw new LoadException($"create {name}: error {error} {message}");
            }
        }
    }

    public int AwaitLeaders(string topic)
    {
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < TimeSpan.FromSeconds(30); Thread.Sleep(5))
        {
            if (Locate(topic).Leaders is { Length: > 0 } leaders && !leaders.Contains(-1))
            {
                return leaders.Length;
            }
        }

        throw new LoadException($"topic {topic} has no leaders after 30 s");
    }

    public long[] ListOffsets(string topic, int partitions, long timestamp)
    {
        RequestWriter request = new RequestWriter(Api.ListOffsets, 2).Int32(-1).Int8(0).Int32(1).String(topic).Int32(partitions);
        for (int p = 0; p < partitions; p++)
        {
            request.Int32(p).Int64(timestamp);
        }

        ResponseReader response = new(Ask(request));
        long[] offsets = new long[partitions];
        response.Int32();
        response.Int32();
        response.String();
        for (int left = response.Int32(); left > 0; left--)
        {
            int partition = response.Int32();
            if (response.Int16() is not 0 and var error)
            {
                throw new LoadException($"offsets of {topic}-{partition}: error {error}");
            }

            response.Int64();
            offsets[partition] = response.Int64();
        }

        return offsets;
    }

    public (long Id, short Epoch) InitProducerId()
    {
        short error = 0;
        for (int attempt = 0; attempt < 50; attempt++)
        {
            ResponseReader response = new(Ask(new RequestWriter(Api.InitProducerId, 1).String(null).Int32(60_000)));
            response.Int32();
            error = response.Int16();
            if (error == 0)
            {
                return (response.Int64(), response.Int16());
            }

            // The coordinator may still be loading.
            Thread.Sleep(100);
        }

        throw new LoadException($"InitProducerId: error {error}");
    }

    /// <summary>The brokers, and the leader of each partition (-1 for none); no partitions if the topic does not exist.</summary>
    public (Dictionary<int, (string Host, int Port)> Brokers, int[] Leaders) Locate(string topic)
    {
        Dictionary<int, (string, int)> known = new Dictionary<int, (string, int)>();
        ResponseReader response = new(Ask(new RequestWriter(Api.Metadata, 4).Int32(1).String(topic).Int8(0)));
        response.Int32();
        for (int brokers = response.Int32(); brokers > 0; brokers--)
        {
            known[response.Int32()] = (response.String()!, response.Int32());
            response.String();
        }

        response.String();
        response.Int32();
        response.Int32();
        if (response.Int16() != 0)
        {
            return (known, []);
        }

        response.String();
        response.Int8();
        int[] leaders = new int[response.Int32()];
        for (int left = leaders.Length; left > 0; left--)
        {
            short error = response.Int16();
            int partition = response.Int32();
            int leader = response.Int32();
            leaders[partition] = error == 0 ? leader : -1;
            response.Skip(4 * response.Int32());
            response.Skip(4 * response.Int32());
        }

        return (known, leaders);
    }

    private void Fill(int count)
    {
        _input ??= new BufferedStream(_tls ?? (Stream)new NetworkStream(_socket), 1024);
        for (int filled = 0; filled < count;)
        {
            int received = _input.Read(_buffer, filled, count - filled);
            filled += received > 0 ? received : throw new IOException("the broker closed the connection");
        }
    }
}
