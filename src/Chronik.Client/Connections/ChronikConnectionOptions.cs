using System.Security.Cryptography.X509Certificates;
using Chronik.Protocol.Clients;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>How an application connects to a cluster that runs elsewhere.</summary>
public abstract class ChronikConnectionOptions
{
    internal ChronikConnectionOptions(string clientId) => ClientId = clientId;

    /// <summary>The user for a SASL login; null for no login.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// Returns a password or a token, in place of <see cref="User"/> and <see cref="Password"/>. It runs for each new connection, and
    /// whenever a broker asks for the login again, so cache what is costly. If it throws, or does not return in the time for a connection
    /// (at most 15 seconds), the client tries again.
    /// </summary>
    public Func<CancellationToken, Task<ChronikLogin>>? GetLogin { get; set; }

    /// <summary>For passwords: SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN. A token always uses OAUTHBEARER.</summary>
    public string SaslMechanism { get; set; } = SaslClient.Sha512;

    /// <summary>Whether connections are encrypted. Each broker's certificate must be trusted, and must name its host.</summary>
    public bool Tls { get; set; }

    /// <summary>The trusted authorities, roots or not, as PEM text; null for those of the operating system.</summary>
    public string? CaPem { get; set; }

    /// <summary>In place of <see cref="CaPem"/>: the path of a file with these authorities. Each new connection reads it.</summary>
    public string? CaFile { get; set; }

    /// <summary>The application's certificate with its private key, for brokers that ask for one.</summary>
    public X509Certificate2? ClientCertificate { get; set; }

    /// <summary>The authorities between <see cref="ClientCertificate"/> and the one that the brokers trust.</summary>
    public X509Certificate2Collection ClientCertificateChain { get; } = [];

    /// <summary>The application's name in the brokers' logs and quotas (client.id).</summary>
    public string ClientId { get; set; }

    /// <summary>
    /// The name of this application's members in share groups, which the console shows. It need not be unique, and is shortened to 27
    /// characters. Null means the InstanceName of Chronik.Hosting, or else the machine's name with the process id.
    /// </summary>
    public string? WorkerName { get; set; }

    /// <summary>
    /// The most bytes of all records that wait for their answer. One topic may use three quarters of what the others leave. A send beyond
    /// that fails at once. Null means half of the memory that the process may use.
    /// </summary>
    public long? MaxBufferedBytes { get; set; }

    /// <summary>Topics that the application creates at its start if they do not exist, with their number of partitions.</summary>
    public IDictionary<string, int> Topics { get; } = new Dictionary<string, int>();

    /// <summary>
    /// The settings with which some of <see cref="Topics"/> are created, such as cleanup.policy. Existing topics keep theirs.
    /// </summary>
    public IDictionary<string, Dictionary<string, string>> TopicSettings { get; } = new Dictionary<string, Dictionary<string, string>>();

    /// <exception cref="ChronikStartException">An option is not understood, or needs another one.</exception>
    internal void Check(string bootstrapServers)
    {
        WorkerNames.Check(WorkerName);
        CheckLogin();
        if (MaxBufferedBytes < 1) throw new ChronikStartException($"{nameof(MaxBufferedBytes)} = {MaxBufferedBytes}: use 1 or more.");
        if (!Tls && (CaPem is not null || ClientCertificate is not null))
            throw new ChronikStartException($"{nameof(CaPem)} and {nameof(ClientCertificate)} need {nameof(Tls)} = true.");
        if (!Tls && CaFile is not null) throw new ChronikStartException($"{nameof(CaFile)} needs {nameof(Tls)} = true.");
        if (CaPem is not null && CaFile is not null) throw new ChronikStartException($"Set either {nameof(CaPem)} or {nameof(CaFile)}.");
        if (ClientCertificate is null && ClientCertificateChain.Count > 0)
            throw new ChronikStartException($"{nameof(ClientCertificateChain)} needs a {nameof(ClientCertificate)}.");
        if (ClientCertificate is { HasPrivateKey: false })
            throw new ChronikStartException($"{nameof(ClientCertificate)} has no private key.");
        if (!Tls && BrokerSocket.NamesTls(bootstrapServers))
            throw new ChronikStartException($"The address {bootstrapServers} needs {nameof(Tls)} = true.");
        try
        {
            if (!BrokerSocket.AreAddresses(bootstrapServers))
                throw new ChronikStartException($"\"{bootstrapServers}\": write the bootstrap servers as HOST:PORT, separated by commas.");
        }
        catch (ClientException e)
        {
            throw new ChronikStartException(e.Message, e);
        }
    }

    private void CheckLogin()
    {
        bool isHalfLogin = (User is null) != (Password is null);
        if (GetLogin is null && isHalfLogin) throw new ChronikStartException($"A login needs both {nameof(User)} and {nameof(Password)}.");
        if (SaslMechanism == SaslClient.Bearer && GetLogin is null)
            throw new ChronikStartException($"{nameof(SaslMechanism)} = {SaslMechanism} needs {nameof(GetLogin)}, for the token.");
        if (SaslMechanism is not (SaslClient.Sha512 or SaslClient.Sha256 or SaslClient.Plain or SaslClient.Bearer))
            throw new ChronikStartException($"{nameof(SaslMechanism)} = {SaslMechanism}: use SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN.");
    }
}
