using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using System.Security.Cryptography;
using Chronik.Gateway.Clients;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Transport;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Gateway.Network;

/// <summary>Answers ApiVersions of a version. Returns the response, and the version in which it is written.</summary>
internal delegate (ApiVersionsResponse Response, short Version) ApiVersionsResponder(short version);

/// <summary>The login of one connection. A listener without logins has none.</summary>
/// <remarks>
/// The first login comes before the connection has an actor, so a client that has not logged in costs little: its requests
/// are small, are answered one after the other, and the time is limited. A client that logs in again does so between other requests,
/// through the handlers of SaslHandshake and SaslAuthenticate.
/// </remarks>
internal sealed class ClientLogin
{
    private const int LengthPrefixBytes = sizeof(int);
    private const int HeaderBytesMin = 8; // Key, version and correlation id.
    private const int InitialBufferBytes = 2 << 10; // A part of each connection's own memory. Only longer requests may have to wait.
    private const int FrameBytesMax = GatewayLimits.LoginRequestBytes;

    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Slows down clients that guess passwords, and those that reconnect at once. It is Kafka's delay.</summary>
    private static readonly TimeSpan FailureDelay = TimeSpan.FromMilliseconds(100);

    private readonly KafkaConnection _connection;
    private readonly SaslOptions _options;
    private readonly SaslSession _session;
    private string _clientId = ""; // Of the last request before the login.

    public ClientLogin(KafkaConnection connection, SaslOptions options)
    {
        _connection = connection;
        _options = options;
        _session = new SaslSession(options, () => Scram.TextOf(RandomNumberGenerator.GetBytes(32)));
    }

    /// <summary>Whether the connection has to be closed after the last answer.</summary>
    public bool HasFailed => _session.HasFailed;

    /// <summary>Whether the client used a delegation token. Such a client cannot create tokens.</summary>
    public bool IsByToken => _session.Identity?.IsByToken == true;

    /// <summary>The mechanism that the client has logged in with.</summary>
    public string? Mechanism => _session.Mechanism;

    private GatewayServices Services => _connection.Services;

    private long NowMs => Services.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>What to do with a request of a client that has logged in before.</summary>
    public RequestVerdict Check(short apiKey)
    {
        RequestVerdict verdict = _session.Check(apiKey, NowMs);
        if (verdict == RequestVerdict.Close && _session.IsLoggedIn)
            LogFailure("it did not log in again before its token or connections.max.reauth.ms ended its login");
        return verdict;
    }

    /// <summary>Serves the connection until the client has logged in. Returns false when the connection has to be closed.</summary>
    /// <param name="apiVersions">Clients ask for the API versions before they log in.</param>
    /// <param name="stopping">The server stops.</param>
    public async Task<bool> RunAsync(ApiVersionsResponder apiVersions, CancellationToken stopping)
    {
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        timeout.CancelAfter(LoginTimeout);
        try
        {
            while (!_session.IsLoggedIn)
            {
                using MemoryLease memory = Services.LoginMemory.NewLease();
                if (await ReadFrameAsync(memory, timeout.Token).ConfigureAwait(false) is not { } frame) return false;

                // The socket's thread reads for other connections, too, and checking a password takes milliseconds.
                byte[]? answer = await Task.Run(() => Answer(frame, apiVersions), CancellationToken.None).ConfigureAwait(false);
                if (_session.HasFailed) await Task.Delay(FailureDelay, stopping).ConfigureAwait(false);
                if (answer is not null) await SendAsync(answer, timeout.Token).ConfigureAwait(false);
                if (answer is null || _session.HasFailed) return false;
            }

            return true;
        }
        catch (OperationCanceledException)
        {
            if (!stopping.IsCancellationRequested) LogFailure($"no login within {LoginTimeout.TotalSeconds} s");
        }
        catch (ProtocolException e)
        {
            LogFailure($"malformed request: {e.Message}");
        }
        catch (Exception e) when (e is IOException or ConnectionAbortedException or SocketException)
        {
            // The client is gone.
        }

        return false;
    }

