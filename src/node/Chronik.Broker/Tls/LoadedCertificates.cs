using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Security;

namespace Chronik.Broker.Tls;

/// <summary>A port's certificate and trusted authorities, read once.</summary>
internal sealed class LoadedCertificates : IDisposable
{
    private const int AuthorityNamesMaxBytes = 16_000; // Clients refuse handshakes with much longer lists of authorities.

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly CertificateFiles _files;
    private readonly X509Certificate2 _own;
    private readonly X509Certificate2Collection _chain;
    private readonly X509Certificate2[] _sentChain; // The certificate and the issuers that handshakes send with it.
    private readonly Lock _lock = new();
    private volatile CertificateExpiry _firstExpiry;

    private LoadedCertificates(CertificateFiles files, X509Certificate2 own, X509Certificate2Collection chain, TrustStore? trusted)
    {
        _files = files;
        _own = own;
        _chain = chain;
        Trusted = trusted;
        Context = SslStreamCertificateContext.Create(own, chain, offline: true, AuthoritiesToName());
        _sentChain = [own, .. Context.IntermediateCertificates.Where(cert => !TrustStore.IsRoot(cert))];
        _firstExpiry = FindExpiries().MinBy(expiry => expiry.Time)!;
        string[] names = ServerTrust.AlternativeNamesOf(own) ?? [own.GetNameInfo(X509NameType.SimpleName, forIssuer: false)];
        Names = [.. names];
    }

    /// <summary>The certificate with its chain and key.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <summary>The trusted authorities; null: those of the system.</summary>
    public TrustStore? Trusted { get; }

    /// <summary>Of the certificates that connections depend on, the first to expire.</summary>
    public CertificateExpiry FirstExpiry => _firstExpiry;

    /// <summary>The intact PEM blocks of the files that cannot be used, each with its file and the reason.</summary>
    public required IReadOnlyList<string> Skipped { get; init; }

    /// <summary>The host names and addresses that the certificate is for.</summary>
    public HashSet<string> Names { get; }

    private X509Certificate2? LongestValidAuthority => Trusted?.Certificates.MaxBy(cert => cert.NotAfter);

    /// <summary>Reads the files, and tries the certificate in a handshake.</summary>
    /// <exception cref="InvalidDataException">A file cannot be used; the message names it.</exception>
    public static LoadedCertificates Load(CertificateFiles files, byte[] keyStore, byte[]? trustStore)
    {
        string file = files.TrustStore ?? files.KeyStore; // The file that is being read, for the messages of Skip and of the catch.
        LoadedCertificates? loaded = null;
        List<string> skipped = [];
        try
        {
            TrustStore? trusted = trustStore is null ? null : CertificateFile.ReadTrusted(trustStore, files.TrustStorePassword, Skip);
            file = files.KeyStore;
            (X509Certificate2 own, X509Certificate2Collection chain) =
                CertificateFile.ReadOwn(keyStore, files.KeyStorePassword, files.KeyPassword, Skip);
            loaded = new LoadedCertificates(files, own, chain, trusted) { Skipped = skipped };
            Task.Run(() => loaded.TryHandshakeAsync()).GetAwaiter().GetResult();
            return loaded;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or AuthenticationException or IOException
            or OperationCanceledException or InvalidOperationException)
        {
            loaded?.Dispose();
            string problem = $"{file} cannot be used: {e.Message.ReplaceLineEndings(" ")}";
            throw new InvalidDataException(string.Join("; ", skipped.Prepend(problem)), e);
        }

        void Skip(string problem) => skipped.Add($"{file}: {problem}");
    }

    /// <summary>
    /// Counts the authority of an accepted certificate for <see cref="FirstExpiry"/>. Unused authorities do not count.
    /// </summary>
    public void NoteAccepted(X509Chain chain)
    {
        if (Trusted?.AnchorOf(chain) is not { } anchor) return;
        CertificateExpiry expiry = CertificateExpiry.OfAuthority(anchor, _files.TrustStore!);
        lock (_lock)
        {
            if (expiry.Time < _firstExpiry.Time) _firstExpiry = expiry;
        }
    }

