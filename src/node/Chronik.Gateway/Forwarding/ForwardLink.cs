using System.Buffers.Binary;
using System.Diagnostics;
using System.Net.Sockets;
using System.Threading.Channels;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Lookups;
using Chronik.Protocol;
using Chronik.Protocol.Clients;

namespace Chronik.Gateway.Forwarding;

/// <summary>
/// A connection to another node's Kafka port, for one client connection. Requests arrive and are answered in the order in which they were
/// sent. The first failure ends the link. Each call is answered exactly once, even after a failure.
/// </summary>
/// <remarks>
/// <code>
///   connection actor --Send--> calls --writer--> socket --> the leader
///   caller &lt;--Answered-- in flight &lt;--reader-- socket &lt;--
/// </code>
/// Thread-safe. The client's in-flight limits bound the queue.
/// </remarks>
internal sealed class ForwardLink : IDisposable
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(250);

    private readonly GatewayServices _services;
    private readonly BrokerAddress _leader;
    private readonly Action _lostWithoutAcks;
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Channel<ForwardedCall> _calls = Channel.CreateUnbounded<ForwardedCall>(new() { SingleReader = true });
    private readonly Queue<ForwardedCall> _inFlight = new(); // Sent, or about to be. Guarded by its own lock.
    private readonly CancellationTokenSource _closing = new();
    private ForwardedCall? _writingWithoutAcks; // A request without an answer (acks=0) that is being sent.
    private Stream? _tls;
    private int _correlationId;
    private long _loggedInAt;
    private TimeSpan? _renewAfter = TimeSpan.Zero; // Null if the login never ends.
    private TimeSpan _longestWait; // Of the calls since the last login, also those with acks=0: the leader finishes them first.
    private bool _isLoggingIn;
    private bool _hasSentWithoutAcks;
    private bool _hasEnded; // Guarded by the lock of _inFlight.

    /// <summary>Starts to connect.</summary>
    /// <param name="lostWithoutAcks">Called when the link breaks after it carried a request without an answer (acks=0).</param>
    public ForwardLink(GatewayServices services, BrokerAddress leader, Action lostWithoutAcks)
    {
        _services = services;
        _leader = leader;
        _lostWithoutAcks = lostWithoutAcks;
        _ = RunAsync();
    }

    /// <summary>True once the link has ended: new calls fail.</summary>
    public bool HasEnded
    {
        get
        {
            lock (_inFlight) return _hasEnded;
        }
    }

    /// <summary>Sends a request. The memory that its message points into must stay valid until the call is answered.</summary>
    public void Send(ForwardedCall call)
    {
        if (!_calls.Writer.TryWrite(call)) call.Answered(null);
    }

    /// <summary>Ends the link. Calls without an answer fail.</summary>
    public void Dispose()
    {
        _hasSentWithoutAcks = false; // The client is gone, so there is nothing to report.
        _closing.Cancel();
    }

    private async Task RunAsync()
    {
        try
        {
            // A dead node may not close or refuse connections, so connecting has a time limit.
            using (CancellationTokenSource connecting = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token))
            {
                connecting.CancelAfter(_services.Limits.ForwardPatience);
                await _socket.ConnectAsync(_leader.Host, _leader.Port, connecting.Token).ConfigureAwait(false);
                if (_services.ForwardingTls is { } tls)
                    _tls = await tls.SecureAsync(_socket, _leader.Host, connecting.Token).ConfigureAwait(false);
            }

            Task[] all = [WriteAsync(), ReadAsync(), WatchAsync()];
            Task first = await Task.WhenAny(all).ConfigureAwait(false);
            _closing.Cancel();
            _socket.Dispose();
            await Task.WhenAll(all).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // The log must say why a login has failed. The writer knows of a refusal, and the reader of a closed connection.
            if (_isLoggingIn) await (all[0].IsFaulted ? all[0] : first).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ProtocolException)
        {
            Log.NotForwarded(_services.Log, _leader.Id, e.Message);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The leader cannot be reached; End fails the waiting calls.
        }
        finally
        {
            _socket.Dispose();
            End();
        }
    }

    /// <summary>The steps are ordinary calls, so a login can follow requests that are still unanswered.</summary>
    private async ValueTask LogInIfDueAsync()
    {
        bool isDue = _services.Time.GetElapsedTime(_loggedInAt) >= _renewAfter;
        if (!isDue || _services.Settings.InterBrokerLogin is not { } login) return;
        _isLoggingIn = true;
        SaslLogin steps = new(login);
        while (steps.Request is { } request)
        {
            TaskCompletionSource<ForwardedAnswer?> answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
            ForwardedCall step = new(request, SaslLogin.Version, ExpectsAnswer: true, _longestWait, got => answered.TrySetResult(got));
            await WriteAsync(step).ConfigureAwait(false);
            using CancellationTokenRegistration closed = _closing.Token.Register(() => answered.TrySetCanceled(_closing.Token));
            ForwardedAnswer? answer = await answered.Task.ConfigureAwait(false);
            steps.Advance(answer?.Response ?? throw new IOException("the answer to a login cannot be read"));
        }

        if (steps.Refusal is { } refusal) throw new IOException($"{_leader.Host}:{_leader.Port} refuses the login of {login}: {refusal}");
        _loggedInAt = _services.Time.GetTimestamp();
        _renewAfter = steps.RenewAfter;
        _longestWait = TimeSpan.Zero;
        _isLoggingIn = false;
    }

    private async Task WriteAsync()
    {
        await LogInIfDueAsync().ConfigureAwait(false); // At once: the leader logs a failed login if none comes.

        // A call stays in the channel during a login, so that End finds it. An idle link may let its login end: the leader still accepts
        // a new one (KIP-368).
        while (await _calls.Reader.WaitToReadAsync(_closing.Token).ConfigureAwait(false))
        {
            await LogInIfDueAsync().ConfigureAwait(false);
            if (_calls.Reader.TryRead(out ForwardedCall? call)) await WriteAsync(call).ConfigureAwait(false);
        }
    }

    private async ValueTask WriteAsync(ForwardedCall call)
    {
        call.SentAt = Stopwatch.GetTimestamp();
        if (call.MaxWait > _longestWait) _longestWait = call.MaxWait;
        if (!call.ExpectsAnswer) _writingWithoutAcks = call;
        else lock (_inFlight) _inFlight.Enqueue(call);
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, call.Message, call.Version, ++_correlationId, Forwarder.ClientIdOf(_services.Node.Id));
        foreach (ResponseChunk chunk in writer.Chunks)
        {
            ReadOnlyMemory<byte> bytes = chunk.Records is null ? chunk.Bytes : ((MemoryRecords)chunk.Records).Memory;
            if (_tls is not null)
            {
                await _tls.WriteAsync(bytes, _closing.Token).ConfigureAwait(false);
                continue;
            }

            while (!bytes.IsEmpty)
            {
                int sent = await _socket.SendAsync(bytes, _closing.Token).ConfigureAwait(false);
                bytes = bytes[sent..];
            }
        }

        if (call.ExpectsAnswer) return;
        _hasSentWithoutAcks = true;
        _writingWithoutAcks = null;
        call.Answered(ForwardedCall.NoAnswer);
    }

    private async Task ReadAsync()
    {
        byte[] lengthPrefix = new byte[sizeof(int)];
        while (true)
        {
            await ReceiveExactlyAsync(lengthPrefix).ConfigureAwait(false);
            int length = BinaryPrimitives.ReadInt32BigEndian(lengthPrefix);
            if (length < sizeof(int) || length > _services.Limits.MaxRequestBytes)
                throw new IOException($"a response cannot have {length} bytes");
            ForwardedCall call;
            lock (_inFlight) call = _inFlight.Peek();
            if (call.Reserve is { } reserve && !await reserve(length).WaitAsync(_closing.Token).ConfigureAwait(false)) return;
            byte[] frame = new byte[length];
            await ReceiveExactlyAsync(frame).ConfigureAwait(false);
            lock (_inFlight) _inFlight.Dequeue();
            IResponseMessage? response = null;
            try
            {
                response = RequestDecoder.ReadResponse(call.Message.ApiKey, call.Version, frame, out _);
            }
            finally
            {
                call.Answered(response is null ? null : new ForwardedAnswer(response));
            }
        }
    }

    private async Task ReceiveExactlyAsync(Memory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int read = _tls is null
                ? await _socket.ReceiveAsync(bytes, _closing.Token).ConfigureAwait(false)
                : await _tls.ReadAsync(bytes, _closing.Token).ConfigureAwait(false);
            if (read == 0) throw new IOException("the leader closed the connection");
            bytes = bytes[read..];
        }
    }

    /// <summary>Returns when the leader's node is unreachable, or the oldest call has waited too long.</summary>
    private async Task WatchAsync()
    {
        while (true)
        {
            await Task.Delay(WatchInterval, _services.Time, _closing.Token).ConfigureAwait(false);
            if (!_services.Node.IsReachable(_leader.Id)) return;
            lock (_inFlight)
            {
                if (_inFlight.TryPeek(out ForwardedCall? oldest)
                    && Stopwatch.GetElapsedTime(oldest.SentAt) > oldest.MaxWait + _services.Limits.ForwardPatience) return;
            }
        }
    }

    private void End()
    {
        _calls.Writer.TryComplete();
        List<ForwardedCall> lost = [];
        lock (_inFlight)
        {
            _hasEnded = true;
            lost.AddRange(_inFlight);
            _inFlight.Clear();
        }

        if (_writingWithoutAcks is not null) lost.Add(_writingWithoutAcks);
        while (_calls.Reader.TryRead(out ForwardedCall? call)) lost.Add(call);
        foreach (ForwardedCall call in lost) call.Answered(null);
        if (_hasSentWithoutAcks) _lostWithoutAcks();
    }
}

/// <summary>A request to another node.</summary>
/// <param name="Version">The version that the client uses.</param>
/// <param name="ExpectsAnswer">False with acks=0.</param>
/// <param name="MaxWait">How long the request allows the leader to wait before it answers.</param>
/// <param name="Answered">Called once, on any thread; with null when the leader was lost.</param>
internal sealed record ForwardedCall(
    IRequestMessage Message, short Version, bool ExpectsAnswer, TimeSpan MaxWait, Action<ForwardedAnswer?> Answered)
{
    /// <summary>The result of a call without an answer (acks=0), once it was sent.</summary>
    public static readonly ForwardedAnswer NoAnswer = new(Response: null);

    /// <summary>Waits for memory before the answer is read; null for an answer that the client's request has counted.</summary>
    public Func<int, Task<bool>>? Reserve { get; init; }

    /// <summary>As a <see cref="Stopwatch"/> timestamp.</summary>
    public long SentAt { get; set; }
}

/// <summary>Another node's answer.</summary>
/// <param name="Response">Null when no answer was expected.</param>
internal sealed record ForwardedAnswer(IResponseMessage? Response);
