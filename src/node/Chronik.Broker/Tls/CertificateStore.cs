using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Security;

namespace Chronik.Broker.Tls;

/// <summary>
/// A certificate and the trusted authorities. When their files change, new connections use the new ones; open connections keep
/// theirs.
/// </summary>
/// <remarks>
/// The files are read again every few seconds. That also works where Kubernetes replaces a symbolic link, and where no events of the
/// file system arrive. A change counts once two readings agree, so that no half-written file is used.
/// </remarks>
internal sealed class CertificateStore : IDisposable
{
    private const int NoticeDays = 30;
    private const int AlarmDays = 7;
    private const string KeyFileName = "tls.key";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly CertificateFiles _files;
    private readonly TimeProvider _time;
    private readonly Action<string> _info;
    private readonly Action<string> _warning;
    private readonly ITimer _timer;
    private volatile LoadedCertificates _current;
    private LoadedCertificates? _former; // Handshakes that began before the last exchange may still need it.
    private byte[] _usedHash; // The hash of the files that were used or refused last.
    private byte[] _lastReadHash; // The hash of the latest reading.
    private string? _problem; // The latest reading failed for this reason.
    private int _warnedAtDays = int.MaxValue;

    /// <summary>Reads the files.</summary>
    /// <param name="files">The paths and passwords of the files.</param>
    /// <param name="time">The clock.</param>
    /// <param name="info">Logs that a certificate was exchanged.</param>
    /// <param name="warning">Logs that a certificate expires, or cannot be used.</param>
    /// <exception cref="InvalidDataException">A file cannot be used; the message names it.</exception>
    public CertificateStore(CertificateFiles files, TimeProvider time, Action<string> info, Action<string> warning)
    {
        _files = files;
        _time = time;
        _info = info;
        _warning = warning;
        (byte[] keyStore, byte[]? trustStore) = ReadFiles(files);
        _current = LoadedCertificates.Load(files, keyStore, trustStore);
        _lastReadHash = HashOf(keyStore, trustStore);
        _usedHash = _lastReadHash;
        WarnOfSkipped();
        WarnOfExpiry();
        _timer = time.CreateTimer(_ => Look(), null, Interval, Interval);
    }

    /// <summary>The file of the certificate.</summary>
    public string File => _files.KeyStore;

    /// <summary>Days until the certificate, or an authority that connections depend on, expires. Negative after that.</summary>
    public double DaysLeft => (_current.FirstExpiry.Time - _time.GetUtcNow().UtcDateTime).TotalDays;

    /// <summary>A remark for operators when that expiry is at most 30 days away; null otherwise.</summary>
    public string? Remark
    {
        get
        {
            (string what, DateTime time) = _current.FirstExpiry;
            return DaysLeft switch
            {
                > NoticeDays => null,
                <= 0 => $"{what} expired on {time:yyyy-MM-dd}",
                double left => $"{what} expires in {Math.Ceiling(left):0} days, on {time:yyyy-MM-dd}",
            };
        }
    }

    /// <exception cref="InvalidDataException">A file cannot be used; the message names it.</exception>
    public static void Check(CertificateFiles files)
    {
        (byte[] keyStore, byte[]? trustStore) = ReadFiles(files);
        LoadedCertificates.Load(files, keyStore, trustStore).Dispose();
    }

