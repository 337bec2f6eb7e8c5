using Chronik.Security;

namespace Chronik.Gateway;

/// <summary>How the connections of a listener are protected.</summary>
public enum ListenerProtocol
{
    /// <summary>PLAINTEXT: not at all.</summary>
    Plaintext,

    /// <summary>SSL: by TLS.</summary>
    Ssl,

    /// <summary>SASL_PLAINTEXT: clients log in.</summary>
    SaslPlaintext,

    /// <summary>SASL_SSL: by TLS, and clients log in.</summary>
    SaslSsl,
}

/// <summary>The listener that a client has connected to. It is a feature of the connection.</summary>
/// <param name="Name">The name in capital letters. Brokers register the address of each listener under its name.</param>
/// <param name="Protocol">How connections are protected.</param>
public sealed record ListenerInfo(string Name, ListenerProtocol Protocol)
{
    /// <summary>The name of a listener that was given none.</summary>
    public const string PlaintextName = "PLAINTEXT";

    /// <summary>The listener of a connection without this feature.</summary>
    public static readonly ListenerInfo Plaintext = new(PlaintextName, ListenerProtocol.Plaintext);

    /// <summary>
    /// The host that clients are told to connect to. Null: <see cref="GatewaySettings.AdvertisedHost"/> for PLAINTEXT, otherwise the
    /// address that each client reached.
    /// </summary>
    public string? AdvertisedHost { get; init; }

    /// <summary>The port that clients are told to connect to; null as for the host.</summary>
    public int? AdvertisedPort { get; init; }

    /// <summary>How clients log in; null where they do not.</summary>
    public SaslOptions? Login { get; init; }

    /// <summary>Where this node listens for HTTP, as a URL. <c>chronik cluster</c> asks for it; null: clients are not told.</summary>
    internal string? HttpAddress { get; init; }

    /// <summary>The same for the schema registry; null if this node serves none.</summary>
    internal string? RegistryAddress { get; init; }

    /// <summary>Makes the names of users out of those of certificates; null: both are the same.</summary>
    public PrincipalMapper? Names { get; init; }

    /// <summary>Whether connections are encrypted.</summary>
    public bool HasTls => Protocol is ListenerProtocol.Ssl or ListenerProtocol.SaslSsl;

    /// <summary>Whether clients log in before they are served.</summary>
    public bool HasLogin => Protocol is ListenerProtocol.SaslPlaintext or ListenerProtocol.SaslSsl;
}
