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
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    private readonly X509Certificate2 _own;
    private readonly X509Certificate2Collection _chain;

    private LoadedCertificates(X509Certificate2 own, X509Certificate2Collection chain, X509Certificate2Collection? trusted)
    {
        _own = own;
        _chain = chain;
        Trusted = trusted;
        Context = SslStreamCertificateContext.Create(own, chain, offline: true);
        Expires = chain.Append(own).Min(one => one.NotAfter).ToUniversalTime();
        Names = NamesOf(own);
    }

    /// <summary>The certificate with its chain and key.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <summary>The trusted authorities; null: those of the system.</summary>
    public X509Certificate2Collection? Trusted { get; }

    /// <summary>When the first certificate of the chain expires.</summary>
    public DateTime Expires { get; }

    /// <summary>The host names and addresses that the certificate is for.</summary>
    public HashSet<string> Names { get; }

    /// <summary>Reads the files, and tries the certificate in a handshake.</summary>
    /// <exception cref="InvalidDataException">A file cannot be used; the message names it.</exception>
    public static LoadedCertificates Load(CertificateFiles files, byte[] keyStore, byte[]? trustStore)
    {
        string file = files.TrustStore ?? files.KeyStore;
        LoadedCertificates? loaded = null;
        try
        {
            X509Certificate2Collection? trusted =
                trustStore is null ? null : CertificateFile.ReadTrusted(trustStore, files.TrustStorePassword);
            file = files.KeyStore;
            (X509Certificate2 own, X509Certificate2Collection chain) =
                CertificateFile.ReadOwn(keyStore, files.KeyStorePassword, files.KeyPassword);
            loaded = new LoadedCertificates(own, chain, trusted);
            Task.Run(() => loaded.TryAsync()).GetAwaiter().GetResult();
            return loaded;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or AuthenticationException or IOException
            or OperationCanceledException)
        {
            loaded?.Dispose();
            throw new InvalidDataException($"{file} cannot be used: {e.Message.ReplaceLineEndings(" ")}", e);
        }
    }

    /// <summary>Why this certificate must not take the place of another one; null if it may.</summary>
    public string? WhyNotAfter(LoadedCertificates former, DateTime now)
    {
        if (Expires <= now) return $"it expired on {Expires:yyyy-MM-dd}";
        if (_own.NotBefore.ToUniversalTime() > now) return $"it is valid only from {_own.NotBefore.ToUniversalTime():yyyy-MM-dd HH:mm} UTC";
        List<string> missing = [.. former.Names.Except(Names, StringComparer.OrdinalIgnoreCase)];
        return missing.Count == 0 ? null : $"it lacks the name {string.Join(", ", missing)}; restart the node if that is intended";
    }

    /// <summary>Releases the private keys, which Windows keeps in files. No handshake can use this certificate afterwards.</summary>
    public void Dispose()
    {
        foreach (X509Certificate2 certificate in _chain.Append(_own)) certificate.Dispose();
    }

    private static HashSet<string> NamesOf(X509Certificate2 certificate)
    {
        X509SubjectAlternativeNameExtension? names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        return names is null
            ? [certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)]
            : [.. names.EnumerateDnsNames(), .. names.EnumerateIPAddresses().Select(address => $"{address}")];
    }

    /// <summary>A key that is too weak, for example, shows only in a handshake.</summary>
    private async Task TryAsync()
    {
        using CancellationTokenSource limit = new(HandshakeTimeout);
        Pipe up = new();
        Pipe down = new();
        await using SslStream server = new(new DuplexStream(up.Reader.AsStream(), down.Writer.AsStream()));
        await using SslStream client = new(new DuplexStream(down.Reader.AsStream(), up.Writer.AsStream()));
        SslServerAuthenticationOptions options = new() { ServerCertificateContext = Context };
        Task served = server.AuthenticateAsServerAsync(options, limit.Token);
        Task asked = client.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = Names.FirstOrDefault() ?? "localhost",
                // Whether clients trust the certificate is theirs to decide.
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
            },
            limit.Token);
        await served.ConfigureAwait(false);
        await asked.ConfigureAwait(false);
    }
}