    /// <summary>Answers a handshake.</summary>
    public SaslHandshakeResponse Handshake(string mechanism, short version)
    {
        KafkaError error = _session.Handshake(mechanism, version, NowMs);
        if (error != KafkaError.None)
            LogFailure($"it wants {SaslStep.Shown(mechanism)}, but sasl.enabled.mechanisms is {string.Join(',', _options.Mechanisms)}");
        return new SaslHandshakeResponse { ErrorCode = (short)error, Mechanisms = [.. _options.Mechanisms] };
    }

    /// <summary>Answers a token of a client that logs in again; null: the connection has to be closed without an answer.</summary>
    public async Task<SaslAuthenticateResponse?> AuthenticateAgainAsync(ReadOnlyMemory<byte> token)
    {
        SaslAnswer answer = await Task.Run(() => Authenticate(token.Span)).ConfigureAwait(false);
        if (answer.Failure is not null) await Task.Delay(FailureDelay).ConfigureAwait(false);
        return ResponseOf(answer);
    }

    /// <summary>Checks a SASL token. When the first login succeeds, sets the connection's principal.</summary>
    private SaslAnswer Authenticate(ReadOnlySpan<byte> token)
    {
        bool isFirstLogin = _session.Identity is null;
        SaslAnswer answer = _session.Authenticate(token, Services.UsersAt(NowMs));
        if (answer.Failure is { } reason) LogFailure($"{_session.Mechanism}: {reason}");
        if (!isFirstLogin || _session.Identity is not { } identity) return answer;
        _connection.Principal = identity.Principal;
        Services.LoginLog.Succeeded(_connection.Client, _session.Mechanism!);
        return answer;
    }

    /// <summary>
    /// Null if this node cannot check the login now. Clients retry after a closed connection, but give up after an error.
    /// </summary>
    private static SaslAuthenticateResponse? ResponseOf(SaslAnswer answer) => answer.IsUndecided ? null : new()
    {
        ErrorCode = (short)answer.Error,
        ErrorMessage = answer.Message,
        AuthBytes = answer.Bytes,
        SessionLifetimeMs = answer.LifetimeMs,
    };

    /// <summary>The answer to a request before the login, as a frame; null: the connection has to be closed without one.</summary>
    private byte[]? Answer(byte[] frame, ApiVersionsResponder apiVersions)
    {
        using KafkaWriter writer = new();
        if (_session.ExpectsBareToken)
        {
            // After a handshake of version 0, both sides send SASL tokens without a Kafka header.
            SaslAnswer answer = Authenticate(frame);
            if (answer.Failure is not null) return null;
            int start = writer.BeginFrame();
            writer.WriteRaw(answer.Bytes);
            writer.EndFrame(start);
            return writer.ToArray();
        }

        if (frame.Length < HeaderBytesMin) throw new ProtocolException($"{frame.Length} bytes are too few");
        short key = BinaryPrimitives.ReadInt16BigEndian(frame);
        short version = BinaryPrimitives.ReadInt16BigEndian(frame.AsSpan(sizeof(short)));
        if (_session.Check(key, NowMs) != RequestVerdict.Serve)
        {
            LogFailure($"it sent {(ApiKey)key} without a login (set security.protocol and sasl.mechanism in the client)");
            return null;
        }

        KafkaReader reader = new(frame, Services.Limits.MaxRequestElements);
        RequestHeader header = RequestDecoder.ReadHeader(ref reader);
        _clientId = ClientText.Clean(header.ClientId ?? "");
        (IResponseMessage? response, short responseVersion) = Answer((ApiKey)key, version, ref reader, apiVersions);
        if (response is null) return null;
        int begin = writer.BeginFrame();
        new ResponseHeader { CorrelationId = header.CorrelationId }
            .Write(writer, ApiCatalog.Get((ApiKey)key).ResponseHeaderVersion(version));
        response.Write(writer, responseVersion);
        writer.EndFrame(begin);
        return writer.ToArray();
    }

