using Chronik.Broker.Tls;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;

namespace Chronik.Server.Hosting;

/// <summary>The certificates of a node's ports. Ports with the same files share one.</summary>
internal sealed class NodeCertificates : IDisposable
{
    private readonly Dictionary<CertificateFiles, CertificateStore> _stores = [];

    /// <exception cref="ChronikStartException">A file cannot be used.</exception>
    public NodeCertificates(ChronikOptions options, ILogger log)
    {
        IEnumerable<Listener?> ports = options.Kafka.Concat(options.HttpPorts).Append(options.Cluster?.Listener);
        IEnumerable<TlsSettings> all = ports.Select(port => port?.Tls).OfType<TlsSettings>();
        foreach (TlsSettings settings in all.DistinctBy(settings => settings.Files))
        {
            try
            {
                _stores.Add(settings.Files, new CertificateStore(settings.Files, TimeProvider.System, Inform, Warn));
            }
            catch (InvalidDataException e)
            {
                throw new ChronikStartException(settings.Blame(e.Message), e);
            }
        }

        if (options.Cluster?.SecretFile is { } file) Secret = new ClusterSecret(ReadSecrets(file));

        void Inform(string text) => log.LogLine(LogLevel.Information, text);

        void Warn(string text) => log.LogLine(LogLevel.Warning, text);
    }

    /// <summary>All of them.</summary>
    public IReadOnlyCollection<CertificateStore> All => _stores.Values;

    /// <summary>Null unless the nodes share a secret.</summary>
    public ClusterSecret? Secret { get; }

    /// <exception cref="ChronikStartException">The file cannot be used.</exception>
    public static string[] ReadSecrets(string file)
    {
        try
        {
            return ClusterSecret.Read(file);
        }
        catch (InvalidDataException e)
        {
            throw new ChronikStartException(e.Message, e);
        }
    }

    /// <summary>The certificate of a port; null for a port without TLS.</summary>
    public CertificateStore? Of(Listener listener) => listener.Tls is { } settings ? _stores[settings.Files] : null;

    /// <summary>Stops watching the files.</summary>
    public void Dispose()
    {
        foreach (CertificateStore store in _stores.Values) store.Dispose();
        Secret?.Dispose();
    }
}
