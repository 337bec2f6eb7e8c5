using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Gateway.Telemetry;

namespace Chronik.Server.Configuration;

/// <summary>Reads where the metrics of clients go: a key of the broker, and variables of OpenTelemetry for the rest.</summary>
/// <remarks>The variables may be meant for other programs, so a wrong one turns these metrics off, but the node starts.</remarks>
internal sealed class ClientMetricsReader(ConfigurationLayers layers)
{
    public const string EndpointKey = "chronik.client-metrics";
    public const string EndpointVariable = $"{Prefix}ENDPOINT";
    public const string MetricsEndpointVariable = $"{Prefix}METRICS_ENDPOINT";

    private const string Prefix = "OTEL_EXPORTER_OTLP_";
    private const string Grpc = "grpc";
    private const string Http = "http/protobuf";

    private static readonly string[] Credentials = ["HEADERS", "CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"];

    /// <summary>Null without a collector.</summary>
    /// <exception cref="ChronikStartException">The key's value is wrong.</exception>
    public ClientMetricsSettings? Read()
    {
        ConfigurationLayers.Entry endpoint = layers.Get(EndpointKey);
        if (endpoint.Text.Length == 0) return null;
        const string Form = $"must be http://HOST:PORT or https://HOST:PORT. A login belongs in {Prefix}HEADERS";
        Uri? address = AddressOf(endpoint.Text);

        // Place names the value's source. Only a wrong value that comes from no OTEL variable fails the start.
        if (address is null && !endpoint.Place.StartsWith(Prefix, StringComparison.Ordinal)) throw layers.InvalidValue(EndpointKey, Form);
        try
        {
            return Read(address ?? throw new FormatException($"{endpoint.Place} {Form}"), endpoint.Place == MetricsEndpointVariable);
        }
        catch (FormatException e)
        {
            layers.Warnings.Add($"clients are not asked for metrics: {e.Message}");
            return null;
        }
    }

    private static Uri? AddressOf(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? address) && address is { Scheme: "http" or "https", UserInfo: "" } ? address : null;

    private static T FromFile<T>((string Name, string Text) variable, Func<string, T> read)
    {
        try
        {
            return read(File.ReadAllText(variable.Text));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new FormatException($"{variable.Name} = {variable.Text}: {e.Message}", e);
        }
    }

    private static X509Certificate2Collection CertificatesOf(string pem)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(pem);
        return all.Count > 0 ? all : throw new CryptographicException("it has no certificate in the format PEM");
    }

    private ClientMetricsSettings Read(Uri address, bool hasPath)
    {
        ClientMetricsSettings settings = new(address, UsesGrpc(), []) { HasPath = hasPath, Timeout = Timeout() };
        if (Variable("ENDPOINT") is not { } named || IsSameServer(AddressOf(named.Text)))
            return settings with { Headers = Headers(), Authorities = Authorities(), Certificate = Certificate() };

        // The credentials in the variables belong to the collector that the variables name. Another collector must not get them.
        foreach (string name in Credentials.Select(suffix => Variable(suffix)?.Name).OfType<string>())
            layers.Warnings.Add($"{name} is not used for {EndpointKey}, which names another server than {named.Name}");
        return settings;

        bool IsSameServer(Uri? other) => other is not null && other.Scheme == address.Scheme && other.Host == address.Host;
    }

    /// <summary>A variable for metrics takes precedence over that for all signals.</summary>
    private (string Name, string Text)? Variable(string name)
    {
        foreach (string full in (string[])[$"{Prefix}METRICS_{name}", $"{Prefix}{name}"])
            if (layers.Variable(full) is { } text) return (full, text);
        return null;
    }

    private bool UsesGrpc() => Variable("PROTOCOL") switch
    {
        null or (_, Grpc) => true,
        (_, Http) => false,
        var (name, text) => throw new FormatException($"{name} = {text}: must be {Grpc} or {Http}"),
    };

    private TimeSpan Timeout()
    {
        if (Variable("TIMEOUT") is not var (name, text)) return ClientMetricsSettings.DefaultTimeout;
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds))
            throw new FormatException($"{name} = {text}: must be a number of milliseconds");
        return milliseconds == 0 ? System.Threading.Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(milliseconds);
    }

    private List<KeyValuePair<string, string>> Headers()
    {
        const StringSplitOptions Options = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        List<KeyValuePair<string, string>> headers = [];
        if (Variable("HEADERS") is not var (name, text)) return headers;
        foreach (string header in text.Split(',', Options))
        {
            int equals = header.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0) throw new FormatException($"{name} must be a list such as NAME=VALUE,NAME=VALUE");
            headers.Add(new(header[..equals].Trim(), Uri.UnescapeDataString(header[(equals + 1)..].Trim())));
        }

        return headers;
    }

    private X509Certificate2Collection? Authorities() => Variable("CERTIFICATE") is { } file ? FromFile(file, CertificatesOf) : null;

    private SslStreamCertificateContext? Certificate()
    {
        if (Variable("CLIENT_CERTIFICATE") is not { } file) return null;
        (string pem, X509Certificate2Collection chain) = FromFile(file, text => (text, CertificatesOf(text)));
        return FromFile(Variable("CLIENT_KEY") ?? file, key =>
        {
            // Windows uses no key for TLS that is only in memory, as one from PEM is.
            using X509Certificate2 own = X509Certificate2.CreateFromPem(pem, key);
            X509Certificate2 stored = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), password: null);
            return SslStreamCertificateContext.Create(stored, chain, offline: true);
        });
    }
}