    private (IResponseMessage? Response, short Version) Answer(
        ApiKey key, short version, ref KafkaReader reader, ApiVersionsResponder apiVersions)
    {
        if (key == ApiKey.ApiVersions)
        {
            (ApiVersionsResponse versions, short answered) = apiVersions(version);
            if (versions.ErrorCode != (short)KafkaError.None) return (versions, answered);
            ApiVersionsRequest request = (ApiVersionsRequest)RequestDecoder.Decode(key, version, ref reader);
            _connection.Software = (request.ClientSoftwareName, request.ClientSoftwareVersion);
            _session.VersionsAnswered();
            return (versions, answered);
        }

        return RequestDecoder.Decode(key, version, ref reader) switch
        {
            SaslHandshakeRequest handshake => (Handshake(handshake.Mechanism, version), version),
            SaslAuthenticateRequest token => (ResponseOf(Authenticate(token.AuthBytes.Span)), version),
            _ => throw new ProtocolException($"{key} is not part of a login"),
        };
    }

    /// <summary>
    /// The next request without its length prefix; null when the client has closed the connection, or speaks another protocol.
    /// </summary>
    private async Task<byte[]?> ReadFrameAsync(MemoryLease memory, CancellationToken cancellation)
    {
        if (await ReadAsync(LengthPrefixBytes, memory, cancellation).ConfigureAwait(false) is not { } bytes) return null;
        int size = BinaryPrimitives.ReadInt32BigEndian(bytes);
        if (size is >= 0 and <= FrameBytesMax) return await ReadAsync(size, memory, cancellation).ConfigureAwait(false);
        Services.Metrics.CountError("framing");
        LogFailure(ForeignProtocol.Describe(bytes, hasLogin: true)
            ?? $"{size} bytes are too many before a login: at most {FrameBytesMax}");
        return null;
    }

    /// <summary>Memory grows with the bytes that arrive, not with the announced size.</summary>
    private async Task<byte[]?> ReadAsync(int count, MemoryLease memory, CancellationToken cancellation)
    {
        byte[] bytes = new byte[Math.Min(count, InitialBufferBytes)];
        for (int filled = 0; filled < count;)
        {
            System.IO.Pipelines.ReadResult result = await _connection.Input.ReadAsync(cancellation).ConfigureAwait(false);
            int more = (int)Math.Min(result.Buffer.Length, count - filled);
            if (filled + more > bytes.Length)
            {
                int length = Math.Min(count, Math.Max(2 * bytes.Length, filled + more));
                await memory.GrowToAsync(length).WaitAsync(cancellation).ConfigureAwait(false);
                Array.Resize(ref bytes, length);
            }

            ReadOnlySequence<byte> taken = result.Buffer.Slice(0, more);
            taken.CopyTo(bytes.AsSpan(filled));
            filled += more;
            _connection.Input.AdvanceTo(taken.End);
            if (filled < count && (result.IsCompleted || result.IsCanceled)) return null;
        }

        return bytes;
    }

    /// <summary>Uses the same socket or pipe as later responses do, so that none of them overtakes this response.</summary>
    private async Task SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        if (ResponseSender.SocketOf(_connection) is { } socket)
        {
            while (!bytes.IsEmpty) bytes = bytes[await socket.SendAsync(bytes, cancellation).ConfigureAwait(false)..];
            return;
        }

        await _connection.Output.WriteAsync(bytes, cancellation).ConfigureAwait(false);
    }

    private void LogFailure(string reason)
    {
        Services.LoginLog.Failed(_connection.Client, reason);
        if (_session.Identity is not null) return; // A client that logs in again has a row, which counts the failed request.

        // The row has no user, because the name is not proven, and may be a password in the wrong field.
        ClientKey key = ClientKey.Of(ClientKind.Refused, user: "", _clientId, _connection.Client.Host, _connection.Software);
        Services.Metrics.ClientTable.CountFailedLogin(key);
    }
}