    /// <summary>Why this certificate must not take the place of another one; null if it may.</summary>
    public string? ReplacementProblem(LoadedCertificates former, DateTime now)
    {
        DateTime until = _sentChain.Min(cert => cert.NotAfter).ToUniversalTime();
        if (until <= now) return $"it expired on {until:yyyy-MM-dd}";
        DateTime from = _sentChain.Max(cert => cert.NotBefore).ToUniversalTime();
        if (from > now) return $"it is valid only from {from:yyyy-MM-dd HH:mm} UTC";
        if (former.HasValidAuthority(now) && !HasValidAuthority(now)) return $"all certificates in {_files.TrustStore} have expired";
        List<string> missing = [.. former.Names.Except(Names, StringComparer.OrdinalIgnoreCase)];
        return missing.Count == 0 ? null : $"it lacks the name {string.Join(", ", missing)}; restart the node if that is intended";
    }

    /// <summary>Releases the private keys, which Windows keeps in files. No handshake can use this certificate afterwards.</summary>
    public void Dispose()
    {
        foreach (X509Certificate2 certificate in _chain.Append(_own)) certificate.Dispose();
    }

    private bool HasValidAuthority(DateTime now) => LongestValidAuthority?.NotAfter.ToUniversalTime() > now;

    /// <summary>What every connection depends on: the certificate, its issuers, and at least one trusted authority.</summary>
    private IEnumerable<CertificateExpiry> FindExpiries()
    {
        yield return CertificateExpiry.OfOwn(_own, _files.KeyStore);
        foreach (X509Certificate2 issuer in _sentChain.Skip(1)) yield return ExpiryOf(issuer);

        // Clients have the root themselves. A copy in our files is all that tells when it expires.
        IEnumerable<X509Certificate2> known = _chain.Concat(Trusted?.Certificates ?? []);
        if (known.Where(cert => cert.Subject == _sentChain[^1].Issuer).MaxBy(cert => cert.NotAfter) is { } root)
            yield return ExpiryOf(root);
        if (LongestValidAuthority is { } last) yield return ExpiryOf(last);
    }

    private CertificateExpiry ExpiryOf(X509Certificate2 authority)
    {
        bool isTrusted = Trusted?.Certificates.Any(cert => cert.Thumbprint == authority.Thumbprint) == true;
        return CertificateExpiry.OfAuthority(authority, isTrusted ? _files.TrustStore! : _files.KeyStore);
    }

    /// <summary>
    /// The authorities that a handshake names, so that a client shows a certificate of one of them, or none. Windows can only name those of
    /// the machine's own store.
    /// </summary>
    private SslCertificateTrust? AuthoritiesToName()
    {
        if (Trusted is null || !(OperatingSystem.IsLinux() || OperatingSystem.IsMacOS())) return null;

        // .NET also builds our own chain from this list. The keystore's copy of an issuer may be newer than that of the truststore.
        X509Certificate2Collection named =
        [
            .. Trusted.Certificates.DistinctBy(cert => cert.Subject)
                .Select(listed => _chain.Where(cert => cert.Subject == listed.Subject).MaxBy(cert => cert.NotAfter) ?? listed),
        ];
        if (named.Sum(cert => cert.SubjectName.RawData.Length) > AuthorityNamesMaxBytes) return null;
        return SslCertificateTrust.CreateForX509Collection(named, sendTrustInHandshake: true);
    }

    /// <summary>A key that is too weak, for example, shows only in a handshake.</summary>
    private async Task TryHandshakeAsync()
    {
        using CancellationTokenSource limit = new(HandshakeTimeout);
        Pipe toServer = new();
        Pipe toClient = new();
        await using SslStream server = new(new DuplexStream(toServer.Reader.AsStream(), toClient.Writer.AsStream()));
        await using SslStream client = new(new DuplexStream(toClient.Reader.AsStream(), toServer.Writer.AsStream()));
        SslServerAuthenticationOptions options = new() { ServerCertificateContext = Context };
        Task serverHandshake = server.AuthenticateAsServerAsync(options, limit.Token);
        Task clientHandshake = client.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = Names.FirstOrDefault() ?? "localhost",
                // Without a policy, .NET asks the network for missing issuers, and cancellation does not stop that.
                CertificateChainPolicy = new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
                // Whether clients trust the certificate is theirs to decide.
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            },
            limit.Token);
        await serverHandshake.ConfigureAwait(false);
        await clientHandshake.ConfigureAwait(false);
    }
}
