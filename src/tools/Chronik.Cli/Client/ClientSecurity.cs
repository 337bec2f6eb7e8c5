using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chronik.Client;
using Chronik.Protocol.Clients;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>How a command proves who it is, and checks the broker: a profile, or the file of <c>--command-config</c>.</summary>
internal sealed class ClientSecurity : IDisposable
{
    /// <summary>A description of the option.</summary>
    public const string Description = "A Kafka client's settings: security.protocol, sasl.jaas.config and others";

    private readonly ClientProperties _properties;
    private readonly SslStreamCertificateContext? _clientCertificate;
    private readonly TrustStore? _trusted;
    private readonly ClientTlsKeys? _keys;
    private readonly X509Certificate2Collection _keyStore = [];
    private readonly string _folder; // Relative paths in the settings begin here.

    private ClientSecurity(ClientProperties properties, Action<string> warn, string? tokenFile, string folder = "")
    {
        _properties = properties;
        _folder = folder;
        if ((tokenFile ?? TokenFile.PathIn(properties)) is { } path) Token = new(path);
        else Login = properties.Login;
        if (!properties.HasTls) return;
        _keys = new ClientTlsKeys(properties);
        string store = "truststore";
        try
        {
            if (PemOf("ssl.truststore.certificates", "ssl.truststore.location") is { } trusted)
                _trusted = CertificateFile.ReadTrusted(trusted, properties.Find("ssl.truststore.password"), Skip);
            store = "keystore";
            byte[]? keyStore = PemOf("ssl.keystore.certificate.chain", "ssl.keystore.location");
            if (properties.Find("ssl.keystore.key") is { } key) keyStore = [.. keyStore ?? [], (byte)'\n', .. Encoding.UTF8.GetBytes(key)];
            if (keyStore is null) return;
            (X509Certificate2 own, X509Certificate2Collection chain) =
                CertificateFile.ReadOwn(keyStore, properties.Find("ssl.keystore.password"), properties.Find("ssl.key.password"), Skip);
            _keyStore = [own, .. chain];
            _clientCertificate = SslStreamCertificateContext.Create(own, chain, offline: true);
        }
        catch (CryptographicException e)
        {
            throw new FormatException($"the {store}: {e.Message}", e);
        }

        void Skip(string problem) => warn($"the {store}: {problem}");
    }

    /// <summary>The login with a token; null when there is none.</summary>
    public TokenFile? Token { get; }

    public bool HasLogin => Login is not null || Token is not null;

    /// <summary>The login with a password; null when there is none.</summary>
    public SaslCredentials? Login { get; private init; }

    /// <summary>Whether connections are encrypted.</summary>
    public bool HasTls => _properties.HasTls;

    /// <summary>The cluster that the file was written for; null if it names none.</summary>
    public string? BootstrapServers => _properties.Find("bootstrap.servers");

    /// <summary>Reads a file.</summary>
    /// <param name="file">Its path.</param>
    /// <param name="warnings">Told of intact PEM blocks that are not used.</param>
    /// <param name="tokenFile">Replaces the file's login.</param>
    /// <exception cref="FormatException">The file, or one that it names, cannot be used. The message says why, without secrets.</exception>
    public static ClientSecurity Read(string file, TextWriter? warnings = null, string? tokenFile = null) =>
        Read(file, warnings, tokenFile, folder: "");

    /// <summary>A login with a token, without TLS.</summary>
    /// <exception cref="CommandException">The file has no token.</exception>
    public static ClientSecurity OfToken(string tokenFile) => new(new ClientProperties(""), _ => { }, tokenFile);

    /// <summary>Null if the profile has neither a login nor TLS.</summary>
    /// <exception cref="CommandException">A file that the profile names cannot be used.</exception>
    public static ClientSecurity? Of(Profile profile, TextWriter warnings)
    {
        try
        {
            if (profile.CommandConfig is { } file) return Read(file, warnings, profile.TokenFile, profile.WorkingFolder ?? "");
            if (profile is { Tls: false, User: null, TokenFile: null }) return null;
            ClientProperties properties = new($"""
                security.protocol={(profile.Tls ? "SSL" : "PLAINTEXT")}
                ssl.truststore.location={Escaped(profile.Ca)}
                ssl.keystore.location={Escaped(profile.Certificate)}
                """);
            return new(properties, problem => warnings.WriteLine($"chronik: warning: {profile}: {problem}"), profile.TokenFile)
            {
                Login = profile.User is { } user ? new(profile.Mechanism ?? SaslClient.Sha512, user, profile.Password ?? "") : null,
            };
        }
        catch (Exception e) when (IsUnusableFile(e))
        {
            throw new CommandException($"{profile}: {e.Message.ReplaceLineEndings(" ")}", ExitCodes.Usage);
        }
    }

    /// <summary>How to connect to a host with TLS. A refused certificate ends the handshake with an exception that says why.</summary>
    public SslClientAuthenticationOptions TlsFor(string host)
    {
        ClientTls tls = new(_trusted, _clientCertificate, "ssl.truststore.location")
        {
            ChecksHost = _keys!.ChecksHost,
            AdviceForHost = $"Use a name that it has; an empty {ClientTlsKeys.HostCheck} turns this check off.",
        };
        SslClientAuthenticationOptions options = tls.OptionsFor(host);
        options.EnabledSslProtocols = _keys.Versions;
        options.CipherSuitesPolicy = _keys.CipherSuites;
        return options;
    }

    /// <summary>Releases the private keys, which Windows keeps in files.</summary>
    public void Dispose()
    {
        foreach (X509Certificate2 certificate in _keyStore) certificate.Dispose();
    }

    private static ClientSecurity Read(string file, TextWriter? warnings, string? tokenFile, string folder)
    {
        try
        {
            ClientProperties properties = new(TextInput.Read(ReplaceableFile.Open(file), hasComments: true));
            return new ClientSecurity(
                properties, problem => warnings?.WriteLine($"chronik: warning: --command-config {file}: {problem}"), tokenFile, folder);
        }
        catch (Exception e) when (IsUnusableFile(e))
        {
            throw new FormatException($"--command-config {file}: {e.Message.ReplaceLineEndings(" ")}", e);
        }
    }

    private static bool IsUnusableFile(Exception failure) => failure is IOException or UnauthorizedAccessException or FormatException
        or ArgumentException or InvalidOperationException;

    /// <summary>Writes each character as an escape, so that no path can change the meaning of a property file.</summary>
    private static string Escaped(string? path) => string.Concat((path ?? "").Select(letter => $"\\u{(int)letter:x4}"));

    private byte[]? PemOf(string textKey, string fileKey)
    {
        if (_properties.Find(textKey) is { } text) return Encoding.UTF8.GetBytes(text);
        return _properties.Find(fileKey) is { } file ? ReplaceableFile.ReadAllBytes(Path.Combine(_folder, file)) : null;
    }
}
