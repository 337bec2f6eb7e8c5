using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Clients;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>Connects actors to the brokers of a remote cluster. Thread-safe.</summary>
internal sealed class RemoteDialer(string bootstrapServers, RemoteChronikOptions options) : IDialer
{
    private readonly ConcurrentDictionary<int, string> _named = new();
    private readonly X509Certificate2Collection? _roots = options.CaPem is null ? null : ReadRoots(options.CaPem);

    /// <summary>Has the named brokers, too, as all bootstrap servers may be lost. Shuffled, so a retry avoids a silent broker.</summary>
    public IEnumerable<string> First => BrokerSocket.Split(bootstrapServers).Union(_named.Values).Shuffle();

    public string AdviceForFirst => $"Check the addresses and options of {nameof(ChronikHostingExtensions.WithRemoteChronik)}.";

    public string AdviceForNamed => "The cluster names this address for a broker (advertised.listeners, chronik --advertise).";

    public string AddressOf(int id, string host, int port) => _named[id] = $"{host}:{port}";

    public async Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        BrokerSocket socket = new(options.ClientId)
        {
            Secure = options.Tls ? SecureAsync : null,
            Login = options.User is null ? null : new(options.SaslMechanism, options.User, options.Password!),
        };
        Stream stream = await socket.OpenAsync(address, IActorCluster.AnswerTimeout, stop).ConfigureAwait(false);
        return new ClientConnection(address, options.ClientId, stream, stream, timeout, stop)
        {
            AdviceIfUnanswered = "If this port needs a login or TLS, set User and Password, or Tls",
        };
    }

    private static X509Certificate2Collection ReadRoots(string pem)
    {
        X509Certificate2Collection roots = [];
        try
        {
            roots.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new ChronikStartException("CaPem has a damaged certificate.", e);
        }

        return roots.Count > 0 ? roots : throw new ChronikStartException("CaPem has no certificate: set it to the text of a PEM file.");
    }

    private async Task<Stream> SecureAsync(Socket socket, string host, CancellationToken stop)
    {
        X509ChainPolicy policy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (_roots is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(_roots);
        }

        SslClientAuthenticationOptions tls = new() { TargetHost = host, CertificateChainPolicy = policy };
        if (options.ClientCertificate is { } own) tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, [], offline: true);
        try
        {
            return await BrokerSocket.StartTlsAsync(socket, tls, stop).ConfigureAwait(false);
        }
        catch (AuthenticationException e)
        {
            throw new ClientException($"{host}: no TLS: {e.GetBaseException().Message.TrimEnd('.')}. Check the host's name, and CaPem.");
        }
    }
}