    /// <summary>How to accept a connection.</summary>
    /// <param name="settings">Those of the port.</param>
    /// <param name="refused">Told why the other end's certificate was refused.</param>
    public SslServerAuthenticationOptions ForServer(TlsSettings settings, Action<string> refused)
    {
        LoadedCertificates current = _current;
        bool asksForCertificate = settings.Clients != ClientCertificates.None;
        bool isOptional = settings.Clients == ClientCertificates.Requested;
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = current.Context,
            EnabledSslProtocols = settings.Protocols,
            ClientCertificateRequired = asksForCertificate,
            AllowRenegotiation = false,
            // .NET does not pass on the client's intermediate certificates when a session is resumed, so these clients would be refused.
            AllowTlsResume = !asksForCertificate,
            CertificateChainPolicy = asksForCertificate ? PolicyOf(current) : null,
            RemoteCertificateValidationCallback = asksForCertificate
                ? (_, certificate, chain, errors) =>
                    (certificate is null && isOptional) || Accepts(current, certificate, chain, errors, refused)
                : null,
        };
    }

    /// <summary>How to open a connection to a node whose certificate must name a given host.</summary>
    /// <param name="settings">Those of the connection.</param>
    /// <param name="host">The host that the certificate must name.</param>
    /// <param name="refused">Told why the other end's certificate was refused.</param>
    public SslClientAuthenticationOptions ForClient(TlsSettings settings, string host, Action<string> refused)
    {
        LoadedCertificates current = _current;
        return new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ClientCertificateContext = current.Context,
            EnabledSslProtocols = settings.Protocols,
            AllowTlsResume = false,
            CertificateChainPolicy = PolicyOf(current),
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                // Windows reports only the first error of a chain, which may hide a wrong host name. Accepts forgives a chain error above a
                // trusted intermediate authority, so the hidden mismatch must be added here.
                bool hidesName = errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && !TrustStore.IsForHost(chain, host);
                if (hidesName && current.Trusted?.TrustsBelowRoot(chain) == true) errors |= SslPolicyErrors.RemoteCertificateNameMismatch;
                return Accepts(current, certificate, chain, errors, refused);
            },
        };
    }

    /// <summary>Reads the files again, and uses them if they have changed. A timer calls this method.</summary>
    public void Look()
    {
        string? problem = null;
        try
        {
            (byte[] keyStore, byte[]? trustStore) = ReadFiles(_files);
            byte[] hash = HashOf(keyStore, trustStore);
            bool isSettled = hash.AsSpan().SequenceEqual(_lastReadHash);
            _lastReadHash = hash;
            if (isSettled && !hash.AsSpan().SequenceEqual(_usedHash))
            {
                _usedHash = hash;
                Replace(LoadedCertificates.Load(_files, keyStore, trustStore));
            }
        }
        catch (InvalidDataException e)
        {
            problem = e.Message;
        }

        if (problem is not null && problem != _problem) _warning($"{problem}; the former certificate stays in use");
        _problem = problem;
        WarnOfExpiry();
    }

    public void Dispose()
    {
        _timer.Dispose();
        _former?.Dispose();
        _current.Dispose();
    }

    private static (byte[] KeyStore, byte[]? TrustStore) ReadFiles(CertificateFiles files) =>
        (ReadKeyStore(files.KeyStore), files.TrustStore is { } trusted ? Read(trusted) : null);

    /// <summary>A PEM file without a private key gets the one beside it. Kubernetes' TLS secrets have these two files.</summary>
    private static byte[] ReadKeyStore(string file)
    {
        byte[] content = Read(file);
        bool lacksKey = content.AsSpan().IndexOf("-----BEGIN "u8) >= 0 && content.AsSpan().IndexOf("PRIVATE KEY-----"u8) < 0;
        string keyFile = Path.Combine(Path.GetDirectoryName(file) ?? string.Empty, KeyFileName);
        return lacksKey && System.IO.File.Exists(keyFile) ? [.. content, (byte)'\n', .. Read(keyFile)] : content;
    }

    private static byte[] Read(string file)
    {
        try
        {
            return System.IO.File.ReadAllBytes(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{file} cannot be read: {e.Message}", e);
        }
    }

    private static byte[] HashOf(byte[] keyStore, byte[]? trustStore) =>
        [.. SHA256.HashData(keyStore), .. SHA256.HashData(trustStore ?? [])];

    private static X509ChainPolicy PolicyOf(LoadedCertificates current) =>
        current.Trusted?.NewPolicy() ?? new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck };

    private static string RefusalReason(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null) return "it has no certificate";
        bool isForOtherHost = errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch);
        string reason = isForOtherHost ? "it is for another host" : TrustStore.ProblemsOf(chain);
        return $"its certificate {certificate.Subject} is refused: {reason}";
    }

    /// <summary>Judges the other end's certificate. Reports a refusal, or records the accepted authority for the expiry warnings.</summary>
    private static bool Accepts(
        LoadedCertificates current, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, Action<string> refused)
    {
        bool isAccepted = errors == SslPolicyErrors.None
            || (errors == SslPolicyErrors.RemoteCertificateChainErrors && current.Trusted?.TrustsBelowRoot(chain) == true);
        if (!isAccepted) refused(RefusalReason(certificate, chain, errors));
        else if (chain is not null) current.NoteAccepted(chain);
        return isAccepted;
    }

    private void Replace(LoadedCertificates next)
    {
        if (next.ReplacementProblem(_current, _time.GetUtcNow().UtcDateTime) is { } reason)
        {
            _warning($"the new certificate in {File} is not used: {reason}");
            next.Dispose();
            return;
        }

        _former?.Dispose();
        _former = _current;
        _current = next;
        _warnedAtDays = int.MaxValue;
        WarnOfSkipped();
        _info($"new connections use the new certificate in {File}, valid until {next.FirstExpiry.Time:yyyy-MM-dd}");
    }

    private void WarnOfSkipped()
    {
        foreach (string problem in _current.Skipped) _warning($"{problem}; the rest of the file is used");
    }

    /// <summary>Warns once at each limit: 30 days before the expiry, 7 days before it, and at the expiry.</summary>
    private void WarnOfExpiry()
    {
        int limit = DaysLeft switch { <= 0 => 0, <= AlarmDays => AlarmDays, <= NoticeDays => NoticeDays, _ => int.MaxValue };
        if (limit >= _warnedAtDays) return;
        _warnedAtDays = limit;
        _warning($"{Remark}; replace the file, and the node uses it without a restart");
    }
}
