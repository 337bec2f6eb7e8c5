using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Chronik.Broker.Tls;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Transport;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Tls;

/// <summary>Puts TLS between a port and the code that serves its connections.</summary>
/// <remarks>Replaces Kestrel's TLS, which logs failed handshakes only at debug level, and refuses unknown ALPN names.</remarks>
/// <param name="certificates">The port's certificate.</param>
/// <param name="settings">The port's settings.</param>
/// <param name="protocol">The value of security.protocol in Kafka clients; null: browsers connect here.</param>
/// <param name="log">Gets the reason when a handshake fails.</param>
internal sealed class TlsPort(CertificateStore certificates, TlsSettings settings, string? protocol, ILogger log)
{
    private const int BufferBytes = 32 << 10; // Two TLS records.

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ClosingTimeout = TimeSpan.FromSeconds(1);
    private static readonly StreamPipeWriterOptions Writing = new(minimumBufferSize: BufferBytes, leaveOpen: true);

    private readonly LogLimiter _reports = new(TimeProvider.System, TimeSpan.FromMinutes(1));

    /// <summary>A connection middleware.</summary>
    public ConnectionDelegate Secure(ConnectionDelegate next) => connection => ServeAsync(connection, next);

    private async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        IDuplexPipe plain = connection.Transport;
        DuplexStream stream = new(plain.Input.AsStream(leaveOpen: true), plain.Output.AsStream(leaveOpen: true));
        await using SslStream tls = new(stream);
        if (!await HandshakeAsync(connection, tls).ConfigureAwait(false)) return;
        connection.Features.Set<ITlsConnectionFeature>(new TlsSession(tls.RemoteCertificate as X509Certificate2));
        MemoryPool<byte>? blocks = connection.Features.Get<IMemoryPoolFeature>()?.MemoryPool; // Small ones, when many connections wait.
        StreamPipeReaderOptions reading = new(blocks, leaveOpen: true, useZeroByteReads: true);
        Pipes secured = new(PipeReader.Create(tls, reading), PipeWriter.Create(tls, Writing));
        connection.Transport = secured;
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            await CloseAsync(tls, secured).ConfigureAwait(false);
            connection.Transport = plain;
        }
    }

    private async Task<bool> HandshakeAsync(ConnectionContext connection, SslStream tls)
    {
        string? refusal = null;
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        timeout.CancelAfter(HandshakeTimeout);
        try
        {
            ReadResult first = await connection.Transport.Input.ReadAsync(timeout.Token).ConfigureAwait(false);
            string? foreign = ForeignProtocol.DescribeWithoutTls(first.Buffer, protocol);
            bool isGone = first.Buffer.IsEmpty;
            connection.Transport.Input.AdvanceTo(first.Buffer.Start); // Consumes nothing: the handshake reads these bytes again.
            if (foreign is not null) Report(connection, foreign);
            if (foreign is not null || isGone) return false;
            SslServerAuthenticationOptions options = certificates.ForServer(settings, reason => refusal = reason);
            await tls.AuthenticateAsServerAsync(options, timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (AuthenticationException e)
        {
            Report(connection, refusal ?? FailureReason(e));
        }
        catch (OperationCanceledException) when (!connection.ConnectionClosed.IsCancellationRequested)
        {
            Report(connection, $"no TLS handshake within {HandshakeTimeout.TotalSeconds} s");
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ConnectionAbortedException)
        {
            // Clients that do not trust the certificate may just close the connection.
            Report(connection, refusal ?? "it closed the connection during the TLS handshake: it may not trust this node's certificate");
        }

        return false;
    }

    /// <summary>Logs each reason once a minute for each address, because some clients reconnect many times a second.</summary>
    private void Report(ConnectionContext connection, string reason)
    {
        IPAddress? client = (connection.RemoteEndPoint as IPEndPoint)?.Address;
        if (_reports.Allows((client, reason))) Log.Foreign(log, connection.RemoteEndPoint, reason);
    }

    /// <summary>On Linux, OpenSSL's reason is in the innermost exception: error:0A000418:SSL routines::tlsv1 alert unknown ca.</summary>
    private static string FailureReason(AuthenticationException failure)
    {
        string reason = failure.GetBaseException().Message.ReplaceLineEndings(" ");

        // Keeps the text after the last "::", or the whole text if it has none.
        reason = reason[(reason.LastIndexOf("::", StringComparison.Ordinal) + 1)..].TrimStart(':');
        bool isDistrust = reason.Contains("unknown ca", StringComparison.OrdinalIgnoreCase)
            || reason.Contains("UnknownCA", StringComparison.Ordinal)
            || reason.Contains("certificate", StringComparison.OrdinalIgnoreCase);
        return isDistrust ? $"it does not trust this node's certificate ({reason})" : $"the TLS handshake failed ({reason})";
    }

    /// <summary>Sends the remaining bytes, and tells the client that this is the end.</summary>
    private static async Task CloseAsync(SslStream tls, Pipes secured)
    {
        try
        {
            await secured.Output.CompleteAsync().AsTask().WaitAsync(ClosingTimeout).ConfigureAwait(false);
            await secured.Input.CompleteAsync().ConfigureAwait(false);
            await tls.ShutdownAsync().WaitAsync(ClosingTimeout).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // The client is gone, or does not read.
        }
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
